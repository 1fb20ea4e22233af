"""Keeps what an actor has set in its process. A restore does not run the constructor, which may have done that."""

from __future__ import annotations

import enum
import importlib
import os
import pickle
import re
import sys
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from raygo._objects import _values
from raygo._objects._tensors import bytes_of
from raygo._worker._state import _folders, _logging, _unsaved
from raygo._worker._state._code import Code


class _Kind(enum.Enum):
    # It is watched in every actor, and set after the instance is made, which may draw numbers.
    GENERATOR = enum.auto()
    # It is watched only if the actor's own code names it. Libraries change it too, and do so again at their import.
    VALUE = enum.auto()
    # The same, but it is set once more after __setstate__, which may have repeated the actor's change.
    EFFECT = enum.auto()


class _Setting(NamedTuple):
    module: str
    words: str  # a pattern for the names by which code changes it
    read: Callable[[Any], Any]  # takes the module
    write: Callable[[Any, Any], object] | None  # None if it cannot be kept
    kind: _Kind = _Kind.VALUE
    changes: Callable[[Any, Any], Any] = lambda first, now: now  # what to save
    unset: Any = None  # stands for the first value, if the actor itself imports the module


def _pair(module: str, getter: str, setter: str) -> _Setting:
    return _Setting(module, setter, lambda m: getattr(m, getter)(), lambda m, value: getattr(m, setter)(value))


def _numpy_state(random: Any) -> Any:
    name, key, *rest = random.get_state()
    return name, key.tobytes(), *rest


def _set_numpy_state(random: Any, state: Any) -> None:
    random.set_state((state[0], sys.modules["numpy"].frombuffer(state[1], "u4"), *state[2:]))


def _torch_states(torch: Any) -> list[bytes]:
    states = [torch.get_rng_state(), *(torch.cuda.get_rng_state_all() if torch.cuda.is_initialized() else ())]
    return [bytes(bytes_of(state.untyped_storage())) for state in states]


def _set_torch_states(torch: Any, states: list[bytes]) -> None:
    of_cpu, *of_gpus = (torch.frombuffer(bytearray(state), dtype=torch.uint8) for state in states)
    torch.set_rng_state(of_cpu)
    if of_gpus:
        torch.cuda.set_rng_state_all(of_gpus[: torch.cuda.device_count()])


def _changed_variables(first: dict[bytes, bytes], now: dict[bytes, bytes]) -> dict[bytes, bytes | None]:
    changed = {name: now.get(name) for name in {*first, *now} if first.get(name) != now.get(name)}
    temporary = first.get(b"TMPDIR", b"\0")

    def is_the_peers(name: bytes, value: bytes | None) -> bool:
        return bool(value and (name.endswith(b"_VISIBLE_DEVICES") or value.startswith(temporary)))

    return {name: value for name, value in changed.items() if not is_the_peers(name, value)}


def _set_variables(_os: Any, changed: dict[bytes, bytes | None]) -> None:
    for name, value in changed.items():
        if value is None:
            os.environb.pop(name, None)
        else:
            os.environb[name] = value
    if b"TZ" in changed:
        time.tzset()


def _enter(_os: Any, folder: str) -> None:
    os.chdir(_folders.made(folder))


def _added_entries(first: list[str], now: list[str]) -> list[tuple[int, str]]:
    return [(index, entry) for index, entry in enumerate(now) if entry not in first]


def _add_entries(_sys: Any, added: list[tuple[int, str]]) -> None:
    for index, entry in added:
        if entry not in sys.path:
            sys.path.insert(index, entry)


def _umask(_os: Any) -> int:
    mask = os.umask(0o077)  # it can be read only by setting it
    os.umask(mask)
    return mask


def _decimal_context(decimal: Any) -> tuple[Any, ...]:
    context = decimal.getcontext()
    traps = [signal for signal, is_set in context.traps.items() if is_set]
    return context.prec, context.rounding, context.Emin, context.Emax, context.capitals, context.clamp, [], traps


def _set_filters(warnings: Any, filters: list[Any]) -> None:
    warnings.resetwarnings()
    warnings.filters.extend(filters)


_SEEDS = r"(?i).*seed.*|set_?state|set_rng_state"

