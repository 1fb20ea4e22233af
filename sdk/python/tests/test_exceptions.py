"""An exception arrives as it was raised, by every way that results take."""

import asyncio
import errno
import io
import json
import os
import subprocess
import sys
import threading
import time
import types
import urllib.error

import pytest
from waiting import DEADLINE, eventually

import raygo
from raygo.exceptions import RayTaskError, TaskCancelledError, UnserializableException

pytestmark = pytest.mark.usefixtures("session")


def throw(make):
    raise make()


fail = raygo.remote(throw)


class Prefixed(Exception):
    def __init__(self, name):
        super().__init__(f"no such {name}")


class Gone(OSError):
    __slots__ = ("tries",)

    def __init__(self, pid, *, tries):
        super().__init__(errno.ESRCH, "gone")
        self.pid, self.tries, self.guard = pid, tries, threading.Lock()


class Empty(ValueError):
    def __len__(self):
        return 0


async def awaited(ref):
    return await ref


def by_imap(make):
    with raygo.Pool(1) as pool:
        return list(pool.imap(throw, [make]))


def by_map(make):
    with raygo.Pool(1) as pool:
        return pool.map(throw, [make])


WAYS = {
    "get": lambda make: raygo.get(fail.remote(make)),
    "nested": lambda make: raygo.get(raygo.remote(lambda: raygo.get(fail.remote(make))).remote()),
    "await": lambda make: asyncio.run(awaited(fail.remote(make))),
    "future": lambda make: fail.remote(make).future().result(DEADLINE),
    "executor": lambda make: raygo.Executor().submit(throw, make).result(DEADLINE),
    "map": by_map,
    "imap": by_imap,
}


def caught(cls, make, way="get"):
    with pytest.raises(cls) as info:
        WAYS[way](make)
    return info.value


@pytest.mark.parametrize("way", WAYS)
def test_class_arguments_and_fields(way):
    assert caught(Prefixed, lambda: Prefixed("key"), way).args == ("no such key",)
    error = caught(Gone, lambda: Gone(7, tries=3), way)
    assert (error.errno, error.pid, error.tries) == (errno.ESRCH, 7, 3)
    with pytest.raises(AttributeError, match="did not come with the task's exception"):
        error.guard.acquire()
    assert caught(json.JSONDecodeError, lambda: json.loads("[1,"), way).pos == 3
    assert caught(Empty, lambda: Empty(1), way).args == (1,)


@pytest.mark.parametrize("way", WAYS)
def test_stop_iteration_ends_no_loop(way):
    assert not isinstance(caught(RuntimeError, StopIteration, way), StopIteration)


def test_a_task_cannot_cancel_who_awaits_it():
    assert isinstance(caught(RayTaskError, asyncio.CancelledError, "await").cause, asyncio.CancelledError)
    caught(TaskCancelledError, KeyboardInterrupt)


def test_pools_keep_the_text_and_show_the_traceback_as_the_cause():
    error = caught(KeyError, lambda: KeyError("k"), "executor")
    assert str(error) == "'k'" and "raise make()" in str(error.__cause__)


def test_large_fields_are_whole():
    error = caught(subprocess.CalledProcessError, lambda: subprocess.CalledProcessError(3, "x", os.urandom(17 << 20)))
    assert (error.returncode, len(error.output)) == (3, 17 << 20)
    error = caught(UnicodeDecodeError, lambda: (b"a" * 5_000_000 + b"\xff").decode())
    assert (error.start, len(error.object)) == (5_000_000, 5_000_001)


def test_a_field_that_stays_behind_is_named():
    stream = lambda: io.BufferedReader(io.BytesIO())  # noqa: E731
    error = caught(urllib.error.HTTPError, lambda: urllib.error.HTTPError("page", 404, "Not Found", None, stream()))
    assert error.code == 404 and "fp of this exception could not be sent" in str(error)


def test_causes_arrive_also_in_a_circle():
    def make():
        outer, inner = KeyError("outer"), Prefixed("inner")
        outer.__cause__, inner.owner = inner, outer
        return outer

    assert caught(KeyError, make).__cause__.args == ("no such inner",)


