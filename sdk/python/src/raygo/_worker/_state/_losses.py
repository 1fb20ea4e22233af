"""Warns once of each thing that a restore would lose, with where it is and what to do."""

from __future__ import annotations

import array
import enum
import gc
import itertools
import sys
import threading
from collections import deque
from collections.abc import Iterable, Iterator
from types import FrameType, FunctionType, ModuleType
from typing import Any

from raygo._calls._own_code import fields_of
from raygo._objects._values import SCALARS
from raygo._worker._state._code import Code, Variable

_MAX_TOLD = 32  # warnings of one actor
_MAX_FIELDS = 2000  # values that `fields` lists
_MAX_ITEMS = 100  # of one container that it looks at
_MAX_NAMED = 3  # fields in one warning
_MAX_NODES = 200  # of an autograd graph that are looked at
_REMAKE = "Leave it out with __getstate__, and make it again in __setstate__"
# The names by which code starts what runs beside its calls.
_THREAD_WORDS = frozenset({"Thread", "Timer", "start", "submit", "run_in_executor"})
_TASK_WORDS = frozenset({"create_task", "ensure_future", "call_later", "call_at"})

Fields = dict[int, tuple[str, Any]]  # values with the expressions that select them, by id()


class Loss(enum.Enum):
    """What a restore does to a value in the instance."""

    VIEW = f"is a view of another field, and a restore makes it a copy. {_REMAKE}"
    BUFFER = "shares its memory with an array, and a restore separates the two. Use numpy arrays for both"
    FILE = f"is an open file, and a restore makes it a copy in memory: writes would not reach the file. {_REMAKE}"
    MAPPING = f"lies in shared or mapped memory, and a restore makes it a private copy. {_REMAKE}"
    MEMMAP = (
        "is a numpy.memmap. Every checkpoint copies it, a restore does not undo writes to its file, and on a machine "
        f"without that file it comes back read-only. {_REMAKE}"
    )
    GRAPH = (
        "is a tensor whose autograd graph a restore loses, so that backward() would not reach the parameters. "
        "Call backward() in the call that computes it, or keep tensor.detach()"
    )
    HOOK = "is a tensor with hooks, which a restore loses. Register them again in __setstate__"
    CLASS = (
        "has a class that a lazily imported module has made by a call. After a restore it is not that module's class, "
        "and an upgrade is refused. Import the module at the top, or define the class with a class statement"
    )
    REPLACED = (
        "has a class whose name now belongs to another, as after a reload. A restore may take the two for one, or lose "
        "their attributes, and an upgrade may be refused. Change an actor's code with raygo.upgrade"
    )
    ADDRESS = "has the id() of objects as keys, and a restore changes those. Use the objects themselves, or names"


