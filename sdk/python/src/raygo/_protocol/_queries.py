"""Questions about the cluster's state: Query and Answer of internal/ipc."""

from __future__ import annotations

import socket
from collections.abc import Iterable, Iterator
from typing import Any

from raygo._protocol import _cbor, _failures, _wire
from raygo.exceptions import RaySystemError

Part = dict[int, Any]
_FAILURE, _BODY, _MORE = 1, 2, 3
_ROWS = 1  # of a body that comes in parts
_QUEUE_FULL = 16  # the code of a failure


class FullError(RaySystemError):
    """The question has met a bound, as that on the questions in flight. It may succeed later."""


def frame(
    request: bytes,
    op: str,
    id: str = "",
    filters: Iterable[str] = (),
    limit: int = 0,
    detail: bool = False,
    page: str = "",
    fields: dict[int, Any] | None = None,
) -> bytes:
    """Encode a question. Its answer begins with the four bytes of `request`."""
    question = {1: op, 2: id, 3: list(filters), 4: limit, 5: detail, 8: page, **(fields or {})}
    return _wire.frame(_wire.QUERY, request + _cbor.dumps(question))


def is_whole(parts: list[Part]) -> bool:
    """Say whether the last part of an answer has come."""
    return bool(parts) and not parts[-1].get(_MORE)


def joined(parts: list[Part]) -> Any:
    """Return the body of a whole answer, with the rows or lines of all parts. Raises the answer's failure."""
    if failure := parts[-1].get(_FAILURE):
        error = _failures.error_of(failure)
        raise FullError(*error.args) if failure[_failures._CODE] == _QUEUE_FULL else error
    body: Any = parts[-1].get(_BODY)
    if len(parts) > 1:
        body[_ROWS] = [row for part in parts for row in part[_BODY].get(_ROWS) or ()]
    return body


def ask(sock: socket.socket, op: str, **question: Any) -> Any:
    """Ask on a connection that carries nothing else, and wait for the answer."""
    sock.sendall(frame(bytes(4), op, **question))
    return joined(list(_parts(sock)))


def follow(sock: socket.socket, op: str, id: str) -> Iterator[Any]:
    """Ask, on a connection of its own, for an answer that goes on. Yield the body of each part as it comes."""
    sock.sendall(_wire.frame(_wire.QUERY, bytes(4) + _cbor.dumps({1: op, 2: id, 6: True})))
    return (joined([part]) for part in _parts(sock))


def _parts(sock: socket.socket) -> Iterator[Part]:
    with sock.makefile("rb") as stream:
        more = True
        while more:
            header = stream.read(_wire.HEADER.size)
            if len(header) < _wire.HEADER.size:
                raise ConnectionError("the peer hung up before it answered")
            size, kind = _wire.HEADER.unpack(header)
            payload = stream.read(size - 1)
            if kind == _wire.ANSWER:
                part = _cbor.loads(payload[4:])
                more = part.get(_MORE, False)
                yield part
