"""Begins and ends the job of a program."""

from __future__ import annotations

import atexit
import contextlib
import fnmatch
import logging
import os
import signal
import socket
import sys
import threading
from collections.abc import Iterator, Mapping
from typing import Any

from raygo import _platform
from raygo._calls import _actor_options, _cluster, _forks, _job, _notices
from raygo._calls._logging import LoggingConfig
from raygo._driver import _config, _ending, _head, _leave, _peer, _remote, _settings, _terminal
from raygo._driver._job_config import JobConfig
from raygo._driver._settings import Place, Settings
from raygo._env import _imports, _parent, _program, _ray_name, _runtime_env, _wheel
from raygo._objects import _logs, _reach, _repeatable, _session
from raygo._objects._futures import FutureSession
from raygo._objects._session import Session
from raygo._protocol import _cbor, _failures, _hello, _wire
from raygo.exceptions import NodeDiedError, NotKnownYetError, ObjectLostError, RayError, RaySystemError

_PARENT_ADDRESS = "RAYGO_PARENT_ADDRESS"  # lets a child process find our private peer with "auto"
_FAREWELL = 5.0  # seconds that the peer gets to send the last lines of tasks
UNUSED_FOR = 7 * 24 * 3600 * 10**9  # nanoseconds after which a detached job ends that nobody uses


class Driver(FutureSession):
    """The session of the program that a job belongs to."""

    choose_place = staticmethod(_settings.place)
    ends_on_sigterm = True

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.is_attached = bool(settings.attach)
        # Whether this process has got SIGTERM.
        self.terminated = False
        # The uncaught exception from before this job began, if any. It does not count as the job's failure.
        self._earlier_error = getattr(sys, "last_value", None)
        _runtime_env.begin_job(settings.runtime_env)
        sock, self.private = connect(settings.place, stays=bool(settings.detached or settings.attach))
        # The values that the job's variables had before, or None for an unset one. They are restored at its end.
        self._outer = {name: os.environ.get(name) for name in settings.variables}
        try:
            os.environ.update(settings.variables)
            with self._introduction() as introduction:
                # Packing may have taken longer than the peer waits for a Hello.
                with sock as first:
                    sock = _peer.dial("unix://" + first.getpeername())
                super().__init__(sock, introduction)
        except BaseException:
            sock.close()
            self._restore_variables()
            if self.private:
                self.private.stop()
            raise
        if self.detached:  # if the peer dies, the next session goes on with the same job
            self.settings = settings._replace(attach=self.job)
        self.namespace, self.local_mode = settings.namespace or self.namespace, settings.local_mode
        self.actor_lifetime = settings.actor_lifetime
        self.is_of_task = settings.place.joins and _parent.worker() is not None
        if self.is_of_task:
            self.namespace = self.namespace or _job.namespace_of_worker()
        if self.private:
            os.environ[_PARENT_ADDRESS] = self.address
            self.head_address = self.private.head_address
        self._shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
        if self._shell:
            self._shell.events.register("pre_run_cell", self._on_cell)
        self.handlers[_wire.LOG] = _terminal.Terminal(self.address, self.job).show
        self.start()
        if settings.place.joins:
            try:
                self._add_files(self)
            except BaseException:
                self.hang_up()
                self.close()
                raise

    @contextlib.contextmanager
    def _introduction(self) -> Iterator[dict[int, Any]]:
        """Make the Hello, which must be answered within the block."""
        settings = self.settings
        if settings.place.joins:
            yield self._hello_to_join()
            return
        alone = self.private is not None and not self.private.head_address
        alone = alone and settings.place.address in (None, "local")
        by_uv = not alone and _settings.ships_environment(settings)
        local = alone or bool(settings.attach)
        with _program.described(settings.runtime_env, local, by_uv, settings.unnamed_work) as program:
            yield hello(settings, program)

    def _hello_to_join(self) -> dict[int, Any]:
        """Make the Hello of a process that joins a job. What it adds to that job goes with its calls."""
        from raygo._env import _script_env  # other programs start faster without it

        message = hello(self.settings, {})
        variables = dict(variable.split("=", 1) for variable in message.pop(_hello.ENV))
        self._add_files = _script_env.join(self.settings.runtime_env, variables)
        return message

    def attach_again(self) -> Driver:
        """Make the session that follows this one, whose peer is lost."""
        successor = type(self)(self.settings)
        try:
            if self.detached:
                _reach.carry_over(self, successor)
        except BaseException:
            successor.hang_up()
            successor.close()
            raise
        return successor

    def _restore_variables(self) -> None:
        for name, value in self._outer.items():
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value

    def _on_cell(self, *_: object) -> None:
        self.epoch = object()  # the globals that functions use may have changed

    def close(self, exiting: bool = False) -> None:
        """End the job, and the peer if it is private. Raises if a detached job is not safe without them."""
        unsafe, self.closing = None, not self.error
        try:
            if not exiting:
                self.arena.detach()
            _job.leave(self)
            if self.detached and not self.error:
                _leave.confirm(self)
                unsafe = _leave.await_safety(self, hurried=self._goodbye(exiting)[1] == "STOPPED")
            elif self.made_detached_actor and not self.error and self._goodbye(exiting)[1] != "STOPPED":
                unsafe = _leave.await_safety(self, hurried=False)
            if not self.error:
                _leave.note_files(self)
            if not self.error:
                self.send(_wire.frame(_wire.GOODBYE, _cbor.dumps(self._goodbye(exiting))))
                with contextlib.suppress(RayError, OSError):
                    self.until(lambda: not self.unsent, _FAREWELL)
                    self.ending = RaySystemError("the session was ended by shutdown()")
                    self._sock.shutdown(socket.SHUT_WR)
                    self.until(lambda: self.error, _FAREWELL)
        finally:
            self.hang_up()
            _logs.repeats.flush()
            _logs.show_summary()
            self.report_unread()
            self.arena.close()
            self._restore_variables()
            if self._shell:
                self._shell.events.unregister("pre_run_cell", self._on_cell)
            if self.private:
                if os.environ.get(_PARENT_ADDRESS) == self.address:
                    del os.environ[_PARENT_ADDRESS]
                self.private.stop()
        if unsafe:
            raise unsafe

    def _goodbye(self, exiting: bool) -> dict[int, str]:
        """Return the body of the Goodbye frame: the job's final state, and the reason if it did not finish."""
        error = getattr(sys, "last_value", None)  # the exception that nobody caught
        if not exiting or error is self._earlier_error or hasattr(sys, "ps1"):
            error = None
        if self.terminated or isinstance(error, KeyboardInterrupt):
            return {1: "STOPPED", 2: "its driver was interrupted"}
        return {1: "FINISHED"} if error is None else {1: "FAILED", 2: _failures.text(repr(error), 240)}

    def disown(self) -> None:
        """In the child of a fork: leave the job and the peer to the parent."""
        global _lock
        super().disown()
        _lock = threading.RLock()
        if self.private:
            self.private.disown()
            self.private.process.poll()  # finds that it is not our child


