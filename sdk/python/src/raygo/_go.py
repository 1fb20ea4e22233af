"""Calls between Python and Go. sdk/ipc/python.go says, at FromGo, what the two agree on."""

from __future__ import annotations

import array
import functools
import pkgutil
from collections.abc import Callable, Mapping
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from . import _call, _options, _runtime_env, _session, _values, _wire

if TYPE_CHECKING:
    from typing_extensions import Unpack

# The element types of Go's slices, as numpy and as memoryview write them.
_FORMATS: dict[str, Any] = dict(zip("i1 i2 i4 i8 u2 u4 u8 f4 f8".split(), "bhiqHIQfd", strict=True))


def go(name: str, /, **options: Unpack[_options.Options]) -> GoFunction:
    """Return a function that the job's Go program has registered, such as "main.Resize".

    `init(runtime_env={"go": PATH})` names the program. The options are those of `remote`; of a
    runtime_env only env_vars count. If there is no such function, `get` raises RuntimeEnvSetupError.

    >>> raygo.go("main.Resize", num_cpus=2)
    <Go function main.Resize>
    """
    return GoFunction(name, options)


class GoFunction:
    """A Go function whose calls run as tasks. `go` makes one."""

    def __init__(self, name: str, options: Mapping[str, Any]) -> None:
        returns = options.get("num_returns")
        _options.check(options, returns == "streaming")
        if isinstance(options.get("retry_exceptions"), (list, tuple)):
            raise TypeError("retry_exceptions of a Go function is True or False: Go has no classes of exceptions")
        self._name, self._options = name, options
        self._returns: int | str = 1 if returns is None else returns
        self._class: tuple[object, bytes] = (None, b"")  # epoch, number

    def remote(self, *args: Any) -> Any:
        """Start a task, and return the ref of its result. Raises TypeError for a value that Go cannot read."""
        session = _session.current()
        if self._class[0] is not session.epoch:
            own = _runtime_env.checked(self._options.get("runtime_env"))
            env = _runtime_env.current().get("env_vars", {}) | own.get("env_vars", {})
            definition = {
                _wire.CLASS_FUNCTION: self._name,
                _wire.CLASS_SIGNATURE: "",
                _wire.CLASS_OPTIONS: _options.encode(self._options, self._returns, env),
            }
            self._class = session.epoch, _call.define(session, definition)
        return _call.submit(session, self._class[1], self._returns, _call.pack_plain(session, args))

    def options(self, **options: Unpack[_options.Options]) -> GoFunction:
        """Return the same function with some options changed."""
        return GoFunction(self._name, {**self._options, **options})

    def __repr__(self) -> str:
        return f"<Go function {self._name}>"


class Caller:
    """What a worker knows of Go code that calls a Python function: which values are slices of numbers."""

    def __init__(self, name: str, types: str) -> None:
        self._name = name
        self._result, *self.parameters = (element if element in _FORMATS else "" for element in types.split(","))

    @functools.cached_property
    def function(self) -> Callable[..., Any]:
        """The function itself, also of one that `remote` has wrapped."""
        found = pkgutil.resolve_name(":".join(self._name.rsplit(".", 1)))
        function: Callable[..., Any] = getattr(found, "_function", found)
        return function

    @staticmethod
    def array(memory: Any, element: str) -> Any:
        """Return a slice as an array. A nil one arrives as None, a gathered one as a list, others as memory."""
        if not isinstance(memory, (bytes, memoryview)):
            memory = array.array(_FORMATS[element], memory or ()).tobytes()
        if not find_spec("numpy"):
            return memoryview(memory).cast(_FORMATS[element])
        import numpy

        return numpy.frombuffer(memory, element)

    def encode(self, value: Any) -> _values.Encoded:
        """Encode a result. Go cannot check bare memory, so only an array of the very type goes as that."""
        if self._result and getattr(value, "__array_interface__", {}).get("typestr") == "<" + self._result:
            if value.ndim == 1 and value.size and hasattr(value, "flags"):
                memory = memoryview(value.ravel()).cast("B")
                return _values.RAW, [memory], len(memory), []
        return _values.encode_plain(value)
