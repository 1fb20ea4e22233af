"""Turns a runtime_env into what a peer reads: PythonEnv of internal/ipc/python.go.

A task inherits from who calls it. Variables are merged; every other field is replaced.
"""

from __future__ import annotations

import io
import json
import os
import sys
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from raygo._env import _in_place, _ray_name
from raygo._objects import _values

if TYPE_CHECKING:
    from raygo._objects._session import Session

VARIABLE = "RAYGO_RUNTIME_ENV"
SHARED_MODULES = "RAYGO_SHARED_MODULES"  # raygo.SharedModulesVariable

# Up to this size a task's own files are part of its options. Larger ones travel as the job's bundle does.
MAX_TASK_FILES = 512 << 10

# This field of a runtime_env has the PythonEnv of another job's program, in JSON: see `_guest`.
GUEST = "_raygo_guest"

_PATH = (str, os.PathLike)
_FIELDS: dict[str, tuple[type, ...]] = {
    "env_vars": (dict,),
    "working_dir": _PATH,
    "py_modules": (list, tuple),
    "excludes": (list, tuple),
    "preload_modules": (list, tuple),
    "shared_modules": (list, tuple),
    "pip": (list, dict, *_PATH),
    "uv": (list, dict, *_PATH),
    "conda": (dict, *_PATH),
    "py_executable": (str,),
    "config": (dict,),
    "go": (dict, *_PATH),
    "worker_process_setup_hook": (str, Callable),  # type: ignore[dict-item]
}
_EXCLUSIVE = (("pip", "uv"), ("conda", "pip"), ("conda", "uv"), ("conda", "py_executable"))
_SETUP_KEYS = {"pip": "install", "uv": "install", "conda": "conda", "py_executable": "command"}
_OPTIONS = {"pip": "pip_install_options", "uv": "uv_pip_install_options"}

# The PythonEnv of this process: the job's in a driver, its tasks' in a worker. "given" in it is
# the runtime_env as the user wrote it.
inherited: dict[str, Any] = {}
# In a driver: what working_dir and py_modules named at `init`, with absolute paths.
originals: dict[str, list[Any]] = {}


def checked(env: Mapping[str, Any] | None) -> dict[str, Any]:
    """The fields of env that are set. It reads no file."""
    if env is None:
        return {}
    if not isinstance(env, Mapping):
        raise TypeError(f"runtime_env must be a dict, not {type(env).__name__}")
    env = {name: value for name, value in env.items() if value is not None}
    for name, value in env.items():
        if name == GUEST:
            continue
        if name not in _FIELDS:
            raise ValueError(f"runtime_env has no field {name!r} in raygo; there are {', '.join(_FIELDS)}")
        if not isinstance(value, _FIELDS[name]):
            kinds = " or ".join(kind.__name__ for kind in _FIELDS[name])
            raise TypeError(f"runtime_env[{name!r}] must be a {kinds}, not {type(value).__name__}")
    for name, value in env.get("env_vars", {}).items():
        if not isinstance(name, str) or not isinstance(value, str):
            raise TypeError(f"runtime_env['env_vars'] must map str to str, which {name!r} does not")
        if not name or "=" in name or "\0" in name + value:
            raise ValueError(f"runtime_env['env_vars']: {name!r} with its value is not a valid environment variable")
    for module in env.get("shared_modules", ()):
        if not isinstance(module, str) or not all(map(str.isidentifier, module.split("."))) or module == "__main__":
            raise ValueError(f"runtime_env['shared_modules'] has {module!r}: name a module as `import` does")
    for one, other in _EXCLUSIVE:
        if one in env and other in env:
            raise ValueError(f"runtime_env has both {one!r} and {other!r}: keep one")
    return env


def current() -> dict[str, Any]:
    """The runtime_env of this process, as it was given."""
    return dict(inherited.get("given", {}))


def begin_job(env: Mapping[str, Any] | None) -> None:
    """Makes env what the driver's calls inherit. Its files travel in the job's bundle."""
    global inherited
    env = checked(env)
    inherited = _merged({}, env)
    originals["working_dir"] = [_absolute(env["working_dir"])] if "working_dir" in env else []
    originals["py_modules"] = [_absolute(module) for module in env.get("py_modules", ())]
    if flags := site_flags(sys.flags):
        inherited["flags"] = flags


def _absolute(named: Any) -> Any:
    is_path = isinstance(named, _PATH) and "://" not in str(named)
    return os.path.abspath(os.path.expanduser(named)) if is_path else named


