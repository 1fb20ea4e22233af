"""Calls of Go functions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Unpack

from raygo._calls import _call, _options
from raygo._env import _runtime_env
from raygo._objects import _session
from raygo._protocol import _wire


def go(name: str, /, **options: Unpack[_options.Options]) -> GoFunction:
    """Return a function that the job's Go program has registered, such as "main.Resize".

    `init(runtime_env={"go": PATH})` names the program. The options are those of `remote`; of a
    runtime_env only env_vars count. If there is no such function, `get` raises RuntimeEnvSetupError.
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
        # The peer knows the function with its options by a number: see `_call.define`. This caches the number,
        # after the session's epoch for which it is good.
        self._class: tuple[object, bytes] = (None, b"")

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
