"""The backend that register_ray gives to joblib (1.3 or later)."""

from __future__ import annotations

import functools
import io
import mmap
import os
import pickle
import sys
import weakref
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import AbstractContextManager
from typing import Any, NamedTuple

from joblib.parallel import AutoBatchingMixin, ParallelBackendBase

import raygo
from raygo._objects._lending import blocked
from raygo._objects._values import Pickler
from raygo._pools._executor import Executor, cluster_cpus
from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy

# Arrays above max_nbytes are shared and read-only, as with joblib's own processes. Smaller
# ones and all results are copies, since code written for joblib may write to them.
_MAX_NBYTES = 1 << 20


def joblib_batch(pickled: bytes, writable: bool, *arrays: Any) -> bytes:
    """Runs a batch of calls in a worker, and returns the pickle of its results.

    `arrays` are the large arrays that the batch's pickle refers to by index. With `writable`, the calls get copies.
    """
    if writable:
        arrays = tuple(array.copy() for array in arrays)

    class Unpickler(pickle.Unpickler):
        def persistent_load(self, id: int | _Mapped) -> Any:
            return arrays[id] if isinstance(id, int) else id.open()

    file = io.BytesIO()
    Pickler(file, 4).dump(Unpickler(io.BytesIO(pickled)).load()())
    return file.getvalue()


class _Mapped(NamedTuple):
    """An array that lies in a file, so that writes to it must reach that file."""

    cls: type[Any]
    path: str
    start: int  # the bytes of the file that the array covers
    end: int
    offset: int  # of its first item, from start
    shape: tuple[int, ...]
    strides: tuple[int, ...]
    dtype: Any

    @staticmethod
    def of(array: Any) -> _Mapped | None:
        """Describes a writable numpy.memmap, or a view of one."""
        root = array
        while not isinstance(root.base, mmap.mmap):
            root = root.base
            if not hasattr(root, "base"):
                return None
        if getattr(root, "mode", None) not in ("r+", "w+") or not root.filename:
            return None
        if not array.size or not array.flags.writeable:
            return None
        first = root.offset + array.ctypes.data - root.ctypes.data
        spans = [(length - 1) * stride for length, stride in zip(array.shape, array.strides, strict=True)]
        start, end = first + sum(s for s in spans if s < 0), first + sum(s for s in spans if s > 0) + array.itemsize
        path = os.fspath(root.filename)
        return _Mapped(type(array), path, start, end, first - start, array.shape, array.strides, array.dtype)

    def open(self) -> Any:
        """Maps the same bytes in this process."""
        import numpy

        try:
            memory = numpy.memmap(self.path, "u1", "r+", self.start, self.end - self.start)
        except OSError as error:
            raise OSError(
                error.errno, f"{error.strerror}: a task cannot write to this memmap; open it with mode='r'", self.path
            ) from None
        array = numpy.ndarray.__new__(self.cls, self.shape, self.dtype, memory, self.offset, self.strides)
        if isinstance(array, numpy.memmap):  # or it has no file to flush
            vars(array).update(vars(memory))
        return array