_SETTINGS = {
    "the generator of random": _Setting(
        "random", _SEEDS, lambda m: m.getstate(), lambda m, state: m.setstate(state), _Kind.GENERATOR
    ),
    "the generator of numpy.random": _Setting("numpy.random", _SEEDS, _numpy_state, _set_numpy_state, _Kind.GENERATOR),
    "the random generator of torch": _Setting("torch", _SEEDS, _torch_states, _set_torch_states, _Kind.GENERATOR),
    "os.environ": _Setting(
        "os", "environb?|load_dotenv", lambda m: m.environ._data.copy(), _set_variables, changes=_changed_variables
    ),
    "the working folder": _Setting(
        "os", "chdir", lambda m: m.getcwd(), _enter, _Kind.EFFECT, lambda _, now: _folders.relative(now)
    ),
    "the umask": _Setting("os", "umask", _umask, lambda m, mask: m.umask(mask)),
    "sys.path": _Setting("sys", "sys|addsitedir", lambda m: list(m.path), _add_entries, changes=_added_entries),
    "the recursion limit": _pair("sys", "getrecursionlimit", "setrecursionlimit"),
    "the timeout of sockets": _pair("socket", "getdefaulttimeout", "setdefaulttimeout"),
    "the locale": _Setting(
        "locale", "setlocale", lambda m: m.setlocale(m.LC_ALL), lambda m, v: m.setlocale(m.LC_ALL, v)
    ),
    "the context of decimal": _Setting(
        "decimal", "[gs]etcontext", _decimal_context, lambda m, fields: m.setcontext(m.Context(*fields))
    ),
    "the filters of warnings": _Setting(
        "warnings", "simplefilter|filterwarnings", lambda m: m.filters[:], _set_filters
    ),
    "the setup of logging": _Setting(
        "logging",
        "basicConfig|dictConfig|fileConfig|addHandler|setLevel",
        _logging.read,
        _logging.write,
        _Kind.EFFECT,
        _logging.changes,
        unset={},
    ),
    "numpy.seterr": _Setting("numpy", "seterr", lambda m: m.geterr(), lambda m, how: m.seterr(**how)),
    "numpy.set_printoptions": _Setting(
        "numpy", "set_printoptions", lambda m: m.get_printoptions(), lambda m, how: m.set_printoptions(**how)
    ),
    "torch's default dtype": _pair("torch", "get_default_dtype", "set_default_dtype"),
    "torch's default device": _pair("torch", "get_default_device", "set_default_device"),
    "torch's grad mode": _pair("torch", "is_grad_enabled", "set_grad_enabled"),
    "torch's threads": _pair("torch", "get_num_threads", "set_num_threads"),
    "torch's precision": _pair("torch", "get_float32_matmul_precision", "set_float32_matmul_precision"),
    "torch's determinism": _pair("torch", "get_deterministic_debug_mode", "set_deterministic_debug_mode")._replace(
        words="use_deterministic_algorithms|set_deterministic_debug_mode"
    ),
    "torch's process group": _Setting(
        "torch.distributed", "init_process_group", lambda m: m.is_initialized(), None, _Kind.EFFECT, unset=False
    ),
    "a signal handler": _Setting(
        "signal", "SIG[A-Z12]+", lambda m: list(map(m.getsignal, m.Signals)), None, _Kind.EFFECT
    ),
    "an atexit handler": _Setting("atexit", "atexit", lambda m: m._ncallbacks(), None, _Kind.EFFECT),
    "sys.stdout or sys.stderr": _Setting("sys", "stdout|stderr", lambda m: (m.stdout, m.stderr), None, _Kind.EFFECT),
}


class Settings:
    """Watches the settings of an actor's process."""

    def __init__(self, code: Code) -> None:
        self._code = code
        # The pickles of those that have changed, by name.
        self.changed: dict[str, bytes] = {}
        self._watched: dict[str, _Setting] = {}
        self._quick: set[str] = set()  # those that every checkpoint reads
        self._first: dict[str, Any] = {}
        for name, setting in _SETTINGS.items():
            is_named = _names(code.words, setting)
            if is_named or setting.kind is _Kind.GENERATOR:
                self._watched[name] = setting
            if is_named:
                self._quick.add(name)
            if is_named and setting.module not in sys.modules:
                self._first[name] = setting.unset
        self._last = dict(self._first)
        self.update(thorough=True)

    def update(self, thorough: bool) -> None:
        """Bring `changed` up to date."""
        for name in list(self._watched if thorough else self._quick):
            try:
                self._update(name, self._watched[name])
            except Exception as error:
                self._give_up(name, error)

    def _update(self, name: str, setting: _Setting) -> None:
        module = sys.modules.get(setting.module)
        if module is None or getattr(module.__spec__, "_initializing", False):
            return
        now = setting.read(module)
        first = self._first.setdefault(name, now)
        if now == self._last.setdefault(name, now):
            return
        if setting.write is None:
            raise ValueError("a restore does not run the code that has set it")
        if setting.kind is _Kind.GENERATOR:
            self.changed[name] = pickle.dumps(now)
            self._quick.add(name)
        elif now == first:
            self.changed.pop(name, None)
        else:
            self.changed[name] = _values.pickled(setting.changes(first, now))[0]
        self._last[name] = now

    def _give_up(self, name: str, error: Exception) -> None:
        _unsaved.refuse(self._code, f"{name} would be lost ({error}). Set it again in __setstate__")
        del self._watched[name]
        self._quick.discard(name)
        self.changed.pop(name, None)

    def restore_before(self, changed: dict[str, bytes]) -> None:
        """Set the process up as a checkpoint has it, before the instance is made."""
        self._restore(changed, (_Kind.VALUE, _Kind.EFFECT))

    def restore_after(self, changed: dict[str, bytes]) -> None:
        """Set what making the instance may have changed."""
        self._restore(changed, (_Kind.GENERATOR, _Kind.EFFECT) if self._code.is_rebuilt else (_Kind.GENERATOR,))

    def _restore(self, changed: dict[str, bytes], kinds: tuple[_Kind, ...]) -> None:
        for name, setting in _SETTINGS.items():
            if name not in changed or setting.write is None or setting.kind not in kinds:
                continue
            self.changed[name] = changed[name]
            if setting.kind is _Kind.GENERATOR:
                self._last[name] = None  # whatever is read next counts as a change
            try:
                setting.write(importlib.import_module(setting.module), pickle.loads(changed[name]))
            except Exception as error:
                _unsaved.refuse(self._code, f"{name} cannot be restored here ({error}). Set it in __setstate__")


def _names(words: set[str], setting: _Setting) -> bool:
    return any(map(re.compile(setting.words).fullmatch, words))
