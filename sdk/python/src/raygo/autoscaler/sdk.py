"""Requests capacity from the autoscaler of `raygo up`."""

from __future__ import annotations

import contextlib
import json
import threading
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from raygo._calls import _cluster, _notices, _strategies
from raygo._objects import _session
from raygo._protocol._queries import FullError
from raygo.exceptions import RayError
from raygo.runtime_context import RuntimeContext

# Seconds between two repeats of a request. A peer forgets a request that has not been repeated for a minute.
_RENEW = 20.0
# Prefixes of the names that nodes() shows beside a peer's real resources. Requests leave them out.
_NOT_OFFERED = (*_cluster.PLACES, "object_store_memory")
_REQUESTED, _MADE = 30, 1  # fields of ipc.ClusterStatus and ipc.Capacity
# The names of the actors that ask for Data and Train. Each job has its own, whose requests must not undo each other.
_HELPERS = ("AutoscalingCoordinator", "AutoscalingRequester")

_lock = threading.Lock()
# Setting this event stops the thread that repeats this process's latest request. _lock guards its replacement.
_replaced = threading.Event()


def request_resources(
    num_cpus: int | None = None,
    bundles: Sequence[Mapping[str, float]] | None = None,
    bundle_label_selectors: Sequence[Mapping[str, str]] | None = None,
) -> None:
    """Ask for a cluster that would fit these CPUs and bundles if it were idle. Nothing is reserved.

    The request replaces earlier ones of any program, and ends a minute after this process or its job. What Data and
    Train request is added to it. Without `raygo up`, the request has no effect.
    """
    global _replaced
    if RuntimeContext().get_actor_name() in _HELPERS:
        _request_for_job(bundles or (), bundle_label_selectors)
        return
    wanted, session = _wanted(num_cpus, bundles, bundle_label_selectors), _session.current()
    with _lock:
        request = {"made_unix_ns": time.time_ns(), "bundles": wanted}
        if _send(session, request):
            _replaced.set()
            _replaced = threading.Event()
            threading.Thread(target=_renew, args=(session.job, request, _replaced), daemon=True).start()


def _request_for_job(
    bundles: Sequence[Mapping[str, float]], label_selectors: Sequence[Mapping[str, str]] | None = None
) -> None:
    """Ask for what this job needs, beside what others have asked for. The caller must repeat it within a minute."""
    session = _session.current()
    wanted = _wanted(0, bundles, label_selectors)
    _send(session, {"made_unix_ns": time.time_ns(), "bundles": wanted, "job_id": session.job})


def _wanted(
    num_cpus: int | None, bundles: Sequence[Mapping[str, float]] | None, selectors: Sequence[Mapping[str, str]] | None
) -> list[dict[str, Any]]:
    bundles = bundles or ()
    selectors = selectors or [{}] * len(bundles)
    if len(selectors) != len(bundles):
        raise ValueError(f"there are {len(bundles)} bundles and {len(selectors)} label selectors: give one for each")
    kinds = Counter(map(_kind, bundles, selectors)) + Counter({_kind({"CPU": 1}, {}): int(num_cpus or 0)})
    return [{"shape": dict(shape), "label_selector": terms, "count": n} for (shape, terms), n in kinds.items()]


def _send(session: _session.Session, request: Mapping[str, Any]) -> bool:
    """Say whether the request is worth repeating."""
    try:
        session.query("capacity", json.dumps(request))
    except FullError:  # other threads have many questions in flight
        return True
    except RayError as error:
        if not session.error:  # the end of the job is no news
            _notices.no_effect("request_resources()", str(error))
        return False
    return True


def _kind(bundle: Mapping[str, float], selector: Mapping[str, str]) -> tuple[frozenset[tuple[str, float]], str]:
    """Return a bundle's resources and label selector in a hashable form, so that equal bundles can be counted."""
    shape = frozenset((name, float(amount)) for name, amount in bundle.items() if not name.startswith(_NOT_OFFERED))
    return shape, ",".join(_strategies._terms(selector or {}))


def _renew(job: str, request: Mapping[str, Any], replaced: threading.Event) -> None:
    """Repeat a request until a newer one replaces it or this process leaves the job."""
    while not replaced.wait(_RENEW):
        session = _session.active()
        if session is None or session.job != job:
            return
        with contextlib.suppress(RayError):  # the next round tries again
            session.query("capacity", json.dumps(request))
            # If another process has made a newer one, this one must not come back when that has ended.
            if session.query("status").get(_REQUESTED, {}).get(_MADE, 0) > request["made_unix_ns"]:
                return
