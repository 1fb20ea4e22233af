"""Keeps the series that this process records, and sends them to its peer: Sample of internal/ipc."""

from __future__ import annotations

import atexit
import bisect
import dataclasses
import json
import os
import threading
import time
from collections import OrderedDict
from typing import NamedTuple

from raygo._calls import _cluster, _job, _notices
from raygo._objects import _session
from raygo._protocol._queries import FullError
from raygo.exceptions import RayError

MAX_SERIES = 5000  # beyond that, the one that has not changed for longest goes
_EVERY = 2.0  # seconds between two reports of what has changed
_REPEAT = 40.0  # and of everything, since the peer forgets a series after two minutes
_AT_ONCE = 500
_LAST = 2.0  # seconds for which the end of a process waits for an answer of the peer


class Family(NamedTuple):
    """What all series of a metric share."""

    name: str
    help: str
    kind: str
    bounds: tuple[float, ...] = ()


_DROPPED = Family("series_dropped_total", f"Series that a process forgot, to stay within {MAX_SERIES}.", "counter")
Labels = frozenset[tuple[str, str]]


@dataclasses.dataclass
class _Series:
    # The family with which the first value was recorded. Its help and its bounds stay.
    family: Family
    # The number of recorded values in each bucket of a histogram. The last bucket is for those above all bounds.
    counts: list[int]
    # The latest value of a gauge, or the sum of the values of a counter or a histogram.
    value: float = 0.0
    # Whether a value was recorded since the last report.
    changed: bool = True


class _Recorder:
    def __init__(self) -> None:
        self._lock = threading.RLock()  # a finalizer may record
        # The key is a name, a kind and labels, since the peer tells series apart by nothing else.
        self._series: OrderedDict[tuple[str, str, Labels], _Series] = OrderedDict()
        # This is held during a report, so that the last one neither overtakes another nor ends the process under it.
        self._reporting = threading.Lock()

    def record(self, family: Family, labels: Labels, value: float) -> None:
        key = family.name, family.kind, labels
        with self._lock:
            if not self._series:
                threading.Thread(target=self._run, name="raygo-metrics", daemon=True).start()
            series = self._series.pop(key, None) or _Series(family, [0] * (len(family.bounds) + 1))
            self._series[key] = series
            series.value = value if family.kind == "gauge" else series.value + value
            series.counts[bisect.bisect_left(series.family.bounds, value)] += 1
            series.changed = True
            if len(self._series) > MAX_SERIES:
                self._series.popitem(last=False)
                self.record(_DROPPED, frozenset(), 1)

    def _run(self) -> None:
        repeated = time.monotonic()
        while True:
            time.sleep(_EVERY)
            session, whole = _session.active(), time.monotonic() > repeated + _REPEAT
            if whole:
                repeated = time.monotonic()
            if session and not session.error:
                with self._reporting:
                    self._report(session, whole)

    def report_last(self, session: _session.Session) -> None:
        """Report what has changed, since there may be no next round."""
        if self._series and self._reporting.acquire(timeout=_LAST):
            try:
                self._report(session, False, _LAST)
            except TimeoutError:
                return
            finally:
                self._reporting.release()

    def _report(self, session: _session.Session, whole: bool, timeout: float | None = None) -> None:
        process = {"WorkerId": _cluster.worker_id(session.job, session.peer, session.pid)}
        due, samples = [], []
        with self._lock:
            for (_, _, labels), series in list(self._series.items()):
                if whole or series.changed:
                    series.changed = False
                    state = {"labels": process | dict(labels), "value": repr(series.value), "counts": series.counts[:]}
                    due.append(series)
                    samples.append(series.family._asdict() | state)
        for start in range(0, len(samples), _AT_ONCE):
            try:
                session.query("record", filters=map(json.dumps, samples[start : start + _AT_ONCE]), timeout=timeout)
            except FullError:  # other threads have many questions in flight, so the next round takes these
                for series in due[start:]:
                    series.changed = True
                return
            except RayError as error:
                if not session.error:
                    _notices.warn(f"the peer did not take a metric: {error}")


_recorder = _Recorder()


def record(family: Family, labels: Labels, value: float) -> None:
    """Set a gauge, or add to a counter or a histogram. No label may be empty."""
    _recorder.record(family, labels, value)


def _report_last(session: _session.Session) -> None:
    _recorder.report_last(session)


def _at_exit() -> None:
    """Report at the orderly end of an actor, which runs these handlers before it tells its peer."""
    session = _session.active()
    if session and not session.error:
        _report_last(session)


def _after_fork() -> None:
    global _recorder
    _recorder = _Recorder()


os.register_at_fork(after_in_child=_after_fork)
_job.before_end.add(_report_last)
atexit.register(_at_exit)
