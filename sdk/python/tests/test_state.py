"""raygo.util.state with Ray's signatures, and with answers that come in parts."""

import os
import time

import pytest
from waiting import eventually

import raygo
from raygo.util import state
from raygo.util.state.common import GetApiOptions, ListApiOptions, StateResource, SummaryApiOptions, SummaryResource

pytestmark = pytest.mark.usefixtures("session")


def test_a_long_list_is_whole():
    refs = [raygo.put(i) for i in range(6000)]
    ids = {ref.hex() for ref in refs}
    assert len(raygo.experimental.get_object_locations(refs)) == len(refs)
    assert {row.object_id for row in state.list_objects(limit=10_000)} >= ids


@pytest.mark.needs_driver("it looks for its own process as the driver")
def test_rows_have_rays_fields_or_say_that_they_have_not():
    context, ref = raygo.get_runtime_context(), raygo.put(1)
    (node,) = state.list_nodes(None, [("is_head_node", "=", True)], 10)
    assert (node.node_id, node.node_ip) == (context.get_node_id(), "127.0.0.1")
    (row,) = eventually(lambda: state.get_objects(ref.hex()))
    assert (row.reference_type, row.ip) == ("LOCAL_REFERENCE", node.node_ip)
    assert state.get_job(context.get_job_id()).driver_info["pid"] == str(os.getpid())
    with pytest.raises(AttributeError, match="has no pid; it has object_id"):
        _ = row.pid


def test_the_client_has_lists_rows_and_summaries():
    client, peer = state.StateApiClient(), raygo.get_runtime_context().get_node_id()
    assert client.list(StateResource.ACTORS, ListApiOptions(filters=[("name", "=", "nobody")]), False) == []
    heads = raygo.remote(lambda listed=state.list_nodes: sum(node.is_head_node for node in listed()))
    assert raygo.get(heads.remote()) == 1
    assert client.get(StateResource.NODES, peer, GetApiOptions()).state == "ALIVE"
    assert client.summary(SummaryResource.TASKS, options=SummaryApiOptions())["cluster"]["total_tasks"] > 0


def test_output_is_filed_under_its_task_though_tasks_are_sent_ahead():
    @raygo.remote
    def print_at_times(n):
        if n % 100 == 99:
            os.write(1, b"begins %d\n" % n)
        time.sleep(0.002)
        if n % 100 == 99:
            print("ends", n)

    refs = [print_at_times.remote(n) for n in range(600)]
    raygo.get(refs)
    for n in range(99, len(refs), 100):
        id = refs[n].task_id().hex()
        eventually(lambda id=id: state.get_task(id))
        assert list(state.get_log(task_id=id)) == [f"begins {n}\n", f"ends {n}\n"]


def test_a_log_can_be_followed(tmp_path):
    @raygo.remote
    def talk():
        print("one\ntwo")
        eventually((tmp_path / "go").exists)
        print("three")

    ref = talk.remote()
    id = ref.task_id().hex()
    eventually(lambda: state.get_task(id) and "two\n" in state.get_log(task_id=id))
    lines = state.get_log(task_id=id, follow=True, tail=1)
    assert next(lines) == "two\n"
    (tmp_path / "go").touch()
    assert list(lines) == ["three\n"]
