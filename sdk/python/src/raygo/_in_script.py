"""Prepares a process of a submitted program. `import raygo` imports this there, and nowhere else."""

from __future__ import annotations

import os
import site
import threading
from types import SimpleNamespace
from typing import Any

from raygo._driver import _driver, _settings
from raygo._driver._settings import Place, Settings
from raygo._env import _script_env
from raygo._objects import _repeatable
from raygo._objects._session import Session
from raygo._protocol import _hello
from raygo._worker import _breakpoints, _stacks


class _AsWorker:
    """Shows a driver to `raygo stack` and `raygo debug` as the worker of the job's script."""

    def __init__(self, driver: Session) -> None:
        self._driver = driver
        self.task = SimpleNamespace(id=bytes.fromhex(os.environ[_script_env.TASK]), cancelled=False, over=False)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._driver, name)


class _Driver(_driver.Driver):
    """A driver that joins the submitted job, whatever peer its program names."""

    setup: _script_env.Setup
    ends_on_sigterm = False  # its peer sends SIGINT instead, unless the program itself has a handler

    def __init__(self, settings: Settings) -> None:
        super().__init__(settings)
        _repeatable.begin(self.job, self.setup["folder"], _script_env.roll())
        if threading.current_thread() is threading.main_thread():
            worker: Any = _AsWorker(self)
            _stacks.install(worker, dumps=False)
            _breakpoints.install(worker)

    @staticmethod
    def choose_place(*_: Any, **_stays: Any) -> Place:
        return _settings.joining(f"unix://{os.environ[_script_env.SOCKET]}")

    def _hello_to_join(self) -> dict[int, Any]:
        return super()._hello_to_join() | {_hello.DUMPS: True}


def install() -> None:
    """Have `init` join the job."""
    _Driver.setup = _script_env.read()
    for layer in _Driver.setup["layers"]:
        site.addsitedir(layer)  # $PYTHONPATH has the folder, but not what its .pth files add
    _driver.kind = _Driver