class RayBackend(AutoBatchingMixin, ParallelBackendBase):  # type: ignore[misc]
    """Runs joblib's batches as tasks. ray_remote_args are options of raygo.remote."""

    default_n_jobs = -1
    supports_inner_max_num_threads = True
    supports_retrieve_callback = True

    def __init__(self, ray_remote_args: Mapping[str, Any] | None = None, **kwargs: Any) -> None:
        super().__init__(**kwargs)
        self._options = dict(ray_remote_args or {})
        # The large arrays that are in the object store, by id(). The weak reference removes an entry when its
        # array is collected, because another array may then get the same id.
        self._shared: dict[int, tuple[weakref.ref[Any], raygo.ObjectRef[Any]]] = {}

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        """-1 and None are all CPUs of the cluster, -2 all but one, and so on."""
        if n_jobs == 0:
            raise ValueError("n_jobs is 0: give a number of tasks, or -1 for every CPU")
        n_jobs = n_jobs or -1
        # With 1, joblib would run the calls in this process, without the resources asked for.
        return n_jobs if n_jobs > 0 else max(2, cluster_cpus() + 1 + n_jobs)

    def configure(self, n_jobs: int | None = 1, parallel: Any = None, **settings: Any) -> int:
        """Prepares for the calls of one Parallel. Of joblib's settings, those about folders have no effect."""
        settings = {**getattr(self, "backend_kwargs", {}), **settings}
        self.parallel = parallel
        self._n_jobs = self.effective_n_jobs(n_jobs)
        mode = settings.get("mmap_mode", "r")
        self._max_nbytes = settings.get("max_nbytes", _MAX_NBYTES) if mode else None
        self._writable = mode not in ("r", "readonly")
        self._settings = self._options | {
            name: settings[name] for name in ("initializer", "initargs") if name in settings
        }
        if self.inner_max_num_threads:
            env = dict(self._options.get("runtime_env") or {})
            limits = dict.fromkeys(self.MAX_NUM_THREADS_VARS, str(self.inner_max_num_threads))
            self._settings["runtime_env"] = env | {"env_vars": env.get("env_vars", {}) | limits}
        self._executors = {False: Executor(self._n_jobs, **self._settings)}
        return self._n_jobs

    def submit(self, func: Callable[[], Any], callback: Callable[[Any], None] | None = None) -> Future[bytes]:
        """Starts a batch."""
        future: Future[bytes]
        try:
            data, arrays, here = self._pickle(func)
            future = self._executor(here).submit(joblib_batch, data, self._writable, *arrays)
        except Exception as error:  # joblib also submits from callbacks, where nobody would see it
            future = Future()
            future.set_exception(error)
        if callback:
            future.add_done_callback(callback)
        return future

    apply_async = submit  # its name before joblib 1.5

    def _executor(self, here: bool) -> Executor:
        """Returns the executor for a batch, which it makes on first use.

        With `here`, its tasks run at this process's peer. Batches that write to a mapped file need that, because
        machines do not share a file's pages.
        """
        if here not in self._executors:
            settings = dict(self._settings)
            if here:
                node = raygo.get_runtime_context().get_node_id()
                settings["scheduling_strategy"] = NodeAffinitySchedulingStrategy(node, soft=False)
            self._executors[here] = Executor(self._n_jobs, **settings)
        return self._executors[here]

    @functools.cached_property
    def _runs_tasks_here(self) -> bool:
        """Whether this process's peer offers CPUs, so that a batch can be sent to it."""
        me = raygo.get_runtime_context().get_node_id()
        return any(node["NodeID"] == me and node["Resources"].get("CPU") for node in raygo.nodes())

    def _pickle(self, batch: object) -> tuple[bytes, list[raygo.ObjectRef[Any]], bool]:
        """Returns a batch's pickle, its large arrays, and whether it maps a file.

        A large array is stored once, however many calls take it.
        """
        numpy = sys.modules.get("numpy")
        kinds: tuple[Any, ...] = (numpy.ndarray, numpy.memmap) if numpy else ()
        shared, backend = self._shared, self
        refs = []
        here = False

        class BatchPickler(Pickler):
            def persistent_id(self, value: Any) -> int | _Mapped | None:
                nonlocal here
                if type(value) not in kinds:
                    return None
                if mapped := _Mapped.of(value):
                    if backend._runs_tasks_here:
                        here = True
                        return mapped
                    return None  # it arrives read-only
                if backend._max_nbytes is None or value.nbytes <= backend._max_nbytes or value.dtype.hasobject:
                    return None
                key = id(value)
                if key not in shared:
                    stored = raygo.put(value.view(kinds[0]))
                    shared[key] = weakref.ref(value, lambda _: shared.pop(key, None)), stored
                refs.append(shared[key][1])
                return len(refs) - 1

        file = io.BytesIO()
        BatchPickler(file, 4).dump(batch)  # from protocol 5 on, the copy of a read-only array is read-only
        arrays = refs.copy()
        refs.clear()  # the class holds the list until the collector finds it
        return file.getvalue(), arrays, here

    def retrieve_result_callback(self, out: Future[bytes]) -> Any:
        """The results of a batch that has ended."""
        return pickle.loads(out.result())

    def retrieval_context(self) -> AbstractContextManager[None]:
        """Lends out the CPU of a task that waits for a Parallel."""
        return blocked()

    def stop_call(self) -> None:
        """Forgets the stored arrays: the caller may change them before its next call."""
        self._shared.clear()

    def terminate(self) -> None:
        """Ends the calls of one Parallel."""
        self.reset_batch_stats()

    def abort_everything(self, ensure_ready: bool = True) -> None:
        """Cancels all batches, after one has failed."""
        executors, self._executors = self._executors, {}
        for executor in executors.values():
            executor.terminate_workers()
