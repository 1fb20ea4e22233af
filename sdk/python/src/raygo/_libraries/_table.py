"""Every private name of Ray that its libraries need, and what stands behind it here.

A row sets a name in one of raygo's modules when the first library is loaded, or in one of the wheel's when that is.
Each gives the true answer for a cluster of peers, or raises NotImplementedError with the reason.

A row for a module of the wheel must find its *target*, the name that it replaces, or the library is refused.
"""

from __future__ import annotations

import importlib
from types import SimpleNamespace
from typing import Any

from raygo._calls import _cluster, _job, _strategies
from raygo._calls._notices import refusing
from raygo._gcs import Cluster
from raygo._libraries import (
    _blocks,
    _lifetimes,
    _network,
    _peers,
    _places,
    _process,
    _replica_port,
    _series,
    _serve,
    _serve_files,
    _serve_state,
    _sinks,
    _streams,
    _tokens,
    _train,
    _tune,
)
from raygo._libraries._rows import Around, Computed, Needed, Since, Until
from raygo._objects import _bars
from raygo._private.state import GlobalState
from raygo._protocol import _wire
from raygo.runtime_context import RuntimeContext
from raygo.util import annotations as stability


def _refused(why: str, *names: str) -> dict[str, Any]:
    return {name: refusing(name, why) for name in names}


def _refused_classes(why: str, *names: str) -> dict[str, Any]:
    return {name: type(name, (), {"__init__": refusing(name, why)}) for name in names}


_LOCAL_MODE = 2  # earlier releases compare the mode of a process with it
_NO_JAVA = "raygo runs no Java."
_NO_PROCESSES = "it is about Ray's own processes, which raygo does not run."

# These have constants and plain helpers. What raygo's module lacks is taken from the wheel's.
COMPLETED_BY_THE_WHEEL = ("ray._private.ray_constants", "ray.util.annotations", "ray.util.debug")

# The code of these modules never runs. They have only what the table gives them.
EMPTIED = ("ray._common.usage.usage_lib", "ray._private.serialization", "ray.util.client.common")

# Modules of earlier releases, with the names that they have in this table.
MOVED = {"ray._private.usage.usage_lib": "ray._common.usage.usage_lib"}  # until 2.48

# Other defaults for the libraries' own settings.
VARIABLES = {
    "RAY_DATA_EAGER_FREE": "0",  # as from 2.47; an object goes with its last ref
    "RAY_DATA_ENABLE_LINEAGE_RECONSTRUCTION_RESOURCE_ACCOUNTING": "0",  # it is refused
    "RAY_SERVE_PROXY_MIN_DRAINING_PERIOD_S": "10",  # Serve's 30 would outlast a peer's --drain-timeout
    "RAY_SERVE_PROXY_READY_CHECK_TIMEOUT_S": "30",  # on a busy machine, its imports outlast three of Serve's 5
    "RAY_SERVE_PROXY_HEALTH_CHECK_TIMEOUT_S": "30",  # as for replicas: three of Serve's 10 fit into a grace period
}

