"""Actors and placement groups in raygo.util.state."""

import os

import pytest
from waiting import eventually

import raygo
from raygo._private import state as tables
from raygo.util import placement_group, remove_placement_group, state
from raygo.util.state import _selectors

pytestmark = pytest.mark.usefixtures("session")


@raygo.remote
class Parrot:
    def __init__(self):
        print("hatched")

    def say(self, line):
        print(line)
        return os.getpid()

    def hold(self, gate):
        eventually(gate.exists)


def test_an_actor_is_listed_from_its_start_to_its_death(tmp_path):
    polly = Parrot.options(name="polly").remote()
    id, pid = polly._actor_id.hex(), raygo.get(polly.say.remote("hello"))
    calls = [polly.hold.remote(tmp_path / "go") for _ in range(3)]
    queued = [("actor_id", "=", id), ("STATE", "=", "PENDING_ACTOR_TASK_ORDERING_OR_CONCURRENCY")]
    eventually(lambda: len(state.list_tasks(filters=queued)) == 2)
    eventually(lambda: state.get_actor(id).unfinished_calls == 3)  # Peers report direct calls periodically.
    row = state.get_actor(id)
    assert (row.state, row.name, row.pid, row.unfinished_calls, row.death_cause) == ("ALIVE", "polly", pid, 3, None)
    assert state.list_actors(filters=[("pid", "=", pid), ("is_detached", "=", False)]) == [row]
    assert tables.actors(id)["Address"]["NodeID"] == row.node_id
    assert state.summarize_actors()["cluster"]["summary"][row.class_name]["state_counts"]["ALIVE"] == 1
    holds = state.summarize_tasks()["cluster"]["summary"]["Parrot.hold"]
    assert (holds["type"], holds["state_counts"]) == ("ACTOR_TASK", {"RUNNING": 1, queued[1][2]: 2})
    (tmp_path / "go").touch()
    raygo.get(calls)

    raygo.kill(polly)
    eventually(lambda: state.get_actor(id).state == "DEAD")
    assert "killed" in state.get_actor(id).death_cause["actor_died_error_context"]["error_message"]
    assert list(state.get_log(actor_id=id)) == ["hatched\n", "hello\n"]
    assert id in tables.actors(actor_state_name="DEAD")
    assert state.get_actor("0" * 40) is None


def test_a_group_is_listed_with_what_runs_in_it():
    group = placement_group([{"CPU": 1}], name="cage")
    id = group.id.hex()
    polly = Parrot.options(placement_group=group, num_cpus=1).remote()
    raygo.get(polly.say.remote(""))
    row = state.get_placement_group(id)
    assert (row.state, row.name, row.bundles[0]["unit_resources"]) == ("CREATED", "cage", {"CPU": 1})
    (member,) = state.list_actors(filters=[("placement_group_id", "=", id)])
    assert (member.actor_id, member.node_id) == (polly._actor_id.hex(), row.bundles[0]["node_id"])
    assert "Parrot.__init__" in [task.name for task in state.list_tasks(filters=[("placement_group_id", "=", id)])]
    remove_placement_group(group)
    eventually(lambda: state.get_placement_group(id).state == "REMOVED")


def test_selectors_come_back_as_they_were_given():
    given = {"zone": "in(a,b)", "disk": "!hdd", "rack": "!in(1,2)", "ray.io/node-id": "!x"}
    text = ",".join(raygo._calls._strategies._terms(given))
    assert (_selectors.first(text), _selectors.fallbacks(text)) == (given, None)
    (fallback,) = _selectors.fallbacks(f"{text};zone=c")["options"]
    assert fallback["label_selector"]["label_constraints"][0]["label_values"] == ["c"]
