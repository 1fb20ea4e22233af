"""What Ray's tests import from its private modules, made of raygo's public surface."""

import asyncio
import os
import subprocess
import sys
import time
from types import SimpleNamespace

from ray_group_helpers import is_placement_group_removed, placement_group_assert_no_leak  # noqa: F401

import raygo
from raygo.runtime_context import Process

AGENT_PROCESS_LIST = ()


class _Worker(Process):
    @property
    def core_worker(self):
        return self

    def get_all_reference_counts(self):
        from raygo.util.state import list_objects

        return {row.object_id: row for row in list_objects()}


global_worker = _Worker()


def client_test_enabled():
    return False


client_mode_should_convert = client_test_enabled
client_mode_hook = SimpleNamespace(is_client_mode_enabled=False)


def is_named_tuple(cls):
    return issubclass(cls, tuple) and hasattr(cls, "_fields")


def get_or_create_event_loop():
    return asyncio.get_event_loop()


def get_node_ip_address():
    return raygo.util.get_node_ip_address()


def generate_system_config_map(**config):
    return {"_system_config": config}


def get_other_nodes(cluster, exclude_head=False):
    """The driver is at the head, so that is never among them."""
    return cluster.list_all_nodes()[1:]


def kill_actor_and_wait_for_failure(actor, timeout=10, retry_interval_ms=100):
    from raygo.util.state import get_actor

    raygo.kill(actor)
    wait_for_condition(lambda: get_actor(actor._actor_id.hex()).state == "DEAD", timeout, retry_interval_ms)


def wait_for_condition(condition_predictor, timeout=10, retry_interval_ms=100, raise_exceptions=False, **kwargs):
    deadline, last = time.monotonic() + timeout, None
    while time.monotonic() < deadline:
        try:
            if condition_predictor(**kwargs):
                return
        except Exception as error:
            if raise_exceptions:
                raise
            last = error
        time.sleep(retry_interval_ms / 1000)
    raise RuntimeError(f"the condition did not hold within {timeout} s: {last!r}") from last


def wait_for_pid_to_exit(pid, timeout=20):
    wait_for_condition(lambda: not os.path.exists(f"/proc/{pid}"), timeout)


def _with_shim(env):
    return env and {"PYTHONPATH": os.environ["PYTHONPATH"], **env}


def run_string_as_driver(script, env=None):
    return subprocess.check_output(
        [sys.executable, "-"], input=script, env=_with_shim(env), text=True, stderr=subprocess.STDOUT
    )


def run_string_as_driver_stdout_stderr(script, env=None):
    done = subprocess.run(
        [sys.executable, "-"], input=script, env=_with_shim(env), text=True, capture_output=True, check=True
    )
    return done.stdout, done.stderr


def run_string_as_driver_nonblocking(script, env=None):
    return subprocess.Popen(
        [sys.executable, "-c", script], env=_with_shim(env), stdout=subprocess.PIPE, stderr=subprocess.PIPE
    )


def verify_failed_task(name, error_type, error_message):
    from raygo.util.state import list_tasks

    (task,) = list_tasks(filters=[("name", "=", name)], detail=True)
    assert (task.state, task.error_type) == ("FAILED", error_type), task
    assert error_message in task.error_message, task
    return True


@raygo.remote(num_cpus=0)
class SignalActor:
    """An event that tasks wait for."""

    def __init__(self):
        self._event = asyncio.Event()
        self._waiting = 0

    def send(self, clear=False):
        self._event.set()
        if clear:
            self._event = asyncio.Event()

    async def wait(self, should_wait=True):
        self._waiting += 1
        try:
            if should_wait:
                await self._event.wait()
        finally:
            self._waiting -= 1

    def cur_num_waiters(self):
        return self._waiting


@raygo.remote(num_cpus=0)
class Semaphore:
    """asyncio's, for tasks."""

    def __init__(self, value=1):
        self._semaphore = asyncio.Semaphore(value)

    async def acquire(self):
        await self._semaphore.acquire()

    def release(self):
        self._semaphore.release()

    def locked(self):
        return self._semaphore.locked()