def _find_peer(stays: bool) -> socket.socket:
    """Connect to the peer that the address "auto" stands for."""
    sock = _peer.dial_own(os.environ.get(_PARENT_ADDRESS, "")) or _peer.dial_own(_peer.default_address())
    if sock is None:
        advice = "start raygo-peer, or name an address"
        if stays:
            advice = f"a detached job needs a peer that outlives this program, so {advice}"
        raise ConnectionError(f"no peer answers at {_peer.default_address()}: {advice}")
    return sock


def _bridge_to_joined_cluster(place: Place, nobody: ConnectionError) -> tuple[socket.socket, _peer.PrivatePeer]:
    """Connect to the cluster that this machine has joined, since no peer of its own answers."""
    try:
        peer = _peer.PrivatePeer(["--bridge", "auto"], place.temp_dir)
    except OSError as error:
        raise ConnectionError(f"no cluster can be reached ({error}),\nand {nobody}") from None
    return _peer.dial(peer.address), peer


def connect(place: Place, stays: bool = False) -> tuple[socket.socket, _peer.PrivatePeer | None]:
    """Connect to a peer. Also return the peer if it had to be started. `stays` says that the job is detached."""
    address, flags = place.address, place.flags
    if address == "auto":
        try:
            return _find_peer(stays), None
        except ConnectionError as nobody:
            return _bridge_to_joined_cluster(place, nobody)
    if address is None or address == "local":
        if address is None and not place.own:
            sock = _peer.dial_own(_peer.default_address())
            if sock:
                return sock, None
        token = _head.secret()
        if token:
            head = _head.Head(flags, place.temp_dir, token, place.host)
            return _peer.dial(head.address), head
    elif address.startswith("unix://"):
        return _peer.dial(address), None
    elif _remote.is_meant(address):
        entrance, bridge = _remote.enter(address, place.temp_dir)
        return _peer.dial(entrance), bridge
    elif _settings.is_address(address):
        flags = ["--bridge", address]
    else:
        raise ConnectionError(f"address {address!r} is none of {_settings.ADDRESSES}")
    peer = _peer.PrivatePeer(flags, place.temp_dir)
    return _peer.dial(peer.address), peer


