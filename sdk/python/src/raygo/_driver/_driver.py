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
from collections.abc import Mapping
from typing import Any, NamedTuple

from raygo._driver import _peer
from raygo._env import _alias, _program, _runtime_env
from raygo._objects import _logs, _session
from raygo._objects._futures import FutureSession
from raygo._objects._session import Session
from raygo._protocol import _cbor, _failures, _wire
from raygo.exceptions import NodeDiedError, RayError, RaySystemError

_PARENT_ADDRESS = "RAYGO_PARENT_ADDRESS"  # lets a child process find our private peer with "auto"
_FAREWELL = 5.0  # seconds that the peer gets to send the last lines of tasks
_CONFIRM = 10.0  # seconds that a detached job's log gets to take the last calls
_UNUSED_FOR = 7 * 24 * 3600 * 10**9  # nanoseconds after which a detached job ends that nobody uses
_IGNORED = {
    "include_dashboard", "dashboard_host", "dashboard_port", "logging_format", "logging_config",
    "_system_config", "_temp_dir", "_redis_password", "_node_ip_address", "_plasma_directory",
}  # fmt: skip


class _Settings(NamedTuple):
    address: str | None
    flags: list[str]  # of a private peer
    runtime_env: dict[str, Any]
    log_to_driver: bool
    namespace: str
    local_mode: bool
    detached: bool
    attach: str


class Driver(FutureSession):
    """The session of the program that a job belongs to."""

    def __init__(self, settings: _Settings) -> None:
        self.settings = settings
        self.terminated = False
        self._earlier_error = getattr(sys, "last_value", None)
        _runtime_env.begin_job(settings.runtime_env)
        sock, self.private = _connect(settings)
        try:
            alone = self.private is not None and settings.address in (None, "local")
            with _program.described(settings.runtime_env, local=alone or bool(settings.attach)) as program:
                # Packing may have taken longer than the peer waits for a Hello.
                with sock as first:
                    sock = _peer.dial("unix://" + first.getpeername())
                super().__init__(sock, _hello(settings, program))
        except BaseException:
            sock.close()
            if self.private:
                self.private.stop()
            raise
        if self.detached:  # if the peer dies, the next session goes on with the same job
            self.settings = settings._replace(attach=self.job)
        self.namespace, self.local_mode = settings.namespace, settings.local_mode
        if self.private:
            os.environ[_PARENT_ADDRESS] = self.address
        self._shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
        if self._shell:
            self._shell.events.register("pre_run_cell", self._on_cell)
        self.start()

    def _on_cell(self, *_: object) -> None:
        self.epoch = object()  # the globals that functions use may have changed

    def close(self, exiting: bool = False) -> None:
        """End the job, and the peer if it is private."""
        try:
            if not exiting:
                self.arena.detach()
            if self.detached and not self.error:
                self._confirm()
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
            self.arena.close()
            if self._shell:
                self._shell.events.unregister("pre_run_cell", self._on_cell)
            if self.private:
                if os.environ.get(_PARENT_ADDRESS) == self.address:
                    del os.environ[_PARENT_ADDRESS]
                self.private.stop()

    def _confirm(self) -> None:
        """Wait until the detached job's log has all calls. Any answer of the job's owner proves that."""
        try:
            safe = self.catch_up(_CONFIRM)
        except RayError as error:
            safe = not isinstance(error, NodeDiedError)  # otherwise the job has ended
        if not safe:
            print(f"raygo: the last calls of job {self.job} may be lost: see raygo list tasks", file=sys.stderr)

    def _goodbye(self, exiting: bool) -> dict[int, str]:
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
        if signal.getsignal(signal.SIGTERM) is _on_sigterm:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)


def _connect(settings: _Settings) -> tuple[socket.socket, _peer.PrivatePeer | None]:
    address, flags = settings.address, settings.flags
    if address == "auto":
        sock = _peer.dial_own(os.environ.get(_PARENT_ADDRESS, "")) or _peer.dial_own(_peer.default_address())
        if sock is None:
            raise ConnectionError(f"no peer answers at {_peer.default_address()}: start one, or give no address")
        return sock, None
    if address is None or address == "local":
        if address is None and not flags and (sock := _peer.dial_own(_peer.default_address())):
            return sock, None
    elif address.startswith("unix://"):
        return _peer.dial(address), None
    elif address.startswith("/") and "/p2p/" in address:
        flags = ["--bridge", address]
    else:
        raise ConnectionError(
            f"address {address!r} is none of 'auto', 'local', unix:///path/to/socket "
            "and a multiaddr such as /ip4/192.0.2.1/tcp/4001/p2p/12D3..."
        )
    peer = _peer.PrivatePeer(flags)
    return _peer.dial(peer.address), peer


