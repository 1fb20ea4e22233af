"""Where the tests with the fixture `session` make their calls. $RAYGO_TEST_SETTING chooses: see CONTRIBUTING.md."""

import contextlib
import importlib
import os
import random
from collections.abc import Callable
from typing import Any

import pytest
from peers import PATIENCE, Cluster

import raygo
from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy

IN_ACTOR = ("actor", "remote-actor", "hubs")
ALL = ("front", "detached", *IN_ACTOR)
EXCLUDED_BY_MARK = {"needs_driver": IN_ACTOR, "needs_one_peer": ALL, "not_detached": ("detached",)}
CURRENT = os.environ.get("RAYGO_TEST_SETTING", "")
CPUS = 4

# These fixtures watch pytest's own process.
LOCAL_FIXTURES = {"capfd", "capsys", "caplog", "recwarn"}


def is_in_share(test: str) -> bool:
    """Whether $RAYGO_TEST_SHARE, which is SEED/N, selects the test. N seeds in a row select each test once."""
    seed, shares = map(int, os.environ.get("RAYGO_TEST_SHARE", "0/1").split("/"))
    return random.Random(f"{CURRENT} {test}").randrange(shares) == seed % shares


@raygo.remote(num_cpus=0)
class Caller:
    def __init__(self, setting: str) -> None:
        importlib.import_module(__name__).CURRENT = setting  # A worker does not inherit the variable.

    def run(self, test: Callable[..., None], fixtures: dict[str, Any]) -> str | None:
        """Runs a test, and returns its reason if it skips itself."""
        monkeypatch = pytest.MonkeyPatch()
        if "monkeypatch" in fixtures:  # The copy would undo what was done to pytest's process.
            fixtures["monkeypatch"] = monkeypatch
        try:
            test(**fixtures)
        except pytest.skip.Exception as skipped:
            return skipped.msg
        except pytest.fail.Exception as failed:  # It is no Exception, so it would end the actor.
            raise AssertionError(failed.msg) from failed
        finally:
            monkeypatch.undo()
        return None


class Setting(contextlib.ExitStack):
    """The peers of the current setting. One has all CPUs, so a test finds the resources that a private peer has."""

    def __init__(self) -> None:
        super().__init__()
        cluster = self.enter_context(Cluster())
        flags = ["--isolation=process-group"]
        if CURRENT == "hubs":
            cluster.add(*flags, cpus=0, isolated=False)
            flags.append("--announce=127.0.0.1:0")  # Nobody can dial that.
        self.front, worker, spare = (cluster.add(*flags, cpus=cpus, isolated=False) for cpus in (0, CPUS, 0))
        self.callers_peer = spare if CURRENT in ("remote-actor", "hubs") else worker
        self.job = ""
        self.callback(raygo.shutdown)

    def begin_job(self) -> None:
        if self.job and CURRENT == "detached":
            self.front.raygo("cancel", self.job)
        raygo.init(self.front.env["RAYGO_ADDRESS"], detached=CURRENT == "detached")
        self.job = raygo.get_runtime_context().get_job_id()
        if CURRENT in IN_ACTOR:
            place = NodeAffinitySchedulingStrategy(self.callers_peer.ready["id"], soft=False)
            self.caller = Caller.options(scheduling_strategy=place).remote(CURRENT)

    def run_in_actor(self, test: Callable[..., None], fixtures: dict[str, Any]) -> None:
        local = LOCAL_FIXTURES & fixtures.keys()
        if local:
            pytest.skip(f"{min(local)} does not see an actor's process")
        skipped = raygo.get(self.caller.run.remote(test, fixtures), timeout=PATIENCE)
        if skipped is not None:
            pytest.skip(skipped)