_places_announced: set[str] = set()


def _say_place(driver: Driver) -> None:
    """Print, once, which peer was chosen for a program that named none, unless commands find it by themselves.

    The words follow sdk/dial.go.
    """
    default, chosen = _peer.default_address(), driver.settings.place
    named = chosen.address if chosen.address not in ("auto", "local") else None
    if named:
        place = os.environ.get("RAYGO_PLACE") or f"at the peer that ${chosen.variable} names"
    elif driver.private and chosen.temp_dir not in (None, os.environ.get("RAY_TMPDIR")):
        place = f"on a private peer in {chosen.temp_dir}"
    else:
        return
    if place == "told" or place in _places_announced or os.environ.get("RAYGO_HINTS") == "off":
        return
    _places_announced.add(place)
    address = named or driver.address
    see = "raygo dashboard" if address == default else f"raygo dashboard --address {address}"
    with contextlib.suppress(Exception):  # a closed stream must not end the session
        sys.stderr.write(f"(raygo) this program runs {place}; see it: {see}\n")


def hello(settings: Settings, program: dict[int, Any]) -> dict[int, Any]:
    """Make the first message to the peer."""

    def valid(text: str) -> str:
        return text.encode(errors="replace").decode()

    private = ["RAYGO_*", *os.environ.get("RAYGO_PRIVATE_ENV", "").replace(",", " ").split()]
    hidden = {name for pattern in private for name in fnmatch.filter(os.environ, pattern)}
    hidden -= {"RAYGO_HINTS", "RAYGO_TEMPLATES", _ray_name.VARIABLE, _repeatable.HOME}
    variables = {name: value for name, value in os.environ.items() if name not in hidden}
    logging_config = settings.logging_config.to_dict() if settings.logging_config else None
    variables |= _job.encode(settings.namespace, logging_config, settings.actor_lifetime)
    if settings.detached:
        variables[_imports.OUTLIVES] = "1"
    name = valid(os.path.basename(sys.argv[0] if sys.argv else "")) or "python"
    return {
        _hello.ROLE: "driver",
        _hello.PID: os.getpid(),
        _hello.PROGRAM: name,
        _hello.OS: sys.platform,
        _hello.ARCH: _platform.go_arch(),
        _hello.JOB_NAME: name,
        _hello.LOG_TO_DRIVER: settings.log_to_driver,
        _hello.DETACHED: settings.detached,
        _hello.ATTACH: settings.attach,
        _hello.ARGS: sys.argv,
        _hello.DIR: os.getcwd(),
        _hello.ENV: [f"{key}={value}" for key, value in variables.items()],
        _hello.EXPIRE: UNUSED_FOR,
        _hello.PYTHON: program,
        _hello.WAITS: True,
        _hello.SCRIPT: settings.script,
        _hello.PRIVATE: private[1:],
    }


class RayContext(dict[str, Any]):
    """What `init` returns: "address", "node_id", "node_ip_address" and "session_dir".

    With `with`, it calls `shutdown`.
    """

    python_version = "{}.{}.{}".format(*sys.version_info)
    ray_version = _wheel.version()
    ray_commit = ""

    def __init__(self, session: Session) -> None:
        folder = os.path.dirname(session.address.removeprefix("unix://"))
        address = session.head_address or session.address
        super().__init__(address=address, node_id=session.peer, session_dir=folder)
        self.update(gcs_address=address, redis_address=None, webui_url=None)
        self.update(node_ip_address=_cluster.host_of(_cluster.own_row()))
        self.address_info = dict(self)
        self.dashboard_url = None  # the page needs a key: `raygo dashboard` opens it

    def disconnect(self) -> None:
        """Call `shutdown`."""
        shutdown()

    def __enter__(self) -> RayContext:
        return self

    def __exit__(self, *_: object) -> None:
        shutdown()


# The class of this process's sessions. In a submitted program `_in_script` replaces it.
kind: type[Driver] = Driver
_lock = threading.RLock()  # guards which session is active


