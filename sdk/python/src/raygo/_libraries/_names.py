"""Sets the names that `_table` lists in the modules where Ray's libraries look for them."""

from __future__ import annotations

import functools
import importlib
import importlib.util
import logging
import os
import sys
from collections.abc import Callable, Iterator
from importlib.machinery import SourceFileLoader
from types import ModuleType
from typing import Any

from raygo._calls import _actors, _notices, _results
from raygo._env import _wheel
from raygo._libraries import _rows, _streams, _table, _targets
from raygo._libraries._rows import Around, Computed, Needed

_prepared = False


def prepare(name: str) -> None:
    """Get ready to run a module of the wheel, or raise ImportError if the table does not fit."""
    _prepare_raygo()
    if name in _wheel.LIBRARIES:
        _targets.admit(_installed(), name)


def _prepare_raygo() -> None:
    """Make raygo ready for the first module of the wheel. Two threads may both do it, which does no harm."""
    global _prepared
    if _prepared:
        return
    _targets.admit(_installed(), None)
    sys.path.append(os.path.join(_installed().folder, "thirdparty_files"))  # psutil and colorama
    for name in {*_table.NAMES, *_table.COMPLETED_BY_THE_WHEEL}:
        if _wheel.is_raygos(name):
            amend(name, importlib.import_module("raygo" + name[3:]))
    for name, value in _table.VARIABLES.items():
        os.environ.setdefault(name, value)
    _notices.unsaid.add("the option _labels")  # Data sets it on every task, and the user can do nothing about that
    _actors.showing_all_output.add("ServeController")  # its job has the replicas of all programs
    _results.reply_for = _streams.reply_for
    _prepared = True
    # The wheel's __init__.py would do these.
    importlib.import_module("ray._private.log")._setup_log_record_factory()
    rllib = logging.getLogger("ray.rllib")
    rllib.setLevel(rllib.level or logging.WARNING)


def is_emptied(name: str) -> bool:
    """Say whether the code of this module of the wheel must not run."""
    return _table.MOVED.get(name, name) in _table.EMPTIED


def amend(name: str, module: ModuleType) -> None:
    """Set in a module the names that `_table.NAMES` has for it."""
    computed = {}
    for path, value in _rows_for(name, module):
        *classes, attribute = path.split(".")
        holder = functools.reduce(getattr, classes, module)
        if isinstance(value, Computed):
            computed[attribute] = value
        elif isinstance(value, Around):
            setattr(holder, attribute, _wrapped(getattr(holder, attribute), value))
        elif not isinstance(value, Needed):
            setattr(holder, attribute, value)
    if computed or name in _table.COMPLETED_BY_THE_WHEEL:
        vars(module)["__getattr__"] = functools.partial(_missing, name, computed, vars(module).get("__getattr__"))


def _rows_for(name: str, module: ModuleType) -> Iterator[tuple[str, object]]:
    """Yield the rows to set. The target decides, and not the release's number, since a patch may have brought it."""
    for path, row in _table.NAMES.get(_table.MOVED.get(name, name), {}).items():
        if _wheel.is_raygos(name) or is_emptied(name) or _has(module, path):
            yield path, _rows.bare(row)
        elif _rows.needs_target(row, _installed().release):
            raise _targets.refusal(_installed(), _wheel.library_of(name), [f"{name}.{path} is missing"])


def _has(holder: object, path: str) -> bool:
    first, _, rest = path.partition(".")
    if not hasattr(holder, first):
        return False
    return not rest or _has(getattr(holder, first), rest)


def _wrapped(original: Callable[..., Any], row: Around) -> Callable[..., Any]:
    @functools.wraps(original)
    def call(*args: Any, **kwargs: Any) -> Any:
        return row.call(original, *args, **kwargs)

    return call


def _missing(module: str, computed: dict[str, Computed], own: Callable[[str], object] | None, attribute: str) -> object:
    if attribute in computed:
        return computed[attribute].get()
    if module in _table.COMPLETED_BY_THE_WHEEL and not attribute.startswith("__"):
        return getattr(_namesake(module), attribute)
    if own:
        return own(attribute)
    raise AttributeError(f"module {module!r} has no attribute {attribute!r}")


@functools.cache
def _namesake(name: str) -> ModuleType:
    """Load the wheel's module of a name that raygo has too."""
    loader = SourceFileLoader(name, str(_wheel.source_in(_installed().folder, name)))
    module = importlib.util.module_from_spec(_wheel.spec_of(loader))
    loader.exec_module(module)
    return module


def _installed() -> _wheel.Wheel:
    wheel = _wheel.installed()
    assert wheel
    return wheel
