"""The keys and values that the directory keeps for a user."""

import pytest
from peers import Cluster

import raygo
from raygo.experimental import internal_kv as kv


def test_keys_are_put_found_and_deleted(session):
    odd = b"k\xff\x00"
    assert kv._internal_kv_initialized()
    assert kv._internal_kv_get("k1") is None
    assert kv._internal_kv_put("k1", "first") is False
    assert kv._internal_kv_put(b"k1", b"second") is True
    assert kv._internal_kv_put("k1", "third", overwrite=False) is True
    assert raygo.get(raygo.remote(lambda: kv._internal_kv_get("k1")).remote()) == b"second"
    kv._internal_kv_put(odd, b"")
    kv._internal_kv_put("k1", "apart", namespace="other")
    assert kv._internal_kv_get(odd) == b""
    assert kv._internal_kv_list("k") == [b"k1", odd]
    assert kv._internal_kv_del("k") == 0
    assert kv._internal_kv_del("k", del_by_prefix=True) == 2
    assert not kv._internal_kv_exists("k1")
    assert kv.internal_kv_get_gcs_client().internal_kv_multi_get(["k1", "k2"], b"other") == {b"k1": b"apart"}


def test_what_does_not_fit_is_refused(session):
    with pytest.raises(ValueError, match="the limit is 4 MiB"):
        kv._internal_kv_put("large", bytes(5 << 20))
    with pytest.raises(raygo.exceptions.RayError, match="may have 2048 bytes"):
        kv._internal_kv_get("k" * 3000)
    with pytest.raises(TypeError, match="must be str or bytes"):
        kv._internal_kv_put("number", 1)


def test_a_value_outlives_its_job_and_its_peer():
    start = "from raygo.experimental import internal_kv as kv; raygo.init(); "
    with Cluster() as cluster:
        first, second = cluster.add(), cluster.add()
        second.drive(cluster.shared, start + "kv._internal_kv_put('k', bytes(4 << 20))")
        check = start + "assert kv._internal_kv_get('k') == bytes(4 << 20)"
        first.drive(cluster.shared, check)
        second.process.kill()
        first.drive(cluster.shared, check)