def enter(start: Mapping[str, Any]) -> None:
    """Makes the PythonEnv of a worker what its calls inherit, unless its fork server has."""
    global inherited
    setup = start["env"]
    if inherited is setup:
        return
    inherited = setup
    if os.environ.get(_ray_name.VARIABLE):
        _ray_name.hand_down()
    if _in_place.FOLDER in setup.get("env_vars", ()) and "work" not in setup:
        _in_place.enter()


def begin_worker(start: dict[str, Any]) -> None:
    """Enters the PythonEnv of a worker, and runs its preload_modules and its worker_process_setup_hook."""
    enter(start)
    for module in current().get("preload_modules", ()):
        try:
            __import__(module)
        except Exception as error:
            sys.exit(f"runtime_env['preload_modules'] names {module!r}, which cannot be imported: {error!r}")
    if hook := start["env"].get("hook"):
        import base64
        import pickle
        import pkgutil

        try:
            (pkgutil.resolve_name(hook["name"]) if "name" in hook else pickle.loads(base64.b64decode(hook["code"])))()
        except Exception as error:
            import traceback

            sys.stderr = sys.__stderr__  # the hook may have redirected it, and the peer reports what it reads there
            traceback.print_exc()
            sys.exit(f"worker_process_setup_hook raised {error!r}")


def extend(env: Mapping[str, Any] | None, folder: str) -> Callable[[Session], None]:
    """Adds env to what the calls of a submitted script inherit. Its folder has travelled already.

    Returns the function that adds the files, for which it needs the peer.
    """
    global inherited
    env = checked(env)
    if "working_dir" in env and os.path.realpath(env["working_dir"]) == folder:
        del env["working_dir"]
    setup, changes = _changed(env)
    inherited = json.loads(json.dumps(setup, default=str))
    return lambda session: inherited.update(_files(changes, session))


def site_flags(flags: Any) -> dict[str, str]:
    """The options by which an interpreter hides packages, by their names in sys.flags. Workers get them too."""
    return {name: option for name, option in (("no_site", "-S"), ("no_user_site", "-s")) if getattr(flags, name)}


def of_class(env: Mapping[str, Any] | None) -> dict[str, str]:
    """The Env of a class of Python tasks. Classes with equal ones share workers."""
    setup, changes = _changed(checked(env))
    setup |= _files(changes)
    as_ray = {_ray_name.VARIABLE: "1"} if _ray_name.VARIABLE in os.environ else {}  # a replay has only these variables
    variables = {VARIABLE: json.dumps(setup, sort_keys=True, default=str), **as_ray}
    if shared := setup["given"].get("shared_modules"):
        variables[SHARED_MODULES] = ",".join(shared)
    return variables


def of_group() -> dict[str, str]:
    """The Env of a request for a placement group. It has only the variables that this process's calls inherit."""
    variables = inherited.get("env_vars")
    return {VARIABLE: json.dumps({"env_vars": variables}, sort_keys=True)} if variables else {}


