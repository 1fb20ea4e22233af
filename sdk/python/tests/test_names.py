"""Names of Ray that programs and libraries use beside the main ones."""

import pickle
import sys

import pytest
from peers import run, write

import raygo


@pytest.mark.needs_one_peer("it compares a task's node with the driver's")
def test_the_context_has_the_ids_in_rays_older_forms(session):
    @raygo.remote
    def look():
        context = raygo.get_runtime_context()
        with pytest.deprecated_call():
            return context.worker.mode, context.get(), context.get_session_name()

    ref, context = look.remote(), raygo.get_runtime_context()
    mode, ids, name = raygo.get(ref)
    assert (mode, context.worker.mode) == (raygo.WORKER_MODE, raygo.SCRIPT_MODE)
    assert (ids["task_id"], ids["job_id"], name) == (ref.task_id(), ref.job_id(), context.get_session_name())
    assert ids["node_id"] == raygo.NodeID.from_hex(context.get_node_id())
    assert raygo._private.state.available_resources_per_node().keys() == {ids["node_id"].hex()}


@pytest.mark.parametrize("cls", [raygo.JobID, raygo.TaskID, raygo.NodeID, raygo.WorkerID])
def test_an_id_survives_each_form(cls):
    id = cls.from_random()
    assert cls.from_hex(id.hex()) == cls.from_binary(id.binary()) == pickle.loads(pickle.dumps(id)) == id
    assert cls.nil().is_nil() and not id.is_nil()
    with pytest.raises(ValueError, match="bytes, got"):
        cls(b"short")


@pytest.mark.parametrize(
    "call",
    [
        "client('ray://localhost')",
        "java_function('a', 'b')",
        "data.from_pandas_refs([])",
        "util.state.list_logs()",
    ],
)
def test_what_is_absent_says_why(call):
    with pytest.raises(NotImplementedError, match=r"\w+\(\): \w+"):
        eval(f"raygo.{call}")


@pytest.mark.parametrize(
    "call",
    [
        "internal.free([raygo.put(1)])",
        "remote(_labels={'a': 'b'})(abs)",
    ],
)
def test_what_does_nothing_says_so_once(session, caplog, call):
    raygo._calls._notices.warn.cache_clear()
    for _ in range(2):
        eval(f"raygo.{call}")
    assert caplog.text.count("has no effect") == 1


def test_what_libraries_import_and_check_is_there(tmp_path):
    program = """
        import ray
        from ray._private.services import get_node_ip_address
        from ray.cloudpickle import dumps, pickle
        from ray.dag.input_node import InputNode
        from ray.data import from_pandas_refs
        from ray.experimental.state.api import list_actors
        from ray.util.annotations import DeveloperAPI, PublicAPI
        from ray.util.serialization import register_serializer
        from ray.util.placement_group import placement_group
        assert ray.util.placement_group is placement_group
        assert ray._raylet.ObjectRef is ray.ObjectID
        assert ray.ray_constants.REDIS_DEFAULT_PASSWORD == ""
        assert not ray._private.worker.global_worker.connected
        assert not ray.util.client.ray.is_connected()
        assert PublicAPI(stability="beta")(DeveloperAPI(lambda: 1))() == 1
        assert pickle.loads(dumps(lambda: 2))() == 2
        ray.logger.debug("")

        from importlib import metadata
        assert [int(part) for part in ray.__version__.split(".")[:3]] >= [2, 61, 0]
        assert metadata.version("ray") == ray.__version__
        assert "ray" in [each.metadata["Name"] for each in metadata.distributions()]
        assert metadata.entry_points(group="console_scripts") and not list(metadata.distributions(path=[]))
    """
    run(sys.executable, "-m", "raygo", write(tmp_path, {"program.py": program}) / "program.py")


def test_a_placeholder_ref_travels_but_has_no_value(session):
    nil, other = raygo.ObjectRef.nil(), raygo.ObjectRef.from_random()
    assert raygo.get(raygo.remote(lambda refs: refs).remote([nil, other])) == [nil, other]
    assert nil.is_nil() and not other.is_nil()
    for use in (raygo.get, raygo.cancel, raygo.remote(abs).remote, lambda ref: raygo.wait([ref])):
        with pytest.raises(ValueError, match=r"names no object|session that has ended"):
            use(other)


def test_dask_annotations_and_callbacks_reach_the_tasks(session, tmp_path):
    import dask

    from raygo.util.dask import RayDaskCallback, ray_dask_get

    cpus = dask.delayed(lambda: raygo.get_runtime_context().get_assigned_resources()["CPU"])
    with dask.annotate(ray_remote_args={"num_cpus": 0.5}):
        half = cpus(dask_key_name="half")
    graph, finished = [half, cpus(dask_key_name="whole"), cpus(dask_key_name="cached")], []
    with (
        RayDaskCallback(
            ray_presubmit=lambda task, key, deps: 7 if key == "cached" else None, ray_finish=finished.append
        ),
        RayDaskCallback(ray_posttask=lambda key, result, state: (tmp_path / str(key)).write_text(str(result))),
    ):
        assert dask.compute(*graph, scheduler=ray_dask_get, optimize_graph=False) == (0.5, 1, 7)
    assert len(finished) == 1
    assert (tmp_path / "half").read_text() == "0.5"


def test_what_the_stacks_for_language_models_ask_needs_no_library(tmp_path):
    program = """
        import subprocess, sys
        import ray
        from ray.util.accelerators import NVIDIA_H100, accelerators

        ray.init(num_cpus=1, runtime_env={"env_vars": {"STAGE": "test"}})
        context = ray.get_runtime_context()
        in_task = ray.get(ray.remote(lambda: ray.get_runtime_context().runtime_env).remote())
        assert context.runtime_env.to_dict()["env_vars"] == in_task.env_vars() == {"STAGE": "test"}
        group = ray.util.placement_group([{"CPU": 1}])
        ray.get(group.ready())
        places = ray._private.state.state.placement_group_table(group.id)["bundles_to_node_id"]
        assert places == {0: context.get_node_id()}
        assert ray._private.worker.global_worker.gcs_client.address == context.gcs_address
        assert accelerators.NVIDIA_H100 == NVIDIA_H100
        assert subprocess.check_output([sys.executable, "-c", "import ray; print(ray)"]).startswith(b"<module 'ray'")
    """
    run(sys.executable, "-m", "raygo", write(tmp_path, {"program.py": program}) / "program.py")


def test_the_type_of_an_actor_class_has_its_name_everywhere(session):
    @raygo.remote
    class Clerk:
        pass

    elsewhere = raygo.get(raygo.remote(lambda: type(Clerk).__name__).remote())
    assert type(Clerk).__name__ == type(Clerk.options(num_cpus=0)).__name__ == elsewhere == "ActorClass(Clerk)"
    assert isinstance(Clerk, raygo.actor.ActorClass)


def test_an_actor_has_the_methods_of_its_built_in_base(session):
    @raygo.remote
    class Stock(dict):
        pass

    stock = Stock.remote(apples=1)
    stock.update.remote(pears=2)
    assert raygo.get([stock.get.remote("apples"), stock.__getitem__.remote("pears")]) == [1, 2]


def test_a_framework_may_set_the_name_of_a_remote_function(session):
    double = raygo.remote(lambda x: 2 * x)
    double._function_name = "stage 1"
    assert raygo.get([double.remote(1), double.options(name="stage").remote(2)]) == [2, 4]
