"""What a program is told of peers that are silent, drain or are laptops."""

import pytest
from peers import Cluster


@pytest.mark.long
def test_a_silent_peer_is_alive_until_it_is_given_up(tmp_path):
    with Cluster() as cluster:
        first, frozen = (cluster.add("--grace-period=20s") for _ in range(2))
        script = f"""
            import signal
            from raygo.util.state import list_nodes
            raygo.init()
            os.kill({frozen.process.pid}, signal.SIGSTOP)
            while not any(node.state_message in ("UNREACHABLE", "DEAD") for node in list_nodes()):
                time.sleep(0.1)
            assert [node.state for node in list_nodes()] == ["ALIVE", "ALIVE"]
            assert raygo.cluster_resources()["CPU"] == 2 and raygo.available_resources()["CPU"] == 1
            while all(node["Alive"] for node in raygo.nodes()):
                time.sleep(0.1)
        """
        first.drive(tmp_path, script)


@pytest.mark.long_after_first
@pytest.mark.parametrize(("signals", "preempted"), [("TERM", True), ("TERM KILL", True), ("KILL", False)])
def test_an_actor_that_ends_with_a_draining_peer_was_preempted(tmp_path, signals, preempted):
    timeout = 1 if signals == "TERM" else 600
    with Cluster() as cluster:
        first = cluster.add(cpus=0)
        other = cluster.add(f"--drain-timeout={timeout}s")
        script = f"""
            import signal
            from raygo._gcs import Cluster
            @raygo.remote(num_cpus=1, _holds_drain=True)
            class Sleeper:
                def sleep(self, seconds):
                    time.sleep(seconds)
            actor = Sleeper.remote()
            raygo.get(actor.sleep.remote(0))
            call = actor.sleep.remote(600)
            for name in {signals.split()}:
                os.kill({other.process.pid}, getattr(signal, "SIG" + name))
                if name == "TERM" and {timeout} > 1:
                    while not (deadlines := list(Cluster().get_draining_nodes().values())):
                        time.sleep(0.1)
                    assert 500 < deadlines[0] / 1000 - time.time() <= 600, deadlines
            try:
                raygo.get(call)
            except raygo.exceptions.ActorDiedError as error:
                print(error.preempted)
        """
        assert first.drive(tmp_path, script).stdout.strip() == str(preempted)


def test_a_laptop_is_not_the_head(tmp_path):
    script = """
        def head():
            return [node["NodeID"] for node in raygo.nodes() if "node:__internal_head__" in node["Resources"]]
        print(*head(), *raygo.get(raygo.remote(head).remote()), *head())
    """
    with Cluster() as cluster:
        server = cluster.add()
        laptop = cluster.add("--transient", cpus=0)
        assert laptop.drive(tmp_path, script).stdout.split() == [server.ready["id"]] * 3
