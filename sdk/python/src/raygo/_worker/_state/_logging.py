"""Reads and sets the levels and handlers of the root logger and of the user's own loggers."""

from __future__ import annotations

import os
import sys
from typing import Any

from raygo._env import _search
from raygo._worker._state import _folders

# Each logger's level, whether it propagates, and its handlers, by its name.
Loggers = dict[str, tuple[int, bool, list[Any]]]


def read(logging: Any) -> Loggers:
    """Describe the loggers. A handler that cannot be made again stands for itself, and cannot be pickled."""
    described: Loggers = {}
    for name, logger in {"": logging.root, **logging.root.manager.loggerDict}.items():
        if isinstance(logger, logging.Logger):
            # A library adds its handlers again when it is imported.
            handlers = [] if _is_a_librarys(name) else [_describe(logging, each) for each in logger.handlers]
            if logger.level or handlers or not logger.propagate:
                described[name] = logger.level, logger.propagate, handlers
    return described


def _is_a_librarys(name: str) -> bool:
    package = name.partition(".")[0]
    is_installed = package in sys.modules and package != "__main__" and not _search.own_modules([package])
    return is_installed or package == "ray"


def _describe(logging: Any, handler: Any) -> Any:
    options = handler.level, handler.formatter, list(handler.filters)
    if type(handler) is logging.NullHandler:
        return type(handler), (), *options
    if (arguments := _arguments_after_file(handler)) is not None:
        return type(handler), (_folders.relative(handler.baseFilename), *arguments), *options
    if type(handler) is logging.StreamHandler and handler.stream in (sys.stdout, sys.stderr):
        return type(handler), ("stdout" if handler.stream is sys.stdout else "stderr",), *options
    return handler


def _arguments_after_file(handler: Any) -> tuple[Any, ...] | None:
    match f"{type(handler).__module__}.{type(handler).__name__}":
        case "logging.FileHandler" | "logging.handlers.WatchedFileHandler":
            return "a", handler.encoding
        case "logging.handlers.RotatingFileHandler":
            return "a", handler.maxBytes, handler.backupCount, handler.encoding
    return None


def changes(first: Loggers, now: Loggers) -> Loggers:
    """Return the loggers that differ."""
    return {name: logger for name, logger in now.items() if first.get(name) != logger}


def write(logging: Any, loggers: Loggers) -> None:
    """Set loggers up as `read` has described them."""
    for name, (level, propagates, handlers) in loggers.items():
        logger = logging.getLogger(name)
        logger.setLevel(level)
        logger.propagate = propagates
        if handlers:
            logger.handlers = [_make(logging, *handler) for handler in handlers]


def _make(logging: Any, cls: Any, args: Any, level: int, formatter: Any, filters: list[Any]) -> Any:
    if issubclass(cls, logging.FileHandler):
        folder, name = os.path.split(args[0])
        handler = cls(os.path.join(_folders.made(folder), name), *args[1:])
    else:
        handler = cls(*(getattr(sys, stream) for stream in args))
    handler.setLevel(level)
    handler.setFormatter(formatter)
    handler.filters = filters
    return handler
