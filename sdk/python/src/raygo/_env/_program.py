"""What a driver tells its peer of its program: Python of internal/ipc/python.go, and the bundle."""

from __future__ import annotations

import contextlib
import os
import sys
import warnings
from collections.abc import Iterator, Mapping
from typing import IO, TYPE_CHECKING, Any

from raygo import _platform
from raygo._env import _imports, _late, _runtime_env, _search, _versions

if TYPE_CHECKING:
    from pathlib import Path

    from raygo._env._bundle import Bundle

_EMPTY_ZIP = b"PK\5\6" + bytes(18)
_KEYS = {"version": 1, "executable": 2, "path": 3, "sdk": 4, "bundle": 5, "go": 6, "local": 7, "by_uv": 8, "left": 20}


@contextlib.contextmanager
def described(
    env: Mapping[str, Any], local: bool, by_uv: bool = False, unnamed_work: bool = False
) -> Iterator[dict[int, Any]]:
    """The program of a job with that runtime_env, for a Hello that is answered within the block.

    local says that the driver has a peer to itself, whose workers read its modules where they are. by_uv has
    peers reproduce its environment. unnamed_work says that raygo has chosen the working_dir, and not the user.
    """
    with _platform.nameless_file("raygo-bundle") as file:
        yield {_KEYS[name]: value for name, value in _describe(file, env, local, by_uv, unnamed_work).items()}


def describe_for_go() -> None:
    """Describe the program for a Go driver (sdk/python.go): the bundle goes to descriptor 3, and JSON to 4."""
    import json

    sys.path[:] = filter(None, sys.path)  # not the folder that the Go program was started in
    with open(3, "wb") as file, open(4, "w") as answer:
        try:
            json.dump(_describe(file, json.loads(sys.argv[1]), local=False), answer)
        except (ValueError, OSError) as error:
            sys.exit(str(error))


def _describe(
    file: IO[bytes], env: Mapping[str, Any], local: bool, by_uv: bool = False, unnamed_work: bool = False
) -> dict[str, Any]:
    watch = _late.watch = _late.Watch(env, with_files=not local)
    left = []
    machines = []
    packages = _reproduce() if by_uv else {}
    if local and not env.keys() & {"working_dir", "py_modules", "go"}:
        file.write(_EMPTY_ZIP)
    else:
        from raygo._env._bundle import Bundle

        with Bundle(file) as bundle:
            bundle.add_named(env, unnamed_work)
            left = bundle.left_behind.encode()
            if "go" in env:
                machines = _add_go(bundle, env["go"], local)
            if not local:
                _add_own(bundle, watch)
                for name, path in packages.items():
                    bundle.add(f"modules/{name}", path)
                _warn_of_native_code(bundle.namelist())
    file.flush()
    return {
        "version": _search.PYTHON,
        "executable": sys.executable,
        "path": watch.path,
        "sdk": os.path.dirname(_search.PACKAGE),
        "bundle": file.fileno(),
        "left": left,
        "go": machines,
        "local": local,
        "by_uv": by_uv,
    }


def _warn_of_native_code(names: list[str]) -> None:
    native = next((name for name in names if name.endswith("-darwin.so")), None)
    if native and sys.platform == "darwin":
        warnings.warn(
            f"{native.partition('/')[2]} is built for macOS, so tasks on Linux cannot import it: "
            "name its package in runtime_env={'pip': [...]}",
            stacklevel=1,
        )


def _reproduce() -> dict[str, Path]:
    """Have the driver's calls name its packages. Return the files of those that must travel in the bundle."""
    from raygo._env import _caller

    environment = _caller.of_driver()
    _runtime_env.inherited["caller"] = environment.described
    return environment.files


def _add_own(bundle: Bundle, watch: _late.Watch) -> None:
    import json
    from importlib import import_module
    from zipfile import ZipInfo

    from raygo._env._bundle import location

    watch.in_work = {name.removeprefix("work/") for name in bundle.namelist() if name.startswith("work/")}
    for name in _versions.IN_BUNDLE:
        bundle.add_installed(f"sdk/{name}", location(import_module(name)))
    for name, source in watch.files.items():
        bundle.add(f"own/{name}", source)
    layout = _imports.layout_of(watch.path, watch.named, _late.origins_of(watch.files, watch.files))
    bundle.writestr(ZipInfo(_imports.LAYOUT_FILE), json.dumps(layout))


def _add_go(bundle: Bundle, programs: Any, local: bool) -> list[str]:
    """Adds the executables of runtime_env["go"]: one path, or one for each "os/arch"."""
    import subprocess
    import tempfile
    from pathlib import Path

    if not isinstance(programs, dict):
        machines = [f"{sys.platform}/{_platform.go_arch()}"]
        if sys.platform != "linux" and not local and os.path.isdir(programs):
            machines += ["linux/amd64", "linux/arm64"]  # what its cluster will have
        programs = dict.fromkeys(machines, programs)
    with tempfile.TemporaryDirectory(prefix="raygo-go-") as scratch:
        for machine, path in sorted(programs.items()):
            system, _, arch = machine.partition("/")
            try:
                if os.path.isdir(path):
                    package = path
                    path = os.path.join(scratch, f"{system}-{arch}")
                    variables = {"CGO_ENABLED": "0", **os.environ, "GOOS": system, "GOARCH": arch}
                    subprocess.run(["go", "build", "-o", path], cwd=package, env=variables, check=True)
                bundle.add(f"go/{system}-{arch}", Path(path))
            except (OSError, subprocess.CalledProcessError) as error:
                raise ValueError(f"runtime_env['go'] must be an executable or a package that builds: {error}") from None
    return sorted(programs)
