"""The socket to the peer, and the one thread that reads it.

Python raises KeyboardInterrupt in the main thread at almost any point, and runs finalizers in any
thread at almost any point. Neither may tear a frame. So frames are read by a thread that gets no
signals, and are queued for writing by one atomic append that needs no lock.
"""

from __future__ import annotations

import _thread
import contextlib
import select
import signal
import socket
import struct
from collections.abc import Callable
from time import monotonic
from typing import Any

from raygo import _platform
from raygo._platform import _native
from raygo._protocol import _cbor, _failures, _hello, _wire
from raygo._protocol._locks import RLock
from raygo.exceptions import NodeDiedError, RayError, RaySystemError

_BUNDLE = 5  # a field of ipc.Python
_HANDSHAKE = 120.0  # seconds; the peer reads the program's bundle meanwhile
_TICK = 0.001  # seconds that a frame may wait for others to go with it
_BURST = 8 << 10  # bytes that are worth a write of their own
_CHUNK = 120 << 10  # bytes of one read or write; malloc would map a larger buffer anew each time

FORKED = (
    "this process was forked, and its parent's refs and tasks stay with the parent: "
    "get the values before the fork, or use raygo.Pool or raygo.Executor instead of forking"
)

Condition = Callable[[], object]

_OLDER_PEER = (  # as ipc.OtherVersion in Go
    f"this program is of raygo 0.8.0 or later (protocol {_wire.VERSION}), and its peer of raygo 0.7.0 or earlier "
    "(protocol 1): stop all peers, install the program's release, and start them with their data directories"
)


def handshake(sock: socket.socket, hello: dict[int, Any]) -> tuple[dict[int, Any], list[int]]:
    """Say Hello. Return the Welcome and its descriptors, of which the job's arena is the first."""
    fds: list[int] = []

    def read(size: int) -> bytes:
        data = b""
        while len(data) < size:
            more, new, _, _ = socket.recv_fds(sock, size - len(data), 4)
            if not more:
                raise ConnectionError("the peer hung up before it answered")
            data += more
            fds.extend(new)
        return data

    sock.settimeout(_HANDSHAKE)
    versions = struct.pack("<HH", _wire.VERSION, _wire.VERSION)
    hello = {**hello, _hello.MAPS_REFS: True, _hello.OVERFLOW: True, _hello.PARTS: True}
    frame = _wire.frame(_wire.HELLO, b"raygo" + versions + _cbor.dumps(hello))
    _platform.widen(sock)
    if _BUNDLE in (hello.get(_hello.PYTHON) or {}):
        _platform.send_with_file(sock, frame, hello[_hello.PYTHON][_BUNDLE])
    else:
        sock.sendall(frame)
    size, kind = _wire.HEADER.unpack(read(_wire.HEADER.size))
    if kind not in (_wire.WELCOME, _wire.REFUSED) or size > _wire.MAX_FRAME:
        raise ConnectionError("what answers at this address is not a raygo peer")
    body = read(size - 1)
    if kind == _wire.REFUSED:
        why = _failures.decode(body)
        if "this peer 1 to 1:" in str(why):  # The text of such a peer names no release.
            raise ConnectionError(_OLDER_PEER)
        raise why if isinstance(why, ConnectionError) else ConnectionError(f"the peer refused this program: {why}")
    return _cbor.loads(body), fds


