"""The programs of pauses.py. They meet it through files in a folder, and share its monotonic clock.

usage: python -m raygo pause_cases.py PROGRAM FOLDER [serve]
"""

import json
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import raygo
from raygo.exceptions import RayError
from raygo.util.scheduling_strategies import NodeAffinitySchedulingStrategy

WORK = "work"  # the resource of the two hosts that run tasks and actors
CALLER = "caller"  # the resource of the one of them that is never lost
HOME = "home-of-actors"  # the label that is True on the other
BEGINNERS = ("begin-detached", "begin-named")  # programs that exit before the others start
NAMESPACE = "pauses"
STEP = 0.2  # seconds that each task and call takes, so that one is under way at the cut

Pause = tuple[float, int]  # the seconds of the longest operation with its repetitions, and how many operations failed
Cases = dict[str, Callable[[float], Pause]]  # each repeats its operation until a time


def write(file: Path, value: object) -> None:
    draft = file.with_suffix(".draft")
    draft.write_text(json.dumps(value))
    draft.rename(file)


def read(file: Path) -> Any:
    while not file.exists():
        time.sleep(0.1)
    return json.loads(file.read_text())


def repeat(operation: Callable[[], object], until: float) -> Pause:
    """Repeat an operation until it has succeeded after a time."""
    longest, failures = 0.0, 0
    began = time.monotonic()
    while True:
        try:
            operation()
        except RayError:
            failures += 1
            time.sleep(STEP)
            continue
        ended = time.monotonic()
        longest = max(longest, ended - began)
        if ended > until:
            return longest, failures
        began = ended


@raygo.remote(num_cpus=0, resources={WORK: 1}, scheduling_strategy="SPREAD")
def step() -> None:
    time.sleep(STEP)


def run_tasks() -> None:
    raygo.get([step.remote() for _ in range(4)])


@raygo.remote(num_cpus=0, resources={WORK: 1}, max_restarts=-1, max_task_retries=-1)
class Callee:
    def call(self) -> None:
        time.sleep(STEP)


@raygo.remote(num_cpus=0, resources={CALLER: 1})
class Caller:
    def submit_tasks(self, until: float) -> Pause:
        return repeat(run_tasks, until)

    def call(self, callee: Any, until: float) -> Pause:
        return repeat(lambda: raygo.get(callee.call.remote()), until)


def new_callee(**options: str) -> Any:
    """Start an actor on the executor that may be lost. It can restart on the other."""
    (home,) = [node["NodeID"] for node in raygo.nodes() if node["Labels"].get(HOME) == "True"]
    return Callee.options(scheduling_strategy=NodeAffinitySchedulingStrategy(home, soft=True), **options).remote()


def cases_of_job(kind: str) -> Cases:
    callee, parent, caller = new_callee(), Caller.remote(), Caller.remote()
    return {
        f"{kind} job: the driver's tasks": lambda until: repeat(run_tasks, until),
        f"{kind} job: nested tasks": lambda until: raygo.get(parent.submit_tasks.remote(until)),
        f"{kind} job: the driver's actor calls": lambda until: repeat(lambda: raygo.get(callee.call.remote()), until),
        f"{kind} job: calls between actors": lambda until: raygo.get(caller.call.remote(callee, until)),
    }


def begin_named(with_serve: bool) -> None:
    raygo.get(new_callee(name="callee", lifetime="detached").call.remote())
    if with_serve:
        from ray import serve

        options = {"num_cpus": 0, "resources": {WORK: 1}}

        @serve.deployment(num_replicas=2, max_replicas_per_node=1, ray_actor_options=options)
        def reply() -> None:
            time.sleep(STEP)

        serve.start(proxy_location="Disabled")
        serve.run(reply.bind(), name="reply")


def cases_of_named(with_serve: bool) -> Cases:
    callee = raygo.get_actor("callee")
    cases: Cases = {"Calls to a detached actor": lambda until: repeat(lambda: raygo.get(callee.call.remote()), until)}
    if with_serve:
        from ray import serve

        handle = serve.get_app_handle("reply")
        cases["Requests to Serve, with two replicas"] = lambda until: repeat(lambda: handle.remote().result(), until)
    return cases


def note_job(file: Path) -> None:
    context = raygo.get_runtime_context()
    write(file, [context.get_job_id(), context.get_node_id()])


def run(cases: Cases, name: str, folder: Path) -> None:
    for case in cases.values():  # starts its workers
        case(0)
    write(folder / f"{name}.ready", list(cases))
    until = read(folder / "until")
    with ThreadPoolExecutor(len(cases)) as pool:
        pauses = list(pool.map(lambda case: case(until), cases.values()))
    write(folder / f"{name}.figures", dict(zip(cases, pauses, strict=True)))


def main() -> None:
    name, folder, with_serve = sys.argv[1], Path(sys.argv[2]), "serve" in sys.argv[3:]
    if name == "begin-detached":
        raygo.init(detached=True)
        note_job(folder / name)
    elif name == "begin-named":
        raygo.init(namespace=NAMESPACE)
        begin_named(with_serve)
        note_job(folder / name)
    elif name == "attached":
        raygo.init()
        run(cases_of_job("Ordinary"), name, folder)
    elif name == "detached":
        job, _ = read(folder / "begin-detached")
        raygo.init(attach=job)
        run(cases_of_job("Detached"), name, folder)
    else:
        raygo.init(namespace=NAMESPACE)
        run(cases_of_named(with_serve), name, folder)


if __name__ == "__main__":
    main()
