"""Options of a task beyond its resources: timeout, priority, memoize, and Ray's hooks and graphs."""

import contextlib
import functools
import time
from pathlib import Path

import pytest
from waiting import eventually, when_exists

import raygo
from raygo.dag import InputNode, MultiOutputNode
from raygo.util import state

pytestmark = pytest.mark.usefixtures("session")


@raygo.remote
def note(path, word):
    with open(path, "a") as file:
        print(word, file=file)
    return word


def test_tasks_with_a_higher_priority_start_first(tmp_path):
    whole = note.options(num_cpus=4)
    blocker = raygo.remote(num_cpus=4)(lambda: (tmp_path / "runs").touch() or eventually((tmp_path / "go").exists))
    refs = [blocker.remote()]
    eventually((tmp_path / "runs").exists)
    refs += [whole.options(priority=priority).remote(tmp_path / "log", priority) for priority in (-1, 0, 7, 3)]
    waiting = [("func_or_class_name", "=", "note"), ("state", "=", "PENDING_NODE_ASSIGNMENT")]
    eventually(lambda: len(state.list_tasks(filters=waiting)) == 4)
    (tmp_path / "go").touch()
    raygo.get(refs)
    assert (tmp_path / "log").read_text().split() == ["7", "3", "0", "-1"]


def test_a_memoized_function_runs_once_for_equal_arguments(tmp_path):
    pure, log = note.options(memoize=True), tmp_path / "log"
    words = ["a", "b", "a", raygo.put("c"), raygo.put("c")]
    assert [raygo.get(pure.remote(log, word)) for word in words] == list("abacc")
    assert log.read_text().split() == list("abc")
    for factor in (2, 3):  # what a function closes over is part of it
        assert raygo.get(raygo.remote(memoize=True)(lambda x, factor=factor: x * factor).remote(5)) == 5 * factor


@pytest.mark.parametrize(
    "options",
    [{"timeout": 0}, {"timeout": "1"}, {"priority": 0.5}, {"priority": 1 << 40}, {"memoize": True, "num_returns": 2}],
    ids=str,
)
def test_a_bad_value_is_named(options):
    with pytest.raises((TypeError, ValueError), match=next(iter(options))):
        note.options(**options)


def test_an_invocation_decorator_stands_between_caller_and_call():
    def subtract(a, b):
        return a - b

    subtract.__ray_invocation_decorator__ = lambda call: lambda args, kwargs: ("swapped", call(args[::-1], kwargs))
    remark, ref = raygo.remote(subtract).options(name="minus").remote(1, 5)
    assert (remark, raygo.get(ref)) == ("swapped", 4)


def test_a_decorated_generator_can_stream():
    def count(n):
        yield from range(n)

    decorated = functools.wraps(count)(lambda n: count(n + 1))
    assert raygo.get(list(raygo.remote(num_returns="streaming")(decorated).remote(1))) == [0, 1]


def test_a_graph_makes_each_call_once(tmp_path):
    join = raygo.remote(lambda first, refs: first + "".join(raygo.get(refs)))
    with InputNode() as given:
        shared = note.bind(tmp_path / "log", given[0])
        graph = MultiOutputNode([join.bind(shared, [shared]), join.options(name="j").bind(given.word, refs=[shared])])
    assert raygo.get(graph.execute("a", word="b")) == ["aa", "ba"]
    assert (tmp_path / "log").read_text() == "a\n"


def test_a_graph_may_be_deeper_than_the_stack():
    step, node = raygo.remote(lambda n: n + 1), InputNode()["start"]
    for _ in range(1500):
        node = step.bind(node)
    assert raygo.get(node.execute({"start": 1})) == 1501


def test_a_timeout_interrupts_each_attempt_and_says_where(tmp_path):
    never = [when_exists.remote(tmp_path / "go")]

    @raygo.remote(timeout=1, retry_exceptions=[TimeoutError], max_retries=1)
    def slow(refs):
        with open(tmp_path / "log", "a") as log:
            try:
                raygo.get(refs) if raygo.get_runtime_context().get_attempt_number() == 0 else time.sleep(600)
            finally:
                print("cleaned", file=log)

    with pytest.raises(raygo.exceptions.TaskTimeoutError, match=r"(?s)slow: ran longer than .* 1 s.*in slow"):
        raygo.get(slow.remote(never))
    (tmp_path / "go").touch()
    assert len((tmp_path / "log").read_text().split()) == 2
    assert raygo.get(note.options(timeout=600).remote(tmp_path / "log", "in time")) == "in time"


def test_a_task_that_ignores_its_timeout_is_killed():
    def stubborn():
        while True:
            with contextlib.suppress(KeyboardInterrupt):
                time.sleep(600)

    with pytest.raises(TimeoutError, match="its worker was killed"):
        raygo.get(raygo.remote(timeout=0.5)(stubborn).remote())


@pytest.mark.linux("that score")
def test_the_kernel_kills_a_worker_first_when_memory_runs_out():
    assert raygo.get(raygo.remote(lambda: int(Path("/proc/self/oom_score_adj").read_text())).remote()) == 1000
