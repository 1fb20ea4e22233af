"""Decides, from the keywords of `init` and from variables, where a job runs and with what."""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Mapping
from typing import Any, NamedTuple

from raygo._calls import _notices
from raygo._calls._logging import LoggingConfig
from raygo._driver import _config, _peer, _remote, _started
from raygo._env import _parent, _ray_name, _runtime_env, _search

ADDRESSES = (
    "'auto', 'local', unix:///path/to/socket, ray://host, a raygo peer's host:port "
    "and a multiaddr such as /ip4/192.0.2.1/tcp/4001/p2p/12D3..."
)
_COMMAND = 4  # Script of internal/ipc
_HOST_PORT = re.compile(r"([\w.-]+|\[[\da-fA-F:.]+\]):(?!6379$)\d+")  # 6379 is the port of Ray's head node


class Place(NamedTuple):
    """Which peer a job is to run at, and how to start that if it is private."""

    # The address, "auto" or "local". None means this user's peer if one runs, and else a private one.
    address: str | None
    # The environment variable that the address came from. It is empty if there was none.
    variable: str
    # Whether the program named no peer, or "auto". The user is then told which one was chosen.
    unnamed: bool
    # Whether the program gave settings that only a private peer can have, such as num_cpus.
    own: bool
    # The command-line flags for a private peer.
    flags: list[str]
    temp_dir: str | None  # in which a private peer has its files
    # Whether the address is the socket of a job that runs already, and has started this process.
    joins: bool = False
    # Where a private peer listens if it becomes a head: see `_head`.
    host: str | None = None


class Settings(NamedTuple):
    """All that a driver needs to begin its job."""

    place: Place
    runtime_env: dict[str, Any]
    log_to_driver: bool
    namespace: str
    logging_config: LoggingConfig | None
    # Environment variables that this process and its workers have while the job lasts.
    variables: dict[str, str]
    local_mode: bool
    detached: bool
    # The ID of the detached job to go on with. It is empty for a new job.
    attach: str
    script: dict[int, Any] | None = None  # that this driver submits: Script of internal/ipc
    actor_lifetime: str = "non_detached"
    unnamed_work: bool = False  # raygo has chosen the working_dir, and not the user


def ships_environment(settings: Settings) -> bool:
    """Say whether peers are to reproduce this process's environment, since `uv run` has made it for this program."""
    if not _search.is_run_by_uv() or not _search.may_install():
        return False
    command = " ".join((settings.script or {}).get(_COMMAND, ()))
    has_another = settings.runtime_env.keys() & {"conda", "py_executable"} or re.search(r"\buv (run|sync)\b", command)
    return not has_another


def is_address(address: str) -> bool:
    """Say whether this is one of the ADDRESSES."""
    multiaddr = address.startswith("/") and "/p2p/" in address
    remote = multiaddr or _HOST_PORT.fullmatch(address) is not None
    return remote or address in ("auto", "local") or address.startswith("unix://")


def from_variables(address: str | None) -> tuple[str | None, str]:
    """Return the address that counts, and the variable that it was taken from."""
    if address not in (None, "auto"):
        return _started.socket_for(address) or address, ""
    for variable in ("RAYGO_ADDRESS", "RAY_ADDRESS"):
        if named := os.environ.get(variable):
            named = _started.socket_for(named) or named
            is_rays = not is_address(named) or (variable == "RAY_ADDRESS" and _HOST_PORT.fullmatch(named))
            if is_rays and not _remote.is_meant(named):
                raise ConnectionError(
                    f"${variable} is {named!r}, which is none of {ADDRESSES} raygo cannot join a cluster of Ray. "
                    "Unset the variable, or set RAYGO_ADDRESS, which takes precedence: 'local' runs on this machine. "
                    "A head of raygo's `ray start` admits a machine that has its $RAY_AUTH_TOKEN."
                )
            return named, variable
    return address, ""


def joining(address: str) -> Place:
    """Return the place of a process that joins the job with that socket."""
    return Place(address, "", unnamed=False, own=False, flags=[], temp_dir=None, joins=True)


