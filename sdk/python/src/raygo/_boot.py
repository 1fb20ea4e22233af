"""The script that a peer starts to get a worker: ``python _boot.py START.json``, or a fork server of workers.

It sets sys.path as the peer says (internal/process/python/environment.go) and loads the driver's own raygo, so the
interpreter needs no package at all.
"""

import os
import sys


def main() -> None:
    # This folder has modules that are named like those of the standard library.
    if sys.path and os.path.realpath(sys.path[0]) == os.path.dirname(os.path.realpath(__file__)):
        del sys.path[0]
    import json
    from importlib.machinery import ModuleSpec, PathFinder

    start_file = sys.argv[1]
    with open(start_file, "rb") as file:
        start = json.load(file)
    if missing := [option for name, option in start["env"].get("flags", {}).items() if not getattr(sys.flags, name)]:
        os.execv(sys.executable, [sys.executable, *missing, *sys.orig_argv[1:]])
    sys.argv = start.get("argv", [""])
    interpreters = list(sys.path)
    sys.path += start["path"]  # cloudpickle may be there

    class DriversSDK:
        """Comes before another version that the peer's environment may have."""

        def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
            return PathFinder.find_spec(name, [start["sdk"]]) if name in ("raygo", "cloudpickle") else None

    sys.meta_path.insert(0, DriversSDK())
    from raygo._env import _imports, _ray_name
    from raygo._libraries import _importer
    from raygo._objects import _class_names
    from raygo._worker import _worker

    _class_names.is_worker = True
    if any(map(start["env"].get, ("work_urls", "modules_urls", "own"))):
        from raygo._env import _urls

        _urls.enter(start)
    if sys.orig_argv[-1] == "download":  # see internal/process/python/download.go
        return
    sys.path[:] = interpreters
    _imports.set_up(start)
    if os.environ.get(_ray_name.VARIABLE):
        _importer.install()
    packages = os.environ.pop("RAYGO_IMPORTS", "").split(",")
    if sys.orig_argv[-1] == "template":
        from raygo._worker import _template

        sys.orig_argv.pop()
        _template.serve(start_file, start, packages)
    _worker.main(start_file, start)


if __name__ == "__main__":
    main()