NAMES: dict[str, dict[str, Any]] = {
    # Added to raygo's modules.
    "ray": {
        "LOCAL_MODE": _LOCAL_MODE,
        "_config": _network.GRPC_SETTINGS,
        "get_actor": Around(_places.find_actor),
        "ObjectRef._on_ready": _streams.on_ready,
        "ObjectRef._ready": _streams.ready,
        "ObjectRefGenerator._consume_next_ref_n": _streams.consume,
        "ObjectRefGenerator._get_next_ref_n": _streams.peek,
        "ObjectRefGenerator._stream_exhausted": lambda generator: generator.is_finished(),
        **_refused(_NO_JAVA, "JobID.from_int"),
    },
    "ray._private.internal_api": {
        "get_memory_info_reply": _peers.spilling,
        "get_state_from_address": lambda address=None: GlobalState(address),
        **_refused(
            "peers keep no labels of tasks. Leave enable_lineage_reconstruction_resource_accounting off.",
            "get_local_ongoing_lineage_reconstruction_tasks",
        ),
    },
    "ray._private.services": {
        **_refused(_NO_JAVA, "get_ray_jars_dir"),
        **_refused_classes(_NO_PROCESSES, "ProcessInfo"),
    },
    "ray._private.worker": {
        "LOCAL_MODE": _LOCAL_MODE,
        "_global_node": Computed(_process.node),
        "_mode": lambda: RuntimeContext.worker.mode,
        "_post_init_hooks": _job.after_init,
    },
    "ray._raylet": {
        "AuthenticationMode": _tokens.AuthenticationMode,
        "AuthenticationTokenLoader": _tokens.Loader,
        "GRPC_STATUS_CODE_RESOURCE_EXHAUSTED": 8,
        "GRPC_STATUS_CODE_UNAVAILABLE": 14,
        "GRPC_STATUS_CODE_UNKNOWN": 2,
        "GcsClient": Cluster,
        "IMPLICIT_RESOURCE_PREFIX": _cluster.IMPLICIT,
        "RAY_INTERNAL_NAMESPACE_PREFIX": "_ray_internal_",
        "RAY_NODE_TPU_POD_TYPE_KEY": "ray.io/tpu-pod-type",
        "RAY_NODE_TPU_SLICE_NAME_KEY": "ray.io/tpu-slice-name",
        "RAY_NODE_TPU_TOPOLOGY_KEY": "ray.io/tpu-topology",
        "RAY_NODE_TPU_WORKER_ID_KEY": "ray.io/tpu-worker-id",
        "RESOURCE_UNIT_SCALING": _wire.UNIT,
        "StreamingGeneratorStats": _streams.ItemStats,
        "async_task_id": SimpleNamespace(set=_process.leave_call),
        "build_address": _network.build_address,
        "get_all_interfaces_ip": _network.any_address,
        "get_authentication_mode": _tokens.mode,
        "get_localhost_ip": _network.loopback_address,
        "is_ipv6": _network.is_ipv6,
        "is_k8s_token_auth_enabled": lambda: False,
        "is_localhost": _network.is_localhost,
        "merge_instantaneous_total_cython": _series.total,
        "node_ip_address_from_perspective": _network.own_address,
        "node_labels_match_selector": _places.matches,
        "parse_address": _network.parse_address,
        "time_weighted_average_cython": _series.average,
        "MessagePackSerializer": SimpleNamespace(**_refused(_NO_JAVA, "dumps", "loads")),
        "validate_authentication_token": _tokens.is_valid,
        **_refused_classes("peers do not collect Ray's events.", "EventRecorder", "RayEvent"),
        **_refused_classes(_NO_PROCESSES, "Config", "GcsClientOptions", "GlobalStateAccessor", "InnerGcsClient"),
    },
    "ray.actor": {
        "ActorClass.remote": Around(_places.start_actor),
        "ActorHandle._get_local_state": _lifetimes.actor_state,
    },
    "ray.cloudpickle": {"dumps": _process.dumps},
    "ray.experimental.internal_kv": {
        "_initialize_internal_kv": lambda gcs_client: None,  # every process has a client
        **_refused("a job's files are uploaded with the job.", "_pin_runtime_env_uri"),
    },
    "ray.experimental.tqdm_ray": {"RAY_TQDM_MAGIC": _bars.BAR},
    "ray.remote_function": {"RemoteFunction._define": Around(_places.define_task)},
    "ray.runtime_context": {
        "Process.core_worker": _process.CoreWorker(),
        "Process.get_err_file_path": lambda process: "",  # output goes to the peer, and not into a file
        "Process.get_serialization_context": staticmethod(_process.Serialization),
        "Process.should_capture_child_tasks_in_placement_group": (
            RuntimeContext.should_capture_child_tasks_in_placement_group
        ),
    },
    "ray.util": {"PublicAPI": stability.PublicAPI},
    "ray.util.client": {"__path__": []},
    "ray.util.placement_group": {"_valid_resource_shape": _places.fits_a_bundle},
    **dict.fromkeys(
        ("ray.util.pdb", "ray.util.rpdb"),
        {
            "_is_ray_debugger_post_mortem_enabled": lambda: False,
            **_refused("use breakpoint(), or raygo replay.", "_post_mortem"),
        },
    ),
    "ray.util.scheduling_strategies": {"LabelMatchExpressionsT": _strategies.Conditions},
    "ray.util.serialization": {"StandaloneSerializationContext": _process.Serialization},
    "ray.util.state.common": {"RAY_MAX_LIMIT_FROM_API_SERVER": 10_000},
    # Replaced in the wheel's modules, so that nothing leaves the machine and no port opens unasked.
    "ray._common.usage.usage_lib": {
        "TagKey": Computed(lambda: importlib.import_module("ray.core.generated.usage_pb2").TagKey),
        "get_hardware_usages_to_report": lambda gcs_client=None: [],
        "record_extra_usage_tag": lambda key, value, gcs_client=None: None,
        "record_library_usage": lambda library_usage: None,
        "usage_stats_enabled": lambda: False,
    },
    "ray._private.accelerators.tpu": _refused(
        "raygo asks no cloud for its metadata. Set TPU_ACCELERATOR_TYPE, TPU_NAME and TPU_WORKER_ID.",
        "_get_tpu_metadata",
    ),
    "ray.serve._private.replica": {
        "add_ASGIServiceServicer_to_server": Since(54, Around(_replica_port.guard)),
        "create_grpc_server_with_interceptors": Since(58, _replica_port.server_without_token),
    },
    "ray.serve._private.request_router.replica_wrapper": {
        "RunningReplica._get_replica_wrapper": Since(54, Around(_replica_port.send_password)),
    },
    "ray._private.grpc_utils": {  # a router would send the token to replicas in the clear
        "authentication_utils": Since(58, SimpleNamespace(is_token_auth_enabled=lambda: False)),
    },
    # Replaced, because peers differ from Ray's nodes.
    "ray.data._internal.execution.operators.actor_pool_map_operator": {
        # Peers keep no labels of tasks, so an actor that is back to make its results again is not counted.
        "ActorPoolMapOperator._num_lineage_reconstructed_actors": Since(60, lambda operator, *args, **kwargs: 0),
    },
    "ray.data._internal.execution.operators.map_operator": {
        # The method was renamed in between. A release gets the row whose target it has.
        "MapOperator._get_dynamic_ray_remote_args": Since(61, Around(_blocks.task_options)),
        "MapOperator._get_runtime_ray_remote_args": Until(49, Around(_blocks.task_options)),
    },
    "ray.data._internal.datasource.parquet_datasink": {"ParquetDatasink.write": Around(_sinks.write)},
    "ray.data.datasource.file_datasink": {
        "_FileDatasink.on_write_complete": Around(_sinks.end),
        "_FileDatasink.on_write_start": Around(_sinks.begin),
        "_FileDatasink.write": Around(_sinks.write),
        "_resolve_paths_and_filesystem": Around(_sinks.resolve_to_write),
    },
    "ray.data.datasource.partitioning": {"Partitioning._normalize_base_dir": Around(_sinks.name_partition_root)},
    "ray.data.datasource.path_util": {"_resolve_paths_and_filesystem": Around(_sinks.resolve_to_read)},
    "ray.serve._private.application_state": {"ApplicationStateManager.update": Around(_serve_files.release_unused)},
    "ray.serve._private.cluster_node_info_cache": {
        "ClusterNodeInfoCache.update": Around(_serve.leave_a_draining_peer),
        "ClusterNodeInfoCache.get_active_node_ids": Needed(),
        "ClusterNodeInfoCache.get_alive_nodes": Needed(),
        "DefaultClusterNodeInfoCache.get_draining_nodes": Until(59, _serve.draining_peers),
        "binary_to_hex": Since(55, lambda peer: peer.hex()),
    },
    "ray.serve._private.client": {"get_deploy_args": Around(_serve_files.deploy_args)},
    "ray.serve._private.http_util": {"set_socket_reuse_port": Around(_serve.answer_at_once)},
    "ray.serve._private.logging_utils": {"configure_default_serve_logger": Around(_serve.name_own_process)},
    "ray.serve._private.proxy_request_response": {
        "ASGIProxyRequest.serialized_replica_arg": Around(_serve.name_incarnation),
    },
    "ray.serve._private.proxy_state": {
        "ProxyStateManager._generate_actor_name": Needed(),
        "ProxyStateManager._start_proxies_if_needed": Around(_serve.adopt_proxies),
    },
    "ray.serve._private.utils": {"get_head_node_id": Around(_serve.controllers_peer)},
    "ray.train.v2._internal.execution.worker_group.worker_group": {"placement_group": Around(_train.name_group)},
    "ray.train.v2.api.data_parallel_trainer": {
        "DataParallelTrainer._initialize_and_run_controller": Around(_train.outlast_controller),
    },
    "ray.tune.experiment.trial": {"_noop_logger_creator": Until(54, Around(_process.enter_trial_dir))},
    "ray.util.client.common": _refused_classes("raygo has no Ray Client.", "ClientObjectRef"),
    "ray._private.serialization": {
        "SerializationContext": Until(49, _process.Serialization),
        "pickle_dumps": Until(49, _process.dumps_or_explain),
    },
    # Replaced, because the directory has bounds.
    "ray.serve._private.storage.kv_store": {
        "RayInternalKVStore.delete": Around(_serve_state.delete),
        "RayInternalKVStore.get": Around(_serve_state.get),
        "RayInternalKVStore.get_storage_key": Needed(),
        "RayInternalKVStore.put": Around(_serve_state.put),
    },
    "ray.tune.registry": {
        "_Registry.prefix": property(_tune.prefix),
        "_global_registry": Needed(),
        "_internal_kv_put": Around(_tune.store),
    },
    # Called, read or recognised by raygo.
    "ray._private.log": {"_setup_log_record_factory": Needed()},
    "ray.serve._private.api": {"serve_start": Needed()},
    "ray.serve._private.constants": {
        "RAY_SERVE_PROXY_USE_GRPC": Since(54, Needed()),
        "RAY_SERVE_USE_GRPC_BY_DEFAULT": Since(54, Needed()),
        "SERVE_CONTROLLER_NAME": Needed(),
        "SERVE_NAMESPACE": Needed(),
    },
    "ray.serve._private.controller": {"ServeController": Needed()},
    "ray.serve._private.deployment_state": {"DeploymentStateManager.get_deployment_infos": Needed()},
    "ray.serve._private.proxy": {"ProxyActor": Needed()},
    "ray.serve.context": {"_set_global_client": Needed()},
    _train.WORKERS: {"RayTrainWorker": Needed()},
}