_places_said: set[str] = set()


def _say_place(driver: Driver) -> None:
    """Print, once, which peer was chosen for a program that named none. The words follow sdk/dial.go."""
    default, named = _peer.default_address(), os.environ.get("RAYGO_ADDRESS")
    if named:
        place = os.environ.get("RAYGO_PLACE") or "at the peer that $RAYGO_ADDRESS names"
    elif not driver.private:
        place = f"at the peer of this machine, {driver.address}"
    elif driver.settings.flags:
        place = "on a private peer; $RAYGO_ADDRESS would name another"
    else:
        place = f"on a private peer, since none serves at {default}"
    if place == "told" or place in _places_said or os.environ.get("RAYGO_HINTS") == "off":
        return
    _places_said.add(place)
    address = named or driver.address
    see = "raygo dashboard" if address == default else f"raygo dashboard --address {address}"
    with contextlib.suppress(Exception):  # a closed stream must not end the session
        sys.stderr.write(f"(raygo) this program runs {place}; see it: {see}\n")


def _hello(settings: _Settings, program: dict[int, Any]) -> dict[int, Any]:
    def valid(text: str) -> str:
        return text.encode(errors="replace").decode()

    private = ["RAYGO_*", *os.environ.get("RAYGO_PRIVATE_ENV", "").replace(",", " ").split()]
    hidden = {name for pattern in private for name in fnmatch.filter(os.environ, pattern)}
    hidden -= {"RAYGO_HINTS", _alias.VARIABLE}
    name, machine = valid(os.path.basename(sys.argv[0] if sys.argv else "")) or "python", os.uname().machine
    return {  # Hello of sdk/ipc
        1: "driver",
        2: os.getpid(),
        3: name,
        4: sys.platform,
        5: {"x86_64": "amd64", "aarch64": "arm64"}.get(machine, machine),
        6: name,
        8: settings.log_to_driver,
        9: settings.detached,
        10: settings.attach,
        12: [valid(arg) for arg in sys.argv],
        13: os.getcwd(),
        14: [valid(f"{key}={value}") for key, value in os.environ.items() if key not in hidden],
        16: _UNUSED_FOR,
        17: program,
    }


