"""Observes the calls of a function while the shared modules are imported."""

from __future__ import annotations

import contextlib
import functools
import sys
from collections.abc import Callable, Iterator
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any

_Note = Callable[[Any, list[Any]], None]


@contextlib.contextmanager
def recording(owner: object, name: str, note: _Note) -> Iterator[None]:
    """Give `note` the result and the arguments of each call of an attribute."""
    original, is_on = getattr(owner, name), True

    @functools.wraps(original)
    def recorded(*args: Any, **kwargs: Any) -> Any:
        result = original(*args, **kwargs)
        if is_on:  # `from ... import` keeps this function
            note(result, [*args, *kwargs.values()])
        return result

    setattr(owner, name, recorded)
    yield
    is_on = False
    if getattr(owner, name) is recorded:
        setattr(owner, name, original)


@contextlib.contextmanager
def recording_in_module(
    module: str, notes: dict[str, _Note], imported: Callable[[Any], None] | None = None
) -> Iterator[None]:
    """Do the same for functions of a module, once that is imported. An early import would miss the user's settings."""
    with contextlib.ExitStack() as stack:

        def begin(*_call: object) -> None:
            if imported:
                imported(sys.modules[module])
            for name, note in notes.items():
                stack.enter_context(recording(sys.modules[module], name, note))

        class Finder:
            def find_spec(self, fullname: str, path: Any = None, target: Any = None) -> ModuleSpec | None:
                spec = PathFinder.find_spec(fullname, path, target) if fullname == module else None
                if spec:
                    stack.enter_context(recording(spec.loader, "exec_module", begin))
                return spec

        if module in sys.modules:
            begin()
        else:
            sys.meta_path.insert(0, finder := Finder())
            stack.callback(lambda: sys.meta_path.remove(finder))
        yield