def _changed(env: dict[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the PythonEnv for a runtime_env, without its files, and those of its fields that are not inherited."""
    parent = _of_guest(json.loads(env.pop(GUEST))) if GUEST in env else inherited
    given = parent.get("given", {})
    env = {name: value for name, value in env.items() if name == "excludes" or value != given.get(name)}
    if "go" in env:
        raise ValueError("runtime_env['go'] belongs to a job: give it to raygo.init")
    return _merged(parent, env), env


def _files(env: dict[str, Any], session: Session | None = None) -> dict[str, Any]:
    """Return the fields of a PythonEnv for working_dir and py_modules."""
    fields: dict[str, Any] = {}
    for field, key in (("working_dir", "work"), ("py_modules", "modules")):
        if field in env:
            fields[key], fields[f"{key}_urls"] = _packed(field, env, session)
    return fields


def _of_guest(setup: dict[str, Any]) -> dict[str, Any]:
    """Add what a guest inherits from this job: variables, and packages unless it names its own."""
    packages = {"caller", *_SETUP_KEYS.values()}
    if packages.isdisjoint(setup):
        setup |= {key: inherited[key] for key in packages & inherited.keys()}
    changed = setup.get("environ", {})
    variables = {name: value for name, value in inherited.get("env_vars", {}).items() if name not in changed}
    return setup | {"env_vars": variables | setup.get("env_vars", {})}


def _merged(parent: dict[str, Any], env: dict[str, Any]) -> dict[str, Any]:
    given = {**parent.get("given", {}), **env}
    setup = {**parent, "given": given}
    for pair in _EXCLUSIVE:
        for new, old in (pair, pair[::-1]):
            if new in env and old in given:
                del given[old]
                setup.pop(_SETUP_KEYS[old], None)
    if "env_vars" in env:
        setup["env_vars"] = given["env_vars"] = {**parent.get("env_vars", {}), **env["env_vars"]}
    if "py_executable" in env:
        import shlex

        setup["command"] = shlex.split(env["py_executable"])
    for tool in ("pip", "uv"):
        if tool in env:
            setup["install"] = _packages(tool, env[tool])
    if hook := env.get("worker_process_setup_hook"):
        setup["hook"] = {"name": hook} if isinstance(hook, str) else {"code": _pickled(hook)}
        given["worker_process_setup_hook"] = hook if isinstance(hook, str) else getattr(hook, "__name__", "")
    if "py_modules" in env:
        setup.pop("needs", None)
        setup |= _needs(env["py_modules"])
    if "conda" in env:
        setup["conda"] = _conda(env["conda"])
    if seconds := given.get("config", {}).get("setup_timeout_seconds"):
        setup["timeout"] = int(seconds)
        for key in setup.keys() & {"install", "conda"}:
            setup[key] = {**setup[key], "timeout": int(seconds)}
    return setup


def _needs(modules: list[Any]) -> dict[str, list[str]]:
    """The field of a PythonEnv that has the requirements of the wheels among these, if they have any."""
    paths = [os.fspath(module).removeprefix("file://") for module in modules if isinstance(module, _PATH)]
    wheels = [os.path.expanduser(path) for path in paths if path.endswith(".whl") and "://" not in path]
    if not wheels:
        return {}
    from raygo._env import _requirements  # most programs start without it

    needs = _requirements.of_wheels(wheels)
    return {"needs": needs} if needs else {}


def _pickled(hook: Callable[[], object]) -> str:
    import base64

    file = io.BytesIO()
    _values.Pickler(file, 5).dump(hook)
    data = file.getvalue()
    if len(data) > MAX_TASK_FILES:
        raise ValueError(
            f"runtime_env['worker_process_setup_hook'] has {len(data):,} bytes with what it refers to, more than "
            f"{MAX_TASK_FILES:,}: put it into a module, and name it as 'module.function'"
        )
    return base64.b64encode(data).decode()


def _conda(value: Any) -> dict[str, str]:
    if isinstance(value, _PATH):
        name = os.fspath(value)
        if not name.endswith((".yml", ".yaml")):
            return {"name": name}
        try:
            with open(name, "rb") as file:
                value = __import__("yaml").safe_load(file)
        except Exception as error:
            raise ValueError(f"runtime_env['conda']: cannot read {name} with PyYAML: {error}") from None
    if not isinstance(value, dict) or not isinstance(value.get("dependencies"), list):
        raise ValueError("runtime_env['conda'] needs a list of 'dependencies', as in an environment.yml")
    return {"spec": json.dumps({key: value[key] for key in sorted(value.keys() - {"name", "prefix"})})}


def _packages(tool: str, value: Any) -> dict[str, Any]:
    from raygo._env import _requirements  # most programs start without it

    options, version = [], ""
    if isinstance(value, dict):
        known = {"packages", _OPTIONS[tool], f"{tool}_check", f"{tool}_version"}
        if "packages" not in value or value.keys() - known:
            raise ValueError(f"runtime_env[{tool!r}] needs 'packages' and takes {sorted(known)}, not {sorted(value)}")
        version = value.get(f"{tool}_version") or ""
        value, options = value["packages"], value.get(_OPTIONS[tool], [])
    lines = _requirements.read(os.fspath(value)) if isinstance(value, _PATH) else value
    if not all(isinstance(part, list) and all(isinstance(s, str) for s in part) for part in (lines, options)):
        raise TypeError(f"the packages and options of runtime_env[{tool!r}] must be lists of str")
    file = os.fspath(value) if isinstance(value, _PATH) else ""
    lines, constraints = _requirements.with_included(lines, os.path.dirname(file))
    return {
        "requirements": lines,
        "constraints": constraints,
        "options": options,
        "tool": tool if options or version else "",  # otherwise a peer that lacks one may use the other
        "as_pip": tool == "pip" and not file.endswith("uv.lock"),
        "version": version,
    }


def _packed(field: str, env: dict[str, Any], session: Session | None) -> tuple[str, list[str]]:
    """Return the bundle with a task's own files, and the URLs of those that its workers download."""
    from raygo._env import _task_files, _urls

    named = [env[field]] if field == "working_dir" else env[field]
    urls = [each for each in named if _urls.is_for_workers(each, MAX_TASK_FILES)]
    with _task_files.TaskFiles() as bundle:
        for each in named:
            if each not in urls:
                value = each if field == "working_dir" else [each]
                bundle.add_named({field: value, "excludes": env.get("excludes", ())})
        return bundle.inline() if bundle.size <= MAX_TASK_FILES else bundle.send(session), urls
