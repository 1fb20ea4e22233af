"""The logger "ray", which programs log through, listen to and turn down."""

from __future__ import annotations

import logging
import sys

LAYOUT = "%(asctime)s\t%(levelname)s %(filename)s:%(lineno)s -- %(message)s"


class _ToStderr(logging.StreamHandler):  # type: ignore[type-arg]
    """Writes to what `sys.stderr` is at the time, since workers and test runners replace it."""

    def emit(self, record: logging.LogRecord) -> None:
        self.stream = sys.stderr
        super().emit(record)


def set_up() -> None:
    """Have "ray" show INFO and above without any configuration, and make "raygo" a second name of it."""
    logger, handler = logging.getLogger("ray"), _ToStderr()
    handler.setFormatter(logging.Formatter(LAYOUT))
    logger.addHandler(handler)
    logger.setLevel(logger.level or logging.INFO)
    logger.propagate = False
    logging.getLogger("raygo").parent = logger  # for those who hold it already
    logger.manager.loggerDict["raygo"] = logger


def defer_to_root() -> None:
    """Leave the records of "ray" to the root logger, which a LoggingConfig has set up."""
    logger = logging.getLogger("raygo")
    for handler in [each for each in logger.handlers if isinstance(each, _ToStderr)]:
        logger.removeHandler(handler)
        logger.propagate = True