class Losses:
    """The warnings of one actor."""

    def __init__(self, code: Code) -> None:
        self._code = code
        # What the user has been told. Checkpoints have it, so that a restart does not say it again.
        self.told: set[str] = set()
        self._earlier_threads = set(threading.enumerate())  # a restart has those that imports start
        self._starts_something = bool(code.words & (_THREAD_WORDS | _TASK_WORDS))

    def warn(self, key: str, text: str) -> None:
        """Print a warning, unless one with this key was printed."""
        if key in self.told or len(self.told) >= _MAX_TOLD:
            return
        self.told.add(key)
        more = " Further warnings of this kind are left out." if len(self.told) == _MAX_TOLD else ""
        print(f"raygo: warning: checkpoints of {self._code.cls.__name__}: {text}.{more}", file=sys.stderr, flush=True)

    def of_variable(self, variable: Variable, why: str) -> None:
        """Warn of a variable that has changed and is not saved."""
        if variable.label.rpartition(".")[2] not in self._code.restoring_words:
            self.warn(
                variable.label,
                f"the {variable.kind} {variable.label.removeprefix('__main__.')} has changed and is not saved, "
                f"because {why}. Keep it in a field of self, or set it again in __setstate__",
            )

    def of_lazy_imports(self) -> None:
        """Warn once of the user's modules that the actor's code imports lazily."""
        if self._code.lazy_modules:
            self.warn(
                "lazy import",
                f"lazy imports are not followed, so changes to the variables of {min(self._code.lazy_modules)} may be "
                "lost, and an upgrade may keep its old settings. Import your own modules without `lazy`",
            )

    def of_unassigned(self) -> None:
        """Warn of the saved variables for which a restore has found no place."""
        while self._code.unassigned:
            label = self._code.unassigned.pop()
            self.warn(
                label,
                f"the saved value of {label} is lost. If only a method imports its module, import that at the top",
            )

    def of_unchecked(self, labels: list[str]) -> None:
        """Warn of the saved values that an upgrade has kept although the new code may edit them."""
        for label in labels:
            key = f"the upgrade of {label}"
            self.told.discard(key)  # Each upgrade may bring another edit.
            self.warn(key, f"{label} keeps its saved value, even if the new code edits it")

    def of_values(self, suspects: dict[Loss, list[Any]], owners: Iterable[Any], found: Fields) -> None:
        """Warn of the values that the pickler has noted. `owners` have the memory of the arrays that it has met."""
        suspects = {**suspects, Loss.BUFFER: [each for each in owners if type(each) in (bytearray, array.array)]}
        if "id" in self._code.words:
            suspects[Loss.ADDRESS] = [value for _, value in found.values() if isinstance(value, (dict, set))]
        for loss, values in suspects.items():
            if loss.name in self.told:
                continue
            lost = (value for value in values[:_MAX_FIELDS] if self._is_lost(loss, value, found))
            paths = [found.get(id(value), ("a value in self",))[0] for value in itertools.islice(lost, _MAX_NAMED)]
            if paths:
                first, *others = dict.fromkeys(paths)
                like = f" (like {', '.join(others)})" if others else ""
                self.warn(loss.name, f"{first}{like} {loss.value}")

    def _is_lost(self, loss: Loss, value: Any, found: Fields) -> bool:
        restoring = self._code.restoring_words
        if id(value) in found and found[id(value)][0].rpartition(".")[2] in restoring:
            return False
        match loss:
            case Loss.VIEW:
                return id(value) in found and any(id(each) in found for each in _viewed_by(value))
            case Loss.BUFFER:
                return id(value) in found
            case Loss.ADDRESS:
                return any(type(key) is int and key in found for key in list(itertools.islice(value, _MAX_ITEMS)))
            case Loss.GRAPH:
                return "backward" in self._code.words and _awaits_backward(value)
            case Loss.HOOK:
                return not restoring & {"register_hook", "register_post_accumulate_grad_hook"}
        return True

    def of_activities(self, thorough: bool) -> None:
        """Warn of the threads, asyncio tasks and processes that run the user's code beside the calls."""
        if not (thorough or self._starts_something):
            return
        for kind, words, running in (
            ("thread", _THREAD_WORDS, self._threads),
            ("asyncio task", _TASK_WORDS, self._tasks),
            ("child process", _THREAD_WORDS, self._children),
        ):
            if kind not in self.told and not words & self._code.restoring_words:
                for name in itertools.islice(running(), 1):
                    self.warn(
                        kind,
                        f"the {kind} that runs {name} ends at a restore, which does not run the constructor. "
                        "Start it again in __setstate__",
                    )

    def _threads(self) -> Iterator[str]:
        for thread in threading.enumerate():
            if thread in self._earlier_threads or thread.name.startswith("raygo"):
                continue
            if isinstance(thread, threading.Timer) and thread.finished.is_set():
                continue
            target = getattr(thread, "_target", None) or getattr(thread, "function", None) or thread.run
            name = getattr(target, "__name__", "")
            is_named = name in self._code.words and name != "run" and not name.startswith("_")
            if self._is_own(target) or (is_named and "Thread" in self._code.words):
                yield f"{name}()"
            yield from self._own_frames(sys._current_frames().get(thread.ident or 0))

    def _tasks(self) -> Iterator[str]:
        asyncio = sys.modules.get("asyncio")
        loop = asyncio._get_running_loop() if asyncio else None
        if asyncio is None or loop is None:
            return
        for task in asyncio.all_tasks(loop) - {asyncio.current_task(loop)}:
            yield from self._own_frames(getattr(task.get_coro(), "cr_frame", None))
        for timer in getattr(loop, "_scheduled", ()):
            if self._is_own(timer._callback):
                yield f"{timer._callback.__name__}()"

    def _children(self) -> Iterator[str]:
        if "Process" in self._code.words and "multiprocessing" in sys.modules:
            yield from (f"as {child.name}" for child in sys.modules["multiprocessing"].active_children())

    def _is_own(self, function: Any) -> bool:
        return hasattr(function, "__code__") and self._code.is_own(function.__module__)

    def _own_frames(self, frame: FrameType | None) -> Iterator[str]:
        while frame:
            if self._code.is_own(frame.f_globals.get("__name__")):
                yield f"{frame.f_code.co_name}()"
            frame = frame.f_back


def _viewed_by(view: Any) -> list[Any]:
    if isinstance(view, memoryview):
        return [] if isinstance(view.obj, bytes) else [view.obj]
    return [view.base] if hasattr(view, "base") else gc.get_referents(view)


def _awaits_backward(tensor: Any) -> bool:
    """Say whether backward() could still run through a tensor. It frees what the graph's nodes have saved."""
    if "WeightNorm" in tensor.grad_fn.name():  # each forward pass makes it anew
        return False
    nodes = deque([tensor.grad_fn])
    for _ in range(_MAX_NODES):
        if not nodes:
            break
        node = nodes.popleft()
        try:
            for name in dir(node):
                if name.startswith("_saved_"):
                    getattr(node, name)
        except RuntimeError:
            return False
        nodes += (each for each, _ in node.next_functions if each is not None)
    return True


def fields(instance: Any) -> Fields:
    """List the values that are nearest to an instance."""
    found: Fields = {id(instance): ("self", instance)}
    queue = deque(found.values())
    while queue and len(found) < _MAX_FIELDS:
        path, value = queue.popleft()
        for form, key, part in _parts(value):
            if type(part) not in SCALARS and id(part) not in found:
                found[id(part)] = path + form.format(key if type(key) in SCALARS else ...), part
                queue.append(found[id(part)])
    return found


def _parts(value: Any) -> list[tuple[str, Any, Any]]:
    kind = type(value)
    if issubclass(kind, (type, ModuleType, FunctionType)) or str(kind.__module__).startswith(("raygo.", "logging")):
        return []
    parts: list[tuple[str, Any, Any]] = [(".{}", name, part) for name, part in fields_of(value).items()]
    items: Iterable[tuple[Any, Any]] = ()
    if issubclass(kind, dict):
        items = dict.items(value)
    elif kind in (list, tuple, deque, set):
        items = enumerate(value)
    items = list(itertools.islice(items, _MAX_ITEMS))
    keys = [(".keys()", None, key) for key, _ in items if type(key) not in SCALARS]
    return parts + [("[{!r}]", key, part) for key, part in items] + keys
