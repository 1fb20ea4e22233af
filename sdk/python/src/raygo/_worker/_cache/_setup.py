"""Notes what the user's code loads before a worker's first call: a hook, and preloaded and shared modules."""

from __future__ import annotations

import base64
import contextlib
import functools
import os
import pickle
import sys
from collections.abc import Iterable, Iterator
from types import FrameType, FunctionType, ModuleType
from typing import Any

from raygo._calls import _own_code, _paths
from raygo._calls._definitions import ScriptOnly
from raygo._env import _runtime_env, _search
from raygo._objects._cached import UNSTEADY_VARIABLES
from raygo._worker._cache import _audit, _conditions
from raygo._worker._cache._conditions import HOOK, MAX_FILES, VARIABLE, Version

# The modules and other files that it has read, as they were then, and the variables.
_files: dict[str, Version] = {}
_variables: set[str] = set()
_named: dict[str, Version] = {}  # the files that its settings name


@contextlib.contextmanager
def watching() -> Iterator[_audit.Use]:
    """Have every later call depend on what is loaded meanwhile."""
    use, before = _audit.Use(), set(sys.modules)
    use.function = watching
    _conditions.note_variables()
    with use, _noting_variables():
        _note_hook(use)
        yield use
    describe.cache_clear()
    for name in _search.own_modules(sys.modules.keys() - before):
        _note_named(_texts_in(sys.modules[name]))
    files = filter(_audit.is_users_file, _search.own_modules(sys.modules.keys() - before).values())
    _files.update(use.last_read() | {file: _conditions.version(file) for file in files})
    _audit.retain(use)


def _note_hook(use: _audit.Use) -> None:
    """Hash a hook of the script as it is before it runs. The key has only its name."""
    code = _runtime_env.inherited.get("hook", {}).get("code")
    if code and not _conditions.before_setup.hook:
        try:
            hook = pickle.loads(base64.b64decode(code))
            walk = ScriptOnly(lambda _ref: None)
            _conditions.before_setup.hook = walk.whole(hook)
            _note_named(walk.texts)
        except Exception as error:  # If it cannot be loaded, the worker says so next.
            use.problem = f"the setup hook cannot be compared: {error}"


def _texts_in(module: ModuleType) -> Iterator[str]:
    """List the possible paths in a module's source, and in the values of its globals, classes and defaults."""
    values = [value for name, value in vars(module).copy().items() if not name.endswith("__")]
    seen = set()
    for value in values:
        if id(value) not in seen:
            seen.add(id(value))
            values += _values_in(value, module.__name__)
    with contextlib.suppress(ImportError, SyntaxError, ValueError):  # The source is gone, or has been edited.
        code = _own_code.compiled(module.__spec__) if module.__spec__ else None
        values += [each for inner in (_own_code.with_inner(code) if code else ()) for each in inner.co_consts]
    for value in values:
        yield from _paths.named_in(value, _paths.parts_if_few)


def _values_in(definition: Any, module: str) -> list[Any]:
    kind = type(definition)
    if kind is FunctionType and definition.__module__ == module:
        return [definition.__defaults__, definition.__kwdefaults__, vars(definition).get("__wrapped__")]
    if issubclass(kind, type) and definition.__module__ == module:
        return [value for name, value in vars(definition).items() if name == "__init__" or not name.endswith("__")]
    return [getattr(definition, name) for name in _own_code.WRAPPED.get(kind, ())]


def _note_named(texts: Iterable[str]) -> None:
    """Note the files that some settings name. Native code may read them."""
    for path in map(os.path.abspath, filter(_paths.is_likely, texts)):
        if (version := _conditions.version(path)) and _audit.is_users_file(path):
            _named[path] = version


@functools.cache
def describe() -> bytes:
    """Return the conditions that all calls of this worker have."""
    files = {path: version for path, version in _named.items() if path not in _audit.logs} | _files
    wanted = [_conditions.of_read(file, version, may_be_listed=True) for file, version in files.items()]
    wanted += [(HOOK, "the setup hook")] if _conditions.before_setup.hook else []
    wanted += [(VARIABLE, name) for name in _variables]
    return _conditions.encode({condition: _conditions.stamp(*condition) for condition in wanted}, is_shared=True)


@contextlib.contextmanager
def _noting_variables() -> Iterator[None]:
    """Python has no audit event for this."""
    mapping: Any = type(os.environ)
    read = mapping.__getitem__

    def noting(environ: Any, name: Any) -> Any:
        frame: FrameType | None = sys._getframe(1)
        while frame and frame.f_globals.get("__name__") in ("os", "posixpath", "collections.abc"):
            frame = frame.f_back
        is_users = frame and _own_code.is_own(frame.f_globals.get("__name__"))
        if is_users and type(name) is str and not name.startswith(UNSTEADY_VARIABLES) and len(_variables) < MAX_FILES:
            _variables.add(name)
        return read(environ, name)

    mapping.__getitem__ = noting
    try:
        yield
    finally:
        mapping.__getitem__ = read
