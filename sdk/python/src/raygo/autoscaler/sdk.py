"""Sends requests for capacity to the scaler of `raygo up`. Their form is the Go type `Capacity` of sdk/ipc."""

from __future__ import annotations

import contextlib
import json
import threading
import time
from collections import Counter
from collections.abc import Mapping, Sequence

from raygo._calls import _cluster, _notices, _strategies
from raygo._objects import _session
from raygo.exceptions import RayError

# Seconds between two repeats of a request. A peer forgets a request that has not been repeated for a minute.
_RENEW = 20.0
# Prefixes of the names that nodes() shows beside a peer's real resources. Requests leave them out.
_NOT_OFFERED = (*_cluster.PLACES, "object_store_memory")

_lock = threading.Lock()
# Setting this event stops the thread that repeats this process's latest request. _lock guards its replacement.
_replaced = threading.Event()


def request_resources(
    num_cpus: int | None = None,
    bundles: Sequence[Mapping[str, float]] | None = None,
    bundle_label_selectors: Sequence[Mapping[str, str]] | None = None,
) -> None:
    """Ask for a cluster that would fit these CPUs and bundles if it were idle. Nothing is reserved.

    The request replaces earlier ones, and ends a minute after this process or its job. Without `raygo up`, no
    machine comes of it.
    """
    global _replaced
    bundles = bundles or ()
    selectors = bundle_label_selectors or [{}] * len(bundles)
    if len(selectors) != len(bundles):
        raise ValueError(f"there are {len(bundles)} bundles and {len(selectors)} label selectors: give one for each")
    kinds = Counter(map(_kind, bundles, selectors)) + Counter({_kind({"CPU": 1}, {}): int(num_cpus or 0)})
    wanted = [{"shape": dict(shape), "label_selector": terms, "count": n} for (shape, terms), n in kinds.items()]
    session, request = _session.current(), json.dumps({"made_unix_ns": time.time_ns(), "bundles": wanted})
    with _lock:
        try:
            session.query("capacity", request)
        except RayError as error:  # as from a peer of an earlier release
            _notices.no_effect("request_resources()", str(error))
            return
        _replaced.set()
        _replaced = threading.Event()
        threading.Thread(target=_renew, args=(session.job, request, _replaced), daemon=True).start()


def _kind(bundle: Mapping[str, float], selector: Mapping[str, str]) -> tuple[frozenset[tuple[str, float]], str]:
    """Return a bundle's resources and label selector in a hashable form, so that equal bundles can be counted."""
    shape = frozenset((name, float(amount)) for name, amount in bundle.items() if not name.startswith(_NOT_OFFERED))
    return shape, ",".join(_strategies._terms(selector or {}))


def _renew(job: str, request: str, replaced: threading.Event) -> None:
    """Repeat a request until a newer one replaces it or this process leaves the job."""
    while not replaced.wait(_RENEW):
        session = _session.active()
        if session is None or session.job != job:
            return
        with contextlib.suppress(RayError):  # the next round tries again
            session.query("capacity", request)