class RayContext(dict[str, Any]):
    """What `init` returns: "address", "node_id" and "session_dir". With `with`, it calls `shutdown`."""

    def __init__(self, session: Session) -> None:
        folder = os.path.dirname(session.address.removeprefix("unix://"))
        super().__init__(address=session.address, node_id=session.peer, session_dir=folder)
        self.address_info = dict(self)
        self.dashboard_url = None  # the page needs a key: `raygo dashboard` opens it

    def disconnect(self) -> None:
        """Call `shutdown`."""
        shutdown()

    def __enter__(self) -> RayContext:
        return self

    def __exit__(self, *_: object) -> None:
        shutdown()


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
    log_to_driver: bool = True,
    ignore_reinit_error: bool = False,
    configure_logging: bool = True,
    logging_level: int | str = logging.INFO,
    namespace: str | None = None,
    local_mode: bool = False,
    detached: bool = False,
    attach: str = "",
    _memory: float | None = None,
    **ignored: Any,
) -> RayContext:
    """Begin a job. The first call, `put` or `get` does this by itself, with the defaults.

    >>> raygo.init(ignore_reinit_error=True)["address"].startswith("unix://")
    True

    If the peer dies, what was under way fails with NodeDiedError. The next call begins a new job.

    Args:
        address: unix:///path of a peer's socket, or the multiaddr of a peer on another machine.
            "auto" is this user's peer. "local" is a private peer, which ends with this program.
            The default is $RAYGO_ADDRESS, else this user's peer if one runs, else a private one.
            With the default or "auto", a line on stderr says which it is, unless RAYGO_HINTS=off.
        num_cpus, num_gpus, resources, labels: What a private peer offers; by default what the
            machine has. Giving one of these or of the next two asks for a private peer, unless
            $RAYGO_ADDRESS is set.
        object_store_memory: Bytes of its object store; 30 % of the machine's memory by default.
        object_spilling_directory: Where it keeps objects that the store has no room for.
        runtime_env: Variables, files and packages of all tasks: see `raygo.runtime_env`.
        log_to_driver: Show here what tasks print.
        ignore_reinit_error: Do nothing if there is a job already.
        configure_logging, logging_level: Set the level of the logger "raygo".
        namespace: Has no effect but on the driver's runtime context.
        local_mode: Run each call at once in this process, for debugging.
        detached: Let the job go on when this program ends; see `keep`. It needs a peer that stays.
        attach: The ID of a detached job to go on with.
        ignored: Ray's settings for its dashboard and its internals. They have no effect.

    Raises:
        ConnectionError: No peer answers, or a private one does not start.
        RuntimeError: There is a job already, or a keyword is unknown.
        ValueError: Resources or labels were given together with the address of a peer.
    """
    if unknown := ignored.keys() - _IGNORED:
        raise RuntimeError(f"Unknown keyword argument(s) of init(): {', '.join(sorted(unknown))}")
    offer = {"num_cpus": num_cpus, "num_gpus": num_gpus, "resources": resources, "labels": labels}
    flags = _peer.flags(
        **offer, object_store_memory=object_store_memory, spill_dir=object_spilling_directory, memory=_memory
    )
    if detached or attach:
        if address == "local":
            raise ValueError("a detached job needs a peer that outlives this program: start raygo-peer")
        address = address or "auto"
    if flags and address not in (None, "local"):
        name = flags[0][2:].partition("=")[0].replace("-", "_")
        raise ValueError(f"When connecting to an existing cluster, {name} must not be provided: it is a peer's setting")
    if unnamed := address in (None, "auto"):
        address = os.environ.get("RAYGO_ADDRESS") or address
    if labels and address not in (None, "local"):  # tasks that select by them would wait for ever
        raise ValueError("When $RAYGO_ADDRESS names a peer, labels must not be provided: they are that peer's setting")
    logger = logging.getLogger("raygo")
    if configure_logging:
        logger.setLevel(logging_level.upper() if isinstance(logging_level, str) else logging_level)
    with _lock:
        session = _session.active()
        if session and (session.is_worker or not session.error):
            if ignore_reinit_error:
                return RayContext(session)
            raise RuntimeError("Maybe you called init() twice? Call shutdown() first, or pass ignore_reinit_error=True")
        shutdown()
        if flags and address not in (None, "local"):
            logger.warning("raygo: $RAYGO_ADDRESS names the peer, so %s has no effect", " ".join(flags))
        env = _runtime_env.checked(runtime_env)
        settings = _Settings(address, flags, env, bool(log_to_driver), namespace or "", local_mode, detached, attach)
        session = Driver(settings)
        _session.activate(session)
        if unnamed:
            _say_place(session)
    if threading.current_thread() is threading.main_thread() and signal.getsignal(signal.SIGTERM) == signal.SIG_DFL:
        signal.signal(signal.SIGTERM, _on_sigterm)
    return RayContext(session)


def ensure() -> Session:
    """Return a session that works: the active one, a first one, or a new one after the peer died."""
    with _lock:
        session = _session.active()
        if session is None:
            init()
        elif isinstance(session, Driver) and isinstance(session.error, NodeDiedError):
            _session.activate(Driver(session.settings))
            session.close()
        session = _session.active()
        assert session
        session.check()
        return session


def shutdown(_exiting_interpreter: bool = False) -> None:
    """End the job: its tasks are stopped and its objects freed. The end of the program does this too.

    Arrays that `get` returned stay valid. Without a job, and in a task, this does nothing.
    """
    with _lock:
        session = _session.active()
        if isinstance(session, Driver):
            _session.activate(None)
            session.close(_exiting_interpreter)


def _on_sigterm(number: int, _frame: object) -> None:
    if isinstance(session := _session.active(), Driver):
        session.terminated = True
    sys.exit(number)


atexit.register(shutdown, True)