def init(
    address: str | None = None,
    *,
    num_cpus: float | None = None,
    num_gpus: float | None = None,
    resources: Mapping[str, float] | None = None,
    labels: Mapping[str, str] | None = None,
    object_store_memory: float | None = None,
    object_spilling_directory: str | None = None,
    runtime_env: Mapping[str, Any] | None = None,
    job_config: JobConfig | None = None,
    log_to_driver: bool | None = None,
    ignore_reinit_error: bool = False,
    configure_logging: bool = True,
    logging_level: int | str = logging.INFO,
    logging_format: str | None = None,
    logging_config: LoggingConfig | None = None,
    namespace: str | None = None,
    local_mode: bool = False,
    detached: bool = False,
    attach: str = "",
    _memory: float | None = None,
    _temp_dir: str | None = None,
    _system_config: Mapping[str, Any] | None = None,
    _skip_env_hook: bool = False,
    **ignored: Any,
) -> RayContext:
    """Connect to a peer and start a job. The first call, `put` or `get` does this automatically, with defaults.

    Args:
        address: unix:///path of a peer's socket, or the multiaddr or host:port of a peer on another machine.
            ray://HOST is the cluster of that host, if this machine has joined it or has its $RAY_AUTH_TOKEN.
            "auto" is this user's peer, else the cluster that this machine has joined.
            "local" is a private peer, which ends with this program.
            The default is $RAYGO_ADDRESS, else $RAY_ADDRESS, else this user's peer if one runs, else a
            private one.
            With the default or "auto", a line on stderr names the peer, unless RAYGO_HINTS=off.
        num_cpus, num_gpus, resources, labels: What a private peer offers; by default what the
            machine has. Giving one of these or of the next two asks for a private peer, unless
            $RAYGO_ADDRESS is set.
        object_store_memory: Size of a private peer's store in bytes; 30 % of the machine's memory by default.
        object_spilling_directory: Where a private peer spills objects that do not fit in memory.
        runtime_env: Variables, files and packages of all tasks: see `raygo.runtime_env`.
        job_config: Some of these settings as one object: see `raygo.job_config`.
        log_to_driver: Print the output of tasks in the driver. The default is True, unless RAY_LOG_TO_DRIVER=0.
        ignore_reinit_error: Do nothing if there is a job already.
        configure_logging, logging_level, logging_format: Set up the logger "raygo".
        logging_config: Sets up the root logger here and in workers: see `LoggingConfig`.
        namespace: The namespace of the job's named actors. Without one, no other job finds them.
        local_mode: Run each call at once in this process, for debugging.
        detached: Keep the job running after this program exits; see `keep`. Not for a private peer.
        attach: The ID of a detached job to attach to.
        _temp_dir: Where a private peer has its files; by default $RAY_TMPDIR, else $TMPDIR.
        _system_config: Ray's internal settings. docs/reference/ray-compatibility.md lists the supported keys.
        ignored: Ray's settings for its dashboard and its internals. A warning says that they have no effect.

    Raises:
        ConnectionError: No peer answers, or a private one does not start.
        RuntimeError: There is a job already, or a keyword is unknown.
        ValueError: Resources or labels were given together with the address of a peer.
    """
    if configure_logging:
        _configure_logger(logging_level, logging_format)
    host = ignored.pop("_node_ip_address", None) if _head.secret() else None
    if unknown := _config.without_rays_own(ignored):
        raise RuntimeError(f"init() has no keyword {', '.join(sorted(unknown))}")
    if _system_config and address not in (None, "local"):
        raise ValueError("_system_config sets up a private peer: leave it out, or leave out the address")
    job = job_config or JobConfig()
    namespace = namespace or job.ray_namespace or ""
    if namespace:
        _actor_options.check_name("namespace", namespace)
    if log_to_driver is None:
        log_to_driver = _config.is_on(os.environ.get("RAY_LOG_TO_DRIVER", True))
    config, variables = _config.translate(_system_config)
    offer: dict[str, Any] = {"num_cpus": num_cpus, "num_gpus": num_gpus, "resources": resources, "labels": labels}
    offer |= {"object_store_memory": object_store_memory, "spill_dir": object_spilling_directory, "memory": _memory}
    with _lock:
        session = _session.active()
        if session and (session.is_worker or not session.error):
            if ignore_reinit_error:
                return RayContext(session)
            raise RuntimeError("init() ran twice in one job: call shutdown() first, or pass ignore_reinit_error=True")
        place = kind.choose_place(address, offer, config, _temp_dir, stays=bool(detached or attach))
        settings = Settings(
            place=place._replace(own=place.own or bool(_system_config and config), host=host),
            runtime_env=_settings.runtime_env(runtime_env or job.runtime_env, _skip_env_hook),
            log_to_driver=bool(log_to_driver),
            namespace=namespace,
            logging_config=_settings.logging_config(logging_config or job.py_logging_config),
            variables=variables,
            local_mode=local_mode,
            detached=detached,
            attach=attach,
            actor_lifetime=job.default_actor_lifetime,
        )
        session = _begin(settings, job)
    in_main = threading.current_thread() is threading.main_thread()
    if in_main and kind.ends_on_sigterm and signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
        _forks.reset_signals_by(_default_sigterm)
        signal.signal(signal.SIGTERM, _on_sigterm)
    for hook in _job.after_init:
        hook()
    return RayContext(session)