class Connection:
    """Sends frames, gives those that arrive to `handlers`, and lets threads wait for their effects."""

    def __init__(self, sock: socket.socket) -> None:
        # The lock guards _watches and all that handlers change. Handlers and conditions run under it.
        self.lock = RLock()
        self.handlers: dict[int, Callable[[bytes], None]] = {_wire.REFUSED: self._on_refused}
        # Why the connection has ended. It is None while the connection is open.
        self.error: RayError | None = None
        # If it is set before the connection ends, it becomes `error` instead of what the reader observed.
        self.ending: RayError | None = None
        self.forked = False  # this is the copy in a child process
        # The bytes of frames that are queued for the socket. Any thread may append whole frames without a lock.
        self.unsent = bytearray()
        # The pending actions of `when`, each with its condition.
        self._watches: dict[Callable[[], object], Condition] = {}
        self._sock = sock
        # The received beginning of a frame that is not complete yet.
        self._unread = bytearray()
        self._writing = RLock()  # guards _written and the front of unsent
        # At most one number: the bytes at the front of `unsent` that were written but not removed yet.
        self._written: list[int] = []
        # The time of the latest `send_soon`, by monotonic().
        self._last_send = 0.0
        # Whether the reader will tick, that is call `tidy` and `flush`, without being woken.
        self._ticking = False
        # A byte that is sent to `_wake_sender` wakes the reader, which polls `_wake_receiver`.
        self._wake_sender, self._wake_receiver = _native.socketpair()
        for end in (sock, self._wake_sender, self._wake_receiver):
            end.setblocking(False)
        self._poller = _platform.Poller()
        self._readable = _native.poll()
        self._poller.register(sock, select.POLLIN)
        self._poller.register(self._wake_receiver, select.POLLIN)
        self._readable.register(sock, select.POLLIN)
        # The thread ID of the reader, or 0 before `start`.
        self._reader = 0
        # The ID of the thread that reads in the reader's place during `read_here`, or 0. The lock guards it.
        self._inline_reader = 0

    def start(self) -> None:
        """Start the reader. It ends with the connection, and tasks do not see it in `threading`."""
        self._reader = _native.start_new_thread(self._run, ())

    def send(self, frames: bytes) -> None:
        """Send frames now."""
        self.unsent += frames
        self.flush()

    def send_soon(self, frames: bytes) -> None:
        """Send frames now if they come after a pause. Gather them if they are part of a burst."""
        self.unsent += frames
        now = monotonic()
        if now - self._last_send > _TICK or len(self.unsent) > _BURST:
            self.flush()
        elif not self._ticking:
            self.tick_soon()
        self._last_send = now

    def send_later(self, frames: bytes) -> None:
        """Send frames with the next ones, or at the next tick. A finalizer may call this."""
        self.unsent += frames
        self.tick_soon()

    def tick_soon(self) -> None:
        """Have the reader call `tidy` and `flush` in a moment. A finalizer may call this."""
        if not self._ticking:
            try:
                self._ticking = True
                self._wake_sender.send(b"\0")
            except OSError:
                pass  # the connection is over

    def flush(self) -> None:
        """Write what the socket takes without waiting. The reader writes the rest."""
        with self._writing:
            try:
                self._write()
            except BlockingIOError:
                self.tick_soon()
            except OSError:
                self.unsent.clear()  # the reader finds out why

    def _write(self) -> None:
        unsent, written = self.unsent, self._written
        while unsent:
            # With `n = send()`, a KeyboardInterrupt could come before n is stored, and the
            # bytes would go twice. Here C code stores the count.
            if not written:
                written.extend(map(self._sock.send, (unsent[:_CHUNK],)))
            del unsent[: written[0]], written[0]

    def when(self, condition: Condition, action: Callable[[], object]) -> None:
        """Call `action` once, when the condition holds or the connection is over. It must not block."""
        with self.lock:
            if self.error or condition():
                action()
            else:
                self._watches[action] = condition

    def forget(self, action: Callable[[], object]) -> None:
        """Undo `when`."""
        with self.lock:
            self._watches.pop(action, None)

    def until(self, condition: Condition, timeout: float | None = None) -> bool:
        """Wait for a condition. Return False after `timeout` seconds; raise if the connection ends."""
        gate = _native.allocate_lock()
        gate.acquire()
        if self._inline_reader and self._inline_reader == _native.get_ident():  # in a signal handler or a finalizer
            self._end_inline_read()
        try:
            self.when(condition, gate.release)
            if self.unsent:
                self.flush()
            met = gate.acquire(True, -1 if timeout is None else min(max(timeout, 0), _thread.TIMEOUT_MAX))
        finally:
            self.forget(gate.release)
        if self.error and not condition():
            self.check()
        return met

    def may_wait(self) -> bool:
        """Say whether this thread can wait for the peer. A finalizer cannot if it has interrupted the reader's work."""
        locks: Any = (self.lock, self._writing)
        return _native.get_ident() != self._reader and not any(lock._is_owned() for lock in locks)

    def check(self) -> None:
        """Raise if the connection is over."""
        if self.error:
            raise type(self.error)(*self.error.args)

    def hang_up(self) -> None:
        """End the connection, and wait until the reader has seen that."""
        with contextlib.suppress(OSError):
            self._sock.shutdown(socket.SHUT_RDWR)
        self.until(lambda: self.error)

    def disown(self) -> None:
        """In the child of a fork: leave the connection to the parent."""
        self.lock, self._writing = RLock(), RLock()
        self.forked = True
        self._close(RaySystemError(FORKED))

    def tidy(self) -> None:
        """Queue the frames that finalizers could not queue themselves. The reader calls this at each tick."""

    def _on_refused(self, payload: bytes) -> None:
        raise _failures.decode(payload)

    def _run(self) -> None:
        signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGINT, signal.SIGTERM, signal.SIGALRM))
        why: RayError
        try:
            self._serve()
        except RayError as error:
            why = error.with_traceback(None)
        except OSError as error:
            why = NodeDiedError(f"the peer of this program is gone: {error}")
        except BaseException as error:
            why = RaySystemError(f"a message of the peer could not be handled: {error!r}")
        with self.lock:
            self._close(self.ending or why)
            self._notify()

    def _close(self, why: RayError) -> None:
        self.error = why
        self._ticking = True
        with self._writing:
            for end in (self._sock, self._wake_sender, self._wake_receiver, self._poller):
                end.close()

    def _serve(self) -> None:
        wake_fd, due = self._wake_receiver.fileno(), 0.0
        while True:
            for fd, events in self._poller.poll(_TICK if self._ticking else None, 2):
                if fd == wake_fd:
                    self._wake_receiver.recv(64)
                    due = monotonic() + _TICK
                elif events == select.POLLOUT:
                    self._poller.modify(self._sock, select.POLLIN)
                    due = 0.0
                else:
                    with self.lock:
                        if not self._inline_reader:
                            self._read()
            if self._ticking and (now := monotonic()) >= due:
                self._ticking = now - self._last_send < _TICK  # while calls keep coming, none has to wake it
                due = now + _TICK
                self.tidy()
                self.flush()
                if len(self.unsent) > _CHUNK:
                    self._poller.modify(self._sock, select.POLLIN | select.POLLOUT)
            self._notify()

    def read_here(self, condition: Condition, timeout: float) -> None:
        """Unless the condition holds, wait for frames and handle them in this thread.

        That saves waking the reader, which would then wake this thread. Only a thread that gets no
        KeyboardInterrupt may do it.
        """
        try:
            with self.lock:
                if condition():
                    return
                self._inline_reader = _native.get_ident()
            self._poller.modify(self._sock, 0)
            self._readable.poll(timeout * 1000)
            with self.lock:
                self._inline_reader = 0
                self._read()
            self._poller.modify(self._sock, select.POLLIN)
        except (OSError, ValueError, RayError):
            self._end_inline_read()  # only epoll would report the end of a socket that nobody waits for
            self.hang_up()
        self._notify()

    def _end_inline_read(self) -> None:
        """Give the socket back to the reader, since the thread in `read_here` is about to wait for something else."""
        self._inline_reader = 0
        with contextlib.suppress(OSError, ValueError):  # the connection is over
            self._poller.modify(self._sock, select.POLLIN)

    def _read(self) -> None:
        """Handle the frames that have arrived. The lock is held."""
        try:
            data = self._sock.recv(_CHUNK)
        except BlockingIOError:
            return
        if not data:
            raise ConnectionError("it closed the connection")
        unread, header, handlers = self._unread, _wire.HEADER.unpack_from, self.handlers
        if unread:
            unread += data
            if len(unread) < 5 or len(unread) < 4 + header(unread)[0] <= 4 + _wire.MAX_FRAME:
                return
            data = bytes(unread)
        at, end = 0, len(data)
        while at + 5 <= end:
            size, kind = header(data, at)
            if not 0 < size <= _wire.MAX_FRAME:
                raise ValueError(f"a frame of {size} bytes")
            stop = at + 4 + size
            if stop > end:
                break
            if kind in handlers:
                handlers[kind](data[at + 5 : stop])
            at = stop
        unread[:] = data[at:]

    def _notify(self) -> None:
        """Run the actions of `when` whose conditions hold, or all of them if the connection has ended."""
        with self.lock:
            for action, condition in self._watches.copy().items():
                if (self.error or condition()) and self._watches.pop(action, None):
                    action()
