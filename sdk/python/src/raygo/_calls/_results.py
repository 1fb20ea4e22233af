"""Takes the results of a call out of what its function returned."""

from __future__ import annotations

import contextlib
from collections.abc import Generator
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Any

LAZY = (GeneratorType, AsyncGeneratorType, CoroutineType)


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


def results_of(result: Any, count: int) -> Generator[Any, None, None]:
    """Split what a function returned into `count` values. Raises ValueError if it has not as many."""
    if isinstance(result, CoroutineType):
        import asyncio

        result = asyncio.run(result)
    if isinstance(result, LAZY):
        with contextlib.closing(items_of(result)) as items:
            for i in range(count):
                try:
                    yield next(items)
                except StopIteration:
                    raise ValueError(f"Task returned {i} objects, but num_returns={count}.") from None
            next(items, None)  # runs what follows the last yield
    elif count == 1:
        yield result
    elif count:
        if len(result) != count:
            raise ValueError(f"Task returned {len(result)} objects, but num_returns={count}.")
        yield from result
