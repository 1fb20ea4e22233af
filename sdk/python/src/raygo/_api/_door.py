"""Decides who gets in. The routes run code as the peer's user, so no setting opens them to everybody."""

from __future__ import annotations

import asyncio
import hmac
import re
from concurrent.futures import ThreadPoolExecutor

from aiohttp import web

from raygo._env import _auth_token
from raygo.exceptions import RaySystemError
from raygo.job_submission._jobs import Jobs

_MAX_STRANGERS = 256  # connections that have not been let in; one more ends the oldest
_STRANGER_STAY = 60.0  # seconds
_MAX_KNOWN = 256

_TOKEN_HEADERS = ("Authorization", "X-Ray-Authorization")  # a cookie would not do: browsers send it by themselves
# Browsers add these, and a page cannot remove the first from a POST or a WebSocket.
_OF_PAGES = ("Origin", "Referer", "Sec-Fetch-Site", "Sec-Fetch-Mode", "Sec-Fetch-Dest")
_OF_FORMS = ("application/x-www-form-urlencoded", "multipart/form-data", "text/plain")
_OF_PROXIES = ("Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP")
# Any other name may be one that a page has pointed at this machine.
_NO_DOMAIN = re.compile(r"(localhost|\d+\.\d+\.\d+\.\d+|\[[\da-f:.]+\])(:\d+)?", re.IGNORECASE)


def refuse_pages(request: web.Request) -> None:
    """Raise for a request that a browser has sent, whatever its token."""
    for header in _OF_PAGES:
        if header in request.headers:
            raise web.HTTPForbidden(
                text=f"this port takes no request from a browser, and this one has the header {header}. "
                "`raygo dashboard` opens the cluster's page"
            )


class Door:
    """The connections of a server. With `tokens_only`, the peer's own user needs the token too."""

    def __init__(self, jobs: Jobs, tokens_only: bool) -> None:
        self._jobs = jobs
        self._tokens_only = tokens_only
        self._asker = ThreadPoolExecutor(2)  # strangers must not hold the threads of the routes
        # The timer that will end each, the oldest first.
        self._strangers: dict[web.RequestHandler, asyncio.TimerHandle] = {}
        self._known: set[web.RequestHandler] = set()
        self.dropped = 0  # strangers whose connections were ended

    def connect(self, server: web.Server) -> web.RequestHandler:
        """Make the protocol of a new connection."""
        if len(self._strangers) == _MAX_STRANGERS:
            self._drop(next(iter(self._strangers)))
        connection = server()
        self._strangers[connection] = asyncio.get_running_loop().call_later(_STRANGER_STAY, self._drop, connection)
        return connection

    def _drop(self, connection: web.RequestHandler) -> None:
        self._strangers.pop(connection).cancel()
        if connection.transport:
            self.dropped += 1
            connection.transport.abort()

    async def admit(self, request: web.Request) -> None:
        """Raise the answer to a request that may not pass."""
        if not _shows_token(request):
            doubt = await self._doubt(request)
            if doubt:
                raise web.HTTPUnauthorized(
                    headers={"WWW-Authenticate": "Bearer"},
                    text=(
                        f"this request needs the token, since {doubt}. Set RAY_AUTH_TOKEN to what `ray get-auth-token "
                        "--generate` prints on the server's machine, or send Authorization: Bearer TOKEN"
                    ),
                )
        if request.protocol in self._strangers:
            self._known = {connection for connection in self._known if connection.transport}
            if len(self._known) == _MAX_KNOWN:
                raise web.HTTPServiceUnavailable(text=f"{_MAX_KNOWN} connections are open, the limit: close some")
            self._strangers.pop(request.protocol).cancel()
            self._known.add(request.protocol)

    async def _doubt(self, request: web.Request) -> str:
        """Say why a request may not be from the peer's own user. Return "" if it is."""
        headers = request.headers
        is_form = request.method == "POST" and request.content_type in _OF_FORMS
        if self._tokens_only:
            return "the server runs with RAY_AUTH_MODE=token"
        if not _NO_DOMAIN.fullmatch(headers.get("Host", "")):
            return "its Host is neither localhost nor an IP address"
        if is_form or headers.get("User-Agent", "").startswith("Mozilla"):
            return "its User-Agent or its Content-Type is that of a browser"
        if any(header in headers for header in _OF_PROXIES):
            return "a proxy has passed it on"
        ends = [request.get_extra_info(end) for end in ("peername", "sockname")]
        if not all(ends):
            return "its connection has ended"
        text = " ".join(f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}" for ip, port, *_ in ends)
        return await asyncio.get_running_loop().run_in_executor(self._asker, self._ask_peer, text)

    def _ask_peer(self, ends: str) -> str:
        """The peer knows its tasks, which may be other people's and yet run as its user."""
        with self._jobs.asking() as ask:
            try:
                ask("dialer", id=ends)
            except RaySystemError as error:
                return str(error) or "the peer refuses it"
        return ""


def _shows_token(request: web.Request) -> bool:
    """Raise if the request has a wrong one. The server's is read each time, so that it can be replaced."""
    shown = [value.partition(" ") for name in _TOKEN_HEADERS for value in request.headers.getall(name, ())]
    try:
        token = _auth_token.find() if shown else None
    except (OSError, ValueError):
        raise web.HTTPForbidden(
            text="the server's token is invalid: run `ray get-auth-token` on the server to see why"
        ) from None
    if token is None:
        return False
    for scheme, _, given in shown:
        if scheme.lower() == "bearer" and given.isascii() and hmac.compare_digest(given.strip(), token):
            return True
    raise web.HTTPForbidden(text="that is not the server's token: `ray get-auth-token` prints it there")
