"""A pytest plugin that records how each case ended, in the file $COMPAT_RECORD."""

import json
import os


def _record(case, outcome, why=""):
    with open(os.environ["COMPAT_RECORD"], "a") as file:
        print(json.dumps([case, outcome, why]), file=file)


def pytest_collection_modifyitems(items):
    # In the order of the file: tests that share a session stand together there.
    items.sort(key=lambda item: item.location[1])
    for item in items:
        _record(item.nodeid, "unfinished")


_spoilt = set()


def pytest_runtest_logreport(report):
    if report.nodeid in _spoilt:
        return
    if not report.passed:
        _spoilt.add(report.nodeid)
        crash = getattr(report.longrepr, "reprcrash", None)
        _record(report.nodeid, report.outcome, crash.message if crash else str(report.longrepr))
    elif report.when == "teardown":
        _record(report.nodeid, "passed")
