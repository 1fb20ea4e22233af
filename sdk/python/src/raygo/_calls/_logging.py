"""Log records that say which job and task they come from."""

from __future__ import annotations

import dataclasses
import json
import logging
from collections.abc import Mapping
from typing import Any

from raygo._calls import _cluster
from raygo._env import _ray_logger
from raygo._objects import _session

logger = logging.getLogger("raygo")

_STANDARD = frozenset(vars(logging.makeLogRecord({}))) | {"asctime", "message", "taskName"}
_IN_JSON = ("asctime", "levelname", "message", "filename", "lineno", "process")


@dataclasses.dataclass
class LoggingConfig:
    """Sets up the root logger of the driver and of every worker: `init(logging_config=LoggingConfig())`.

    Each record goes to stderr with the IDs of its job, peer, worker and task, and with its `extra`.

    Args:
        encoding: "TEXT" or "JSON".
        log_level: The lowest level that is written.
        additional_log_standard_attrs: More attributes of a `logging.LogRecord` to write, such as "name".
    """

    encoding: str = "TEXT"
    log_level: str | int = "INFO"
    additional_log_standard_attrs: list[str] = dataclasses.field(default_factory=list)

    def __post_init__(self) -> None:
        if self.encoding not in ("TEXT", "JSON"):
            raise ValueError(f"encoding must be 'TEXT' or 'JSON', got {self.encoding!r}")
        if unknown := set(self.additional_log_standard_attrs) - _STANDARD:
            raise ValueError(f"a LogRecord has no {', '.join(sorted(unknown))}; it has {', '.join(sorted(_STANDARD))}")

    def to_dict(self) -> dict[str, Any]:
        """Return the fields."""
        return dataclasses.asdict(self)

    @classmethod
    def from_dict(cls, fields: Mapping[str, Any]) -> LoggingConfig:
        """Create an instance from the result of `to_dict`."""
        return cls(**fields)

    def _apply(self) -> None:
        root, handler = logging.getLogger(), logging.StreamHandler()
        handler.setLevel(self.log_level)
        handler.setFormatter(_Formatter(self))
        for earlier in [each for each in root.handlers if isinstance(each.formatter, _Formatter)]:
            root.removeHandler(earlier)
        root.addHandler(handler)
        root.setLevel(self.log_level)
        _ray_logger.defer_to_root()


class _Formatter(logging.Formatter):
    def __init__(self, config: LoggingConfig) -> None:
        super().__init__(_ray_logger.LAYOUT)
        self._config = config

    def format(self, record: logging.LogRecord) -> str:
        line = super().format(record)  # which also sets asctime, message and exc_text
        fields = {name: getattr(record, name, None) for name in self._config.additional_log_standard_attrs}
        fields |= {name: value for name, value in vars(record).items() if name not in _STANDARD}
        fields |= _context() | {"timestamp_ns": int(record.created * 1e9)}
        if self._config.encoding == "TEXT":
            return " ".join([line, *(f"{name}={value}" for name, value in fields.items())])
        if record.exc_text:
            fields["exc_text"] = record.exc_text
        return json.dumps({name: getattr(record, name) for name in _IN_JSON} | fields, default=str)


def _context() -> dict[str, str]:
    session = _session.active()
    if session is None:
        return {}
    worker = _cluster.worker_id(session.job, session.peer, session.pid)
    context = {"job_id": session.job, "worker_id": worker, "node_id": session.peer}
    if task := session.task:
        context |= {"task_id": task.id.hex(), "task_name": task.cls.name, "task_func_name": task.function_name}
    return context
