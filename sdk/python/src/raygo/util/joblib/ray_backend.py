"""The backend that register_ray gives to joblib (1.3 or later)."""

from __future__ import annotations

import io
import pickle
import sys
import weakref
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import AbstractContextManager
from typing import Any

import cloudpickle
from joblib.parallel import AutoBatchingMixin, ParallelBackendBase

import raygo
from raygo._pools._executor import Executor, blocked, cluster_cpus

# Arrays from this size on are shared and read-only, as with joblib's own processes. Smaller
# ones and all results are copies, since code written for joblib may write to them.
_SHARED_BYTES = 1 << 20


def joblib_batch(pickled: bytes, *arrays: Any) -> bytes:
    """Runs a batch of calls in a worker."""

    class Unpickler(pickle.Unpickler):
        def persistent_load(self, index: int) -> Any:
            return arrays[index]

    return bytes(cloudpickle.dumps(Unpickler(io.BytesIO(pickled)).load()()))


class RayBackend(AutoBatchingMixin, ParallelBackendBase):  # type: ignore[misc]
    """Runs joblib's batches as tasks. ray_remote_args are options of raygo.remote."""

    default_n_jobs = -1
    supports_retrieve_callback = True

    def __init__(self, ray_remote_args: Mapping[str, Any] | None = None, **kwargs: Any) -> None:
        super().__init__(**kwargs)
        self._options = dict(ray_remote_args or {})
        self._shared: dict[int, tuple[weakref.ref[Any], raygo.ObjectRef[Any]]] = {}  # by id of the array

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        """-1 and None are all CPUs of the cluster, -2 all but one, and so on."""
        if n_jobs == 0:
            raise ValueError("n_jobs is 0: give a number of tasks, or -1 for every CPU")
        n_jobs = n_jobs or -1
        # With 1, joblib would run the calls in this process, without the resources asked for.
        return n_jobs if n_jobs > 0 else max(2, cluster_cpus() + 1 + n_jobs)

    def configure(self, n_jobs: int | None = 1, parallel: Any = None, **_: Any) -> int:
        """Prepares for the calls of one Parallel."""
        self.parallel = parallel
        self._n_jobs = self.effective_n_jobs(n_jobs)
        self._executor = Executor(self._n_jobs, **self._options)
        return self._n_jobs

    def submit(self, func: Callable[[], Any], callback: Callable[[Any], None] | None = None) -> Future[bytes]:
        """Starts a batch."""
        future: Future[bytes]
        try:
            future = self._executor.submit(joblib_batch, *self._pickle(func))
        except Exception as error:  # joblib also submits from callbacks, where nobody would see it
            future = Future()
            future.set_exception(error)
        if callback:
            future.add_done_callback(callback)
        return future

    apply_async = submit  # its name before joblib 1.5

    def _pickle(self, batch: object) -> list[Any]:
        """The arguments of joblib_batch. A large array is stored once, however many calls take it."""
        array = getattr(sys.modules.get("numpy"), "ndarray", None)
        shared = self._shared
        refs = []

        class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
            def persistent_id(self, value: Any) -> int | None:
                if type(value) is not array or value.nbytes < _SHARED_BYTES:
                    return None
                key = id(value)
                if key not in shared:
                    shared[key] = weakref.ref(value, lambda _: shared.pop(key, None)), raygo.put(value)
                refs.append(shared[key][1])
                return len(refs) - 1

        file = io.BytesIO()
        Pickler(file).dump(batch)
        arguments = [file.getvalue(), *refs]
        refs.clear()  # the class holds the list until the collector finds it
        return arguments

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
        self._executor.terminate_workers()
        self._executor = Executor(self._n_jobs, **self._options)
