"""Gives replicas the files of the program that deploys them. They run in the job that has started the controller."""

from __future__ import annotations

import copy
import importlib
import time
from collections.abc import Callable
from typing import Any

import raygo
from raygo._calls import _notices
from raygo._env import _runtime_env
from raygo._objects import _session
from raygo.exceptions import RayTaskError

_FILES = ("working_dir", "py_modules")
_ANEW = "run `serve shutdown` first, which ends all applications"
_DEPLOYING = 3600  # seconds that a program may take from sending its files to deploying them

# In the controller: until when each archive stays even if no deployment has it.
_kept_until: dict[str, float] = {}


def deploy_args(original: Callable[..., Any], name: str, replica_config: Any, *args: Any, **kwargs: Any) -> Any:
    """Describe a deployment with a runtime_env that means to the controller what it means here."""
    config = copy.copy(replica_config)  # the program may deploy it again
    options = dict(config.ray_actor_options)
    env = _for_controller(options.pop("runtime_env", None) or {})
    config.ray_actor_options = options | ({"runtime_env": env} if env else {})
    return original(name, config, *args, **kwargs)


def _for_controller(env: dict[str, Any]) -> dict[str, Any]:
    from raygo._env import _guest  # other libraries start faster without it

    names = importlib.import_module("ray.serve._private.constants")
    controller: Any = raygo.get_actor(names.SERVE_CONTROLLER_NAME, names.SERVE_NAMESPACE)
    try:
        theirs = raygo.get(controller.__ray_call__.remote(_program))
    except RayTaskError as error:
        if __name__ not in str(error):
            raise
        stale = f"Serve was started by raygo 0.3.0, so replicas get the files of the program that did so: {_ANEW}"
        if env.keys() & _FILES:
            raise RuntimeError(stale) from None
        _notices.warn(stale)
        return env
    if theirs != _program():
        of_guest, archives = _guest.runtime_env(env)
        try:  # this program and its peer may be gone before a replica starts
            while archives and not raygo.get(controller.__ray_call__.remote(_keep, archives)):
                time.sleep(0.1)
        except RayTaskError as error:
            advice = f"If raygo 0.4.0 has started it, {_ANEW}"
            raise RuntimeError(f"Serve did not get this program's files. {advice}") from error
        return of_guest
    given = _runtime_env.current()  # replicas inherit its files, and `serve status` fails on a path
    return {field: value for field, value in env.items() if field not in _FILES or value != given.get(field)}


def _keep(controller: Any, archives: list[str]) -> bool:
    """Have the controller's job keep archives, and say whether they have arrived. The controller must not wait."""
    _release_replaced(controller, archives)
    return all([_session.current().query("archive", name) for name in archives])


def _release_replaced(controller: Any, coming: list[str]) -> None:
    """Release the archives that no deployment has any more. The controller's job never ends, and would keep them."""
    from raygo._env import _guest, _task_files

    now = time.monotonic()
    for info, _route in controller.list_deployments_internal().values():
        deployed = _guest.archives_of(info.replica_config.ray_actor_options.get("runtime_env") or {})
        _kept_until.update(dict.fromkeys(deployed, now))
    _kept_until.update(dict.fromkeys(coming, now + _DEPLOYING))
    for name, until in list(_kept_until.items()):
        if until < now:
            del _kept_until[name]
            _task_files.release(name)


def _program(_controller: object = None) -> list[object]:
    """Return what is equal in two processes if their calls inherit the same files."""
    parts = ("work", "work_urls", "modules", "modules_urls", "own")
    return [_session.current().job, *map(_runtime_env.inherited.get, parts)]