def socket_of_parent(address: str | None, wants_own: bool = False) -> str | None:
    """Return the socket of the job whose task has started this process, unless the process means another cluster.

    `wants_own` says that it has settings for a private peer.
    """
    worker = _parent.worker()
    if worker is None:
        return None
    if address in (None, "auto"):
        address = os.environ.get("RAYGO_ADDRESS") or os.environ.get("RAY_ADDRESS") or address
    socket = f"unix://{os.environ[_parent.SOCKET]}"
    if address is None:
        is_meant = not wants_own
    elif address == "local":
        is_meant = False
    elif address in ("auto", socket, *worker.addresses):
        is_meant = True
    elif address.startswith("unix://"):  # The driver's gcs_address is hidden, or on another machine.
        is_meant = not _is_socket(address.removeprefix("unix://"))
    else:  # HOST:PORT is the head, unless the process has the means to enter another cluster.
        is_meant = _started.split(address) is not None and not any(map(os.environ.get, _started.CREDENTIALS))
    return socket if is_meant else None


def _is_socket(path: str) -> bool:
    return os.path.exists(path) and stat.S_ISSOCK(os.stat(path).st_mode)


def place(
    address: str | None, offer: Mapping[str, Any], config: Mapping[str, Any], temp_dir: str | None, stays: bool
) -> Place:
    """Choose the peer of a job.

    `offer` has the resources and labels for a private peer, and `config` its other flags. `stays` asks for a peer that
    outlives this program.
    """
    if stays:
        if address == "local":
            raise ValueError("a detached job needs a peer that outlives this program: start raygo-peer")
        address = address or "auto"
    if temp_dir is not None and not os.path.isabs(temp_dir):
        raise ValueError(f"_temp_dir must be an absolute path, got {temp_dir!r}")
    given = {name: value for name, value in offer.items() if value is not None and value != {}}
    parents = None if stays else socket_of_parent(address, wants_own=bool(given))
    if parents:
        if given:
            _notices.no_effect(" ".join(_peer.flags(**given)), "this process joins the job of the task that started it")
        return joining(parents)
    chosen, variable = from_variables(address)
    if chosen == "auto" or chosen is None and not given:
        started = _started.socket_for(chosen) if _ray_name.VARIABLE in os.environ else None
        if started not in (None, _peer.default_address()):  # another peer had the default socket
            address = chosen = started
    if given and chosen not in (None, "local"):
        name = next(iter(given))
        if address is not None or variable == "RAY_ADDRESS":
            cluster = "an existing cluster" if address else "the cluster of $RAY_ADDRESS"
            raise ValueError(f"{name} is a peer's setting, and this program joins {cluster}: leave it out")
        if "labels" in given:  # tasks that select by them would wait for ever
            raise ValueError("the peer that $RAYGO_ADDRESS names has labels of its own: leave out labels")
        _notices.no_effect(" ".join(_peer.flags(**given)), "$RAYGO_ADDRESS names the peer")
    flags = _peer.flags(**_config.overridden({**config, **given}))
    temp_dir = temp_dir or os.environ.get("RAY_TMPDIR") or None
    return Place(chosen, variable, address in (None, "auto"), bool(given), flags, temp_dir)


def runtime_env(given: Mapping[str, Any] | None, skip_hook: bool) -> dict[str, Any]:
    """Check the job's runtime_env, after the function that $RAY_RUNTIME_ENV_HOOK names has had its say."""
    if (hook := os.environ.get("RAY_RUNTIME_ENV_HOOK")) and not skip_hook:
        import pkgutil  # programs start faster without it

        given = pkgutil.resolve_name(hook)(given)
    return _runtime_env.checked(given)


def logging_config(given: LoggingConfig | Mapping[str, Any] | None) -> LoggingConfig | None:
    """Return what was given, or else what $RAY_LOGGING_CONFIG_ENCODING asks for."""
    if given is None:
        encoding = os.environ.get("RAY_LOGGING_CONFIG_ENCODING")
        return LoggingConfig(encoding) if encoding else None
    if isinstance(given, Mapping):
        return LoggingConfig.from_dict(given)
    if not isinstance(given, LoggingConfig):
        raise TypeError(f"logging_config must be a LoggingConfig, got {given!r}")
    return given
