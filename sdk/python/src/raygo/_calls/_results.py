"""Takes the results of a call out of what its function returned."""

from __future__ import annotations

import contextlib
import inspect
import sys
from collections.abc import Callable, Generator
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any

LAZY = (GeneratorType, AsyncGeneratorType, CoroutineType)
_WAYS_OUT = 'return a list, or have a remote function yield the items with num_returns="streaming"'

# A hook that `_libraries` sets once one of Ray's libraries is loaded. It is given a generator. If that expects `yield`
# to return something, the hook returns a function that makes the reply from the seconds that storing the item took.
# Otherwise it returns None.
reply_for: Callable[[object], Callable[[float], object] | None] | None = None


def items_of(result: Any) -> Generator[Any, None, None]:
    """Iterate over a generator, also over an async one."""
    if not isinstance(result, AsyncGeneratorType):
        yield from result
        return
    import asyncio

    with contextlib.closing(asyncio.new_event_loop()) as loop:
        try:
            while True:
                yield loop.run_until_complete(anext(result))
        except StopAsyncIteration:
            pass
        finally:
            if unfinished := asyncio.all_tasks(loop):
                for task in unfinished:
                    task.cancel()
                loop.run_until_complete(asyncio.wait(unfinished))
            loop.run_until_complete(loop.shutdown_asyncgens())


def is_of_data(result: Any) -> bool:
    """Say whether a generator is one of Ray Data's own."""
    return reply_for is not None and reply_for(result) is not None


def replying(result: Any, seconds: Callable[[], float]) -> Generator[Any, None, None]:
    """Do what `items_of` does, and tell a generator that expects it how long each item took to store."""
    reply = reply_for(result) if reply_for else None
    if reply is None:
        yield from items_of(result)
        return
    with contextlib.closing(result), contextlib.suppress(StopIteration):
        yield next(result)
        while True:
            yield result.send(reply(seconds()))


def results_of(function: Callable[..., Any], result: Any, count: int) -> Generator[Any, None, None]:
    """Split what a function returned into `count` values. Raises ValueError if it has not as many."""
    if isinstance(result, CoroutineType):
        import asyncio

        result = asyncio.run(result)
    if isinstance(result, LAZY):
        yield from _take(function, result, count)
    elif count == 1:
        yield result
    elif count:
        if len(result) != count:
            raise ValueError(f"num_returns={count} asks for {count} values, and the task gave {len(result)}")
        yield from result


def _take(function: Callable[..., Any], generator: Any, count: int) -> Generator[Any, None, None]:
    """Yield `count` items of a generator, and run what follows the last of them."""
    with contextlib.closing(items_of(generator)) as items:
        if count == 1 and not (_yields(function) or _yields(inspect.unwrap(function))):
            raise TypeError(f"the result is a generator, which cannot be pickled: {_WAYS_OUT}")
        for i in range(count):
            try:
                yield next(items)
            except StopIteration:
                raise ValueError(f"num_returns={count} asks for {count} values, and the task gave {i}") from None
        for _ in items:
            surplus = f"the task gave more values than num_returns={count} asks for"
            if count == 1:
                raise ValueError(f"{surplus}: {_WAYS_OUT}")
            if count:  # as in Ray, the first ones are good
                print(f"raygo: {surplus}, and the others are dropped: {_WAYS_OUT}", file=sys.stderr)
                break


def _yields(function: Callable[..., Any]) -> bool:
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
