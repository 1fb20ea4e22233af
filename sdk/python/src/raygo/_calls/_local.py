"""Runs a call in the driver itself, for `init(local_mode=True)`. A debugger can step into it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from raygo._calls._api import get
from raygo._calls._results import items_of, results_of
from raygo._objects import _errors, _store, _values
from raygo._objects._refs import DynamicObjectRefGenerator, ObjectRef
from raygo._objects._session import Session
from raygo._protocol import _wire


def call(
    session: Session, function: Callable[..., Any], returns: int | str, args: tuple[Any, ...], kwargs: dict[str, Any]
) -> Any:
    """Run the function to its end, and return refs of what it returned, yielded or raised."""
    refs: list[ObjectRef[Any]] = []
    try:
        result = function(*map(_resolved, args), **{name: _resolved(arg) for name, arg in kwargs.items()})
        for value in items_of(result) if isinstance(returns, str) else results_of(function, result, returns):
            refs.append(_store.put(session, _values.encode(value)))
    except Exception as error:
        for _ in range(1 if isinstance(returns, str) else returns - len(refs)):
            task = session.new_task_id()
            failure = _errors.encode(session, error, getattr(function, "__name__", ""), task, 0)
            refs.append(_store.put_placed(session, task + _wire.FIRST, failure + _wire.NO_IDS))
    if returns == "streaming":
        return iter(refs)
    if returns == "dynamic":
        return _store.put(session, _values.encode(DynamicObjectRefGenerator(refs)))
    return refs[0] if returns == 1 else refs or None


def _resolved(arg: Any) -> Any:
    return get(arg) if isinstance(arg, ObjectRef) else arg