def begin_submitted(runtime_env: Mapping[str, Any], script: dict[int, Any], unnamed_work: bool) -> Driver:
    """Begin a detached job that will end with its script."""
    settings = Settings(
        place=_settings.place(None, {}, {}, None, stays=True),
        runtime_env=_settings.runtime_env(runtime_env, skip_hook=False),
        log_to_driver=False,
        namespace="",
        logging_config=_settings.logging_config(None),
        variables={},
        local_mode=False,
        detached=True,
        attach="",
        script=script,
        unnamed_work=unnamed_work,
    )
    with _lock:
        return _begin(settings, JobConfig())


def _configure_logger(level: int | str, layout: str | None) -> None:
    logger = logging.getLogger("raygo")
    logger.setLevel(level.upper() if isinstance(level, str) else level)
    if layout:
        handler = logging.StreamHandler()
        handler.setFormatter(logging.Formatter(layout))
        logger.handlers, logger.propagate = [handler], False


def _begin(settings: Settings, job: JobConfig) -> Driver:
    shutdown()
    if settings.logging_config:
        settings.logging_config._apply()
    if job.metadata:
        _notices.no_effect("the metadata of JobConfig", "peers keep no notes on a job")
    sys.path += [folder for folder in map(os.path.abspath, job.code_search_path) if folder not in sys.path]
    driver = _reach.patiently(lambda: kind(settings))
    _session.activate(driver)
    if settings.place.unnamed:
        _say_place(driver)
    _config.warn_of_variables(private=driver.private is not None and settings.place.address in (None, "local"))
    return driver


def ensure() -> Session:
    """Return a session that works: the active one, a first one, or a new one after the peer died."""
    with _lock:
        session = _session.active()
        if session is None:
            _session.check_may_begin()
            _ending.check_may_begin()
            init()
        elif isinstance(session, Driver) and isinstance(session.error, NodeDiedError):
            # A bridge cannot start while its machine is offline.
            offline = (ConnectionError,) if isinstance(session.error, NotKnownYetError) else ()
            successor = _reach.patiently(session.attach_again, offline)
            successor._outer, session._outer = session._outer, {}
            _session.activate(successor)
            session.close()
        session = _session.active()
        assert session
        session.check()
        return session


def shutdown(_exiting_interpreter: bool = False) -> None:
    """End the job: its tasks are stopped and its objects freed. The end of the program does this too.

    Arrays that `get` returned stay valid. Without a job, and in a task, this does nothing.

    A detached job keeps running. This first waits until two peers have its program and large values on disk.
    If they cannot, it raises ObjectLostError, or at the end of the program makes the exit status 1.
    """
    with _lock:
        session = _session.active()
        if isinstance(session, Driver):
            _session.activate(None)
            if session.journal and session.journal.records and isinstance(session.error, NodeDiedError):
                _leave.warn_of_last_calls(session)
            session.close(_exiting_interpreter)


def _on_sigterm(number: int, _frame: object) -> None:
    if isinstance(session := _session.active(), Driver):
        session.terminated = True
    sys.exit(number)


def _default_sigterm() -> None:
    if signal.getsignal(signal.SIGTERM) is _on_sigterm:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)


def _at_exit() -> None:
    _ending.begin()
    try:
        shutdown(True)
    except ObjectLostError as error:
        print(f"raygo: {error}", file=sys.stderr)
        for stream in (sys.stdout, sys.stderr):
            with contextlib.suppress(OSError, ValueError):
                stream.flush()
        os._exit(1)  # a handler has no other way to change the exit status


atexit.register(_at_exit)
