"""What `init` makes of Ray's keywords and variables."""

import json
import os
import sys
import textwrap

import pytest
from peers import run

import raygo
from raygo._calls import _notices
from raygo.cluster_utils import Cluster
from raygo.job_config import JobConfig
from raygo.util import state

pytestmark = pytest.mark.usefixtures("no_session")


def test_ray_address_names_the_peer_unless_raygo_address_does(monkeypatch, capsys):
    with Cluster(initialize_head=True) as cluster:
        monkeypatch.delenv("RAYGO_ADDRESS")
        monkeypatch.setenv("RAY_ADDRESS", cluster.gcs_address)
        assert [node.is_head_node for node in state.list_nodes()] == [True]
        assert not raygo.is_initialized()
        with pytest.raises(ValueError, match=r"num_cpus is a peer's setting.*RAY_ADDRESS"):
            raygo.init(num_cpus=1)
        assert raygo.init()["node_id"] == cluster.head_node.node_id
        assert "$RAY_ADDRESS names" in capsys.readouterr().err
        raygo.shutdown()

        monkeypatch.setenv("RAY_ADDRESS", "localhost:6379")
        with pytest.raises(ConnectionError, match=r"\$RAY_ADDRESS is 'localhost:6379'.*set RAYGO_ADDRESS"):
            raygo.init()
        monkeypatch.setenv("RAYGO_ADDRESS", cluster.address)
        assert raygo.init()["node_id"] == cluster.head_node.node_id
        monkeypatch.delenv("RAYGO_ADDRESS")


def test_settings_count_or_are_warned_of(monkeypatch, caplog, tmp_path):
    _notices.warn.cache_clear()
    monkeypatch.setenv("RAY_OVERRIDE_RESOURCES", '{"CPU": 3, "a": 1}')
    monkeypatch.setenv("RAY_OVERRIDE_LABELS", '{"zone": "eu"}')
    monkeypatch.setenv("RAY_scheduler_spread_threshold", "0")
    monkeypatch.setenv("RAY_OF_THE_PROGRAM", "1")
    monkeypatch.setattr(sys, "path", sys.path.copy())
    (tmp_path / "searched.py").write_text("word = 'found'")
    job = JobConfig(code_search_path=[str(tmp_path)], runtime_env={"env_vars": {"A": "b"}}, ray_namespace="ours")
    raygo.init(
        resources={"a": 5, "b": 2},
        job_config=job,
        include_dashboard=False,
        dashboard_port=8265,
        _redis_password="secret",
        _system_config={"max_direct_call_object_size": 10, "object_timeout_milliseconds": 5},
    )
    assert raygo.cluster_resources().items() >= {"CPU": 3, "a": 1, "b": 2}.items()

    @raygo.remote(label_selector={"zone": "eu"})
    def look():
        return __import__("searched").word, os.environ["A"], raygo.get_runtime_context().namespace

    ref = look.remote()
    assert raygo.get(ref) == ("found", "b", "ours")
    assert state.get_objects(ref.hex())[0].state == "IN_MEMORY"
    assert [message.split(" has no effect")[0] for message in caplog.messages] == [
        "raygo: dashboard_port",
        "raygo: _system_config: object_timeout_milliseconds",
        "raygo: $RAY_scheduler_spread_threshold",
    ]
    raygo.shutdown()
    assert "RAY_max_direct_call_object_size" not in os.environ


@pytest.mark.parametrize(
    ("keywords", "named"),
    [
        ({"_temp_dir": "relative"}, "_temp_dir"),
        ({"_system_config": {"memory_usage_threshold": "most"}}, "memory_usage_threshold"),
        ({"address": "auto", "_system_config": {"task_retry_delay_ms": 1}}, "_system_config"),
        ({"namespace": 1}, "namespace"),
        ({"logging_config": "JSON"}, "logging_config"),
    ],
)
def test_a_bad_setting_is_named(keywords, named):
    with pytest.raises((TypeError, ValueError), match=named):
        raygo.init(**keywords)
    assert not raygo.is_initialized()


def test_no_job_begins_unasked(monkeypatch, tmp_path):
    monkeypatch.setenv("TMPDIR", str(tmp_path))  # where it finds no private peer of another test
    assert raygo.util.get_node_ip_address()
    with pytest.raises(state.RayStateApiException, match="no peer answers"):
        state.list_jobs()
    monkeypatch.setenv("RAY_ENABLE_AUTO_CONNECT", "0")
    with pytest.raises(raygo.exceptions.RaySystemError, match="call init"):
        raygo.put(1)
    assert not raygo.is_initialized()


def test_logging_config_reaches_workers_and_a_variable_hides_their_output(tmp_path):
    script = textwrap.dedent("""
        import logging, os, raygo
        log = raygo.remote(name="chatty")(lambda word: logging.getLogger("app").info(word, extra={"rows": 3}))
        for word in ("shown", "hidden"):
            with raygo.init("local", logging_config=raygo.LoggingConfig("JSON", "INFO", ["name"])):
                raygo.get(log.remote(word))
            os.environ["RAY_LOG_TO_DRIVER"] = "0"
        logging.info("done")
    """)
    lines = run(sys.executable, "-c", script, cwd=tmp_path).stderr.splitlines()
    task, driver = (json.loads(line[line.index("{") :]) for line in lines)
    assert task.items() >= {"message": "shown", "name": "app", "rows": 3, "task_name": "chatty"}.items()
    assert driver["message"] == "done"


def test_gpus_are_numbered_and_a_task_without_any_keeps_its_variable(monkeypatch, tmp_path):
    smi = tmp_path / "nvidia-smi"
    smi.write_text('#!/bin/sh\n[ "$1" = -L ] && for i in 0 1; do echo "GPU $i: A100 (UUID: GPU-0$i-aa)"; done\n')
    smi.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.delenv("CUDA_VISIBLE_DEVICES", raising=False)
    look = raygo.remote(lambda: (raygo.get_gpu_ids(), os.environ.get("CUDA_VISIBLE_DEVICES")))
    emptied = {"env_vars": {"RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO": "1"}}
    with raygo.init("local", num_gpus=2):
        refs = [look.options(num_gpus=2).remote(), look.remote(), look.options(runtime_env=emptied).remote()]
        assert raygo.get(refs) == [([0, 1], "0,1"), ([], None), ([], "")]
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "GPU-01-aa")
    with raygo.init("local", num_gpus=1):
        refs = [look.options(num_gpus=1).remote(), look.remote()]
        assert raygo.get(refs) == [(["GPU-01-aa"], "GPU-01-aa"), ([], "GPU-01-aa")]
