"""Gives replicas the files of the program that deploys them. They run in the job that has started the controller."""

from __future__ import annotations

import copy
import functools
import importlib
import json
import time
from collections.abc import Callable
from typing import Any

import raygo
from raygo._calls import _notices
from raygo._env import _runtime_env
from raygo._objects import _session
from raygo.exceptions import RayTaskError
from raygo.experimental import internal_kv

_FILES = ("working_dir", "py_modules")
_ANEW = "run `serve shutdown` first, which ends all applications"
_DEPLOYING = 3600  # seconds that a program may take from sending its files to deploying them
_KEY, _NAMESPACE = "archives", "raygo-serve"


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


def _keep(_controller: Any, archives: list[str]) -> bool:
    """Have the controller's job keep archives, and say whether they have arrived. The controller must not wait."""
    _archives().expect(archives)
    return all([_session.current().query("archive", name) for name in archives])


def release_unused(original: Callable[[Any], Any], applications: Any) -> Any:
    """Release the archives that no deployment has any more. The controller's job never ends, and would keep them."""
    result = original(applications)  # this saves the deployments, so a restart goes back to no earlier ones
    infos = applications._deployment_state_manager.get_deployment_infos().values()
    _archives().update([info.replica_config.ray_actor_options.get("runtime_env") or {} for info in infos if info])
    return result


class _Archives:
    """Those that the controller's job has adopted. Their names are in the directory too, for the next controller."""

    def __init__(self) -> None:
        saved = internal_kv._internal_kv_get(_KEY, namespace=_NAMESPACE)
        # Until when each stays even if no deployment has it.
        self._kept_until: dict[str, float] = json.loads(saved or "{}")
        self._envs: list[dict[str, Any]] = []
        self._deployed: set[str] = set()

    def expect(self, names: list[str]) -> None:
        """Keep archives that a program is about to deploy."""
        until = time.time() // 60 * 60 + _DEPLOYING  # rounded, since the program repeats this until they have arrived
        self._save(self._kept_until | dict.fromkeys(names, until))

    def update(self, envs: list[dict[str, Any]]) -> None:
        """Take the runtime_env of each deployment. This runs ten times a second."""
        from raygo._env import _guest, _task_files

        if envs != self._envs:
            before = self._deployed
            self._envs, self._deployed = envs, {name for env in envs for name in _guest.archives_of(env)}
            self._save(self._kept_until | dict.fromkeys(self._deployed - before, 0))
            for name in self._deployed - before:  # another application may have had and released it meanwhile
                _session.current().query("archive", name)
        now = time.time()
        kept = {name: until for name, until in self._kept_until.items() if name in self._deployed or until > now}
        for name in self._kept_until.keys() - kept.keys():
            _task_files.release(name)
        self._save(kept)

    def _save(self, kept_until: dict[str, float]) -> None:
        if kept_until == self._kept_until:
            return
        self._kept_until = kept_until
        if kept_until:
            internal_kv._internal_kv_put(_KEY, json.dumps(kept_until), namespace=_NAMESPACE)
        else:
            internal_kv._internal_kv_del(_KEY, namespace=_NAMESPACE)


_archives = functools.cache(_Archives)


def _program(_controller: object = None) -> list[object]:
    """Return what is equal in two processes if their calls inherit the same files."""
    parts = ("work", "work_urls", "modules", "modules_urls", "own")
    return [_session.current().job, *map(_runtime_env.inherited.get, parts)]
