"""What a driver tells its peer of its program: Python of sdk/ipc/python.go, and the bundle."""

from __future__ import annotations

import contextlib
import os
import site
import sys
from collections.abc import Iterator, Mapping
from typing import IO, TYPE_CHECKING, Any

if TYPE_CHECKING:
    from raygo._env._bundle import Bundle

MAX_BUNDLE = 1 << 30

_EMPTY_ZIP = b"PK\5\6" + bytes(18)
_KEYS = {"version": 1, "executable": 2, "path": 3, "sdk": 4, "bundle": 5, "go": 6, "local": 7}


@contextlib.contextmanager
def described(env: Mapping[str, Any], local: bool) -> Iterator[dict[int, Any]]:
    """The program of a job with that runtime_env, for a Hello that is answered within the block.

    local says that the driver has a peer to itself, whose workers read its modules where they are.
    """
    if hasattr(os, "memfd_create"):
        file = open(os.memfd_create("raygo-bundle"), "w+b")
    else:
        import tempfile

        file = tempfile.TemporaryFile()
    with file:
        yield {_KEYS[name]: value for name, value in _describe(file, env, local).items()}


def describe_for_go() -> None:
    """The same for a Go driver (sdk/python.go): the bundle goes to descriptor 3, JSON to 4."""
    import json

    sys.path[:] = filter(None, sys.path)  # not the folder that the Go program was started in
    with open(3, "wb") as file, open(4, "w") as answer:
        try:
            json.dump(_describe(file, json.loads(sys.argv[1]), local=False), answer)
        except (ValueError, OSError) as error:
            sys.exit(str(error))


def _describe(file: IO[bytes], env: Mapping[str, Any], local: bool) -> dict[str, Any]:
    path, machines = _own_path(), []
    if local and not env.keys() & {"working_dir", "py_modules", "go"}:
        file.write(_EMPTY_ZIP)
    else:
        from raygo._env._bundle import Bundle

        with Bundle(file, MAX_BUNDLE, "leave some out with runtime_env={'excludes': [...]}") as bundle:
            bundle.add_named(env)
            if "go" in env:
                machines = _add_go(bundle, env["go"])
            if not local:
                _add_own(bundle, path, env)
    file.flush()
    return {
        "version": "{}.{}".format(*sys.version_info) + ("t" if "t" in sys.abiflags else ""),
        "executable": sys.executable,
        "path": path,
        "sdk": os.path.abspath(os.path.join(__file__, "../../..")),
        "bundle": file.fileno(),
        "go": machines,
        "local": local,
    }


def _own_path() -> list[str]:
    """sys.path without the standard library and installed packages."""
    library = os.path.dirname(os.__file__)
    installed = tuple(os.path.join(p, "") for p in (library, site.getusersitepackages(), *site.getsitepackages()))
    paths = dict.fromkeys(os.path.abspath(p) for p in sys.path)
    return [p for p in paths if os.path.exists(p) and not os.path.join(p, "").startswith(installed)]


def _add_own(bundle: Bundle, path: list[str], env: Mapping[str, Any]) -> None:
    from importlib import import_module
    from pathlib import Path

    from raygo._env._bundle import location

    for name in ("raygo", "cloudpickle"):
        bundle.add_tree(f"sdk/{name}", location(import_module(name)))
    tops = [module for name, module in list(sys.modules.items()) if "." not in name]
    imported = {Path(p) for module in tops for p in getattr(module, "__dict__", {}).get("__path__") or ()}
    work = os.path.abspath(env["working_dir"]) if "working_dir" in env else None
    for folder in map(Path, path):
        if folder.is_dir() and str(folder) != work and folder.name not in ("site-packages", "dist-packages"):
            bundle.add_importable(folder, imported, env.get("excludes", ()))


def _add_go(bundle: Bundle, programs: Any) -> list[str]:
    """Adds the executables of runtime_env["go"]: one path, or one for each "os/arch"."""
    import subprocess
    import tempfile
    from pathlib import Path

    if not isinstance(programs, dict):
        arch = os.uname().machine
        programs = {"linux/" + {"x86_64": "amd64", "aarch64": "arm64"}.get(arch, arch): programs}
    with tempfile.TemporaryDirectory(prefix="raygo-go-") as scratch:
        for machine, path in sorted(programs.items()):
            system, _, arch = machine.partition("/")
            try:
                if os.path.isdir(path):
                    package, path = path, os.path.join(scratch, arch)
                    variables = {"CGO_ENABLED": "0", **os.environ, "GOOS": system, "GOARCH": arch}
                    subprocess.run(["go", "build", "-o", path], cwd=package, env=variables, check=True)
                bundle.add(f"go/{system}-{arch}", Path(path))
            except (OSError, subprocess.CalledProcessError) as error:
                raise ValueError(f"runtime_env['go'] must be an executable or a package that builds: {error}") from None
    return sorted(programs)
