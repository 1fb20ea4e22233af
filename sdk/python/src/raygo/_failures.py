"""Keeps `_without_init` importable from here, since the pickled exceptions that a detached job keeps name it so."""

from typing import Any


def _without_init(cls: type[BaseException], args: tuple[Any, ...], fields: dict[str, Any]) -> BaseException:
    error = cls.__new__(cls, *args)
    vars(error).update(fields)
    return error