def test_a_class_that_only_the_worker_has_keeps_its_bases():
    def make():
        module = sys.modules["only_there"] = types.ModuleType("only_there")
        module.Odd = type("Odd", (LookupError,), {"__module__": "only_there"})
        return module.Odd("why")

    error = caught(LookupError, make)
    assert isinstance(error, UnserializableException) and error.args == ("why",)


@pytest.mark.parametrize("way", WAYS)
def test_class_attributes_come_before_those_of_the_task_s_error(way):
    class DownError(Exception):
        peer, ip, function_name = "database", "192.0.2.7", property(lambda self: self.args[0])

    error = caught(DownError, lambda: DownError("query"), way)
    assert (error.peer, error.ip, error.function_name) == ("database", "192.0.2.7", "query")


def test_a_class_that_refuses_subclasses_is_caught_by_its_bases():
    class FinalError(KeyError):
        def __init_subclass__(cls):
            raise TypeError("final")

    error = caught(KeyError, lambda: FinalError("k"))
    assert isinstance(error, RayTaskError) and type(error.cause) is FinalError


def test_pydantic_s_error_is_caught_by_its_class():
    pydantic = pytest.importorskip("pydantic")
    error = caught(pydantic.ValidationError, lambda: pydantic.TypeAdapter(int).validate_python("many"))
    assert isinstance(error, RayTaskError) and isinstance(error, ValueError)
    assert [each["input"] for each in error.errors()] == ["many"]


def test_groups():
    group, base_group = ExceptionGroup, BaseExceptionGroup  # noqa: F821
    error = caught(group, lambda: group("all", [Gone(1, tries=2), group("some", [Prefixed("a")])]))
    assert error.subgroup(Gone).exceptions[0].tries == 2
    assert error.exceptions[1].exceptions[0].args == ("no such a",)
    assert caught(base_group, lambda: base_group("all", [SystemExit(1), KeyError()])).subgroup(KeyError)


def test_an_exception_as_a_value_is_not_constructed_again():
    assert raygo.get(raygo.put([Prefixed("key")]))[0].args == ("no such key",)


@pytest.mark.needs_driver("it reads the driver's output")
@pytest.mark.not_detached("its driver does not hold a dropped ref until the call ends")
def test_errors_that_nobody_gets_are_shown_and_no_others(monkeypatch):
    monkeypatch.setattr(sys, "stderr", io.StringIO())
    named = raygo.remote(lambda name: throw(lambda: OSError(name + "!")))
    handled = [named.remote("got"), raygo.remote(abs).remote(named.remote("passed on"))]
    handled.append(named.options(num_returns=2).remote("part")[0])
    for ref in handled:
        assert ref.future().exception(DEADLINE)
    raygo.cancel(raygo.remote(time.sleep).remote(3600))
    del handled, ref

    named.remote("dropped")
    raygo.wait([named.remote("waited for")])
    named.options(num_returns=2).remote("two")
    named.options(num_returns=0).remote("none")
    list(raygo.remote(lambda: (yield throw(lambda: OSError("stream!")))).remote())
    shown = sys.stderr.getvalue
    eventually(
        lambda: all(f"OSError: {name}!" in shown() for name in ("dropped", "waited for", "two", "none", "stream"))
    )
    assert not [name for name in ("got", "passed on", "part") if f"OSError: {name}!" in shown()]


def test_asyncio_wait_says_what_it_takes():
    with pytest.raises(AttributeError, match="as_future"):
        raygo.put(1).add_done_callback(print)


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_errors_in_a_forked_child_name_the_fork():
    ref, executor = raygo.put(1), raygo.Executor()
    uses = [
        lambda: raygo.get(ref),
        lambda: raygo.wait([ref]),
        lambda: raygo.cancel(ref),
        lambda: raygo.get(raygo.ObjectRef(ref.binary())),
        lambda: executor.submit(int),
    ]
    if not (child := os.fork()):
        named = 0
        for use in uses:
            try:
                use()
            except Exception as error:
                named += "forked" in str(error)
        os._exit(named)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == len(uses)
