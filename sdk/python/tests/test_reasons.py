"""The class of an error comes from codes, and from words only if the peer sends no reason."""

import pytest

import raygo
from raygo import exceptions
from raygo._protocol import _cbor, _failures, _reasons


@pytest.mark.parametrize(
    ("code", "reason", "older_words", "cls"),
    [
        (21, _reasons.NO_PLACE, "this peer is private: no other can join it", exceptions.ActorUnschedulableError),
        (21, _reasons.AFFINITY, "its affinity is to peer x, which is gone", exceptions.ActorUnschedulableError),
        (21, _reasons.SETUP, "its worker could not be set up: no pip", exceptions.RuntimeEnvSetupError),
        (25, _reasons.KILLED, "it was killed, since placement group x was removed", exceptions.WorkerCrashedError),
    ],
)
def test_a_reason_counts_before_the_words(code, reason, older_words, cls):
    assert isinstance(_failures.error_of({1: code, 2: "other words", 14: reason}), cls)
    assert isinstance(_failures.error_of({1: code, 2: older_words}), cls)
    assert not isinstance(_failures.error_of({1: code, 2: older_words, 14: _reasons.CRASHED}), cls)


@pytest.mark.needs_one_peer("in a cluster, the actor waits for a peer to join")
def test_the_peer_sends_the_reason(session):
    cls = raygo.remote(type("Idle", (), {}))
    killed = cls.remote()
    raygo.kill(killed)
    refs = [actor.__ray_ready__.remote() for actor in (killed, cls.options(num_cpus=99).remote())]
    raygo.wait(refs, num_returns=2)
    assert [_cbor.loads(ref._entry.value[2])[14] for ref in refs] == [_reasons.KILLED, _reasons.NO_PLACE]
