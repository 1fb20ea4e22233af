"""Runs the server at sockets that listen already.

usage: python -m raygo._api._server SETTINGS, which is how `ray start` runs it beside its peer
"""

from __future__ import annotations

import asyncio
import atexit
import collections
import contextlib
import functools
import json
import logging
import os
import signal
import socket
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import NoReturn

from aiohttp import web
from aiohttp.typedefs import Handler

import raygo
from raygo._api import _door, _routes, _serve
from raygo._libraries import _importer
from raygo.exceptions import RayError
from raygo.job_submission import _errors, _lookup
from raygo.job_submission._jobs import Jobs

_MAX_JSON = 4 << 20
_THREADS = 64
_IDLE = 75.0  # seconds that a connection stays open between requests
_FAREWELL = 5.0  # seconds that requests get at the server's end
# The first that fits counts. KubeRay expects 404 for an unknown job, and 500 for a submission ID that is taken.
_STATUSES: list[tuple[tuple[type[Exception], ...], int]] = [
    ((_errors.NoSuchJob, _serve.Absent), 404),
    ((_serve.NotScalable,), 412),
    ((_errors.Unavailable, RayError, ConnectionError, TimeoutError), 503),
    ((_errors.NotEnded, TypeError, ValueError), 400),
    ((NotImplementedError,), 501),
]


class _Server:
    def __init__(self, address: str) -> None:
        jobs = Jobs(address)
        self._routes = _routes.Routes(jobs)
        self._door = _door.Door(jobs, tokens_only=os.environ.get("RAY_AUTH_MODE", "").strip().lower() == "token")
        self._answers: collections.Counter[int] = collections.Counter()  # by status

    async def serve(self, api: int | None, health: int | None, parent: int | None) -> None:
        loop = asyncio.get_running_loop()
        loop.set_default_executor(ThreadPoolExecutor(_THREADS))
        ended = asyncio.Event()
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.add_signal_handler(number, ended.set)
        async with contextlib.AsyncExitStack() as stack:
            if api is not None:
                await self._open(stack, api, [*self._routes.of_apis(), web.get("/metrics", self._metrics)])
            if health is not None:
                await self._open(stack, health, [])
            while not ended.is_set() and parent in (None, os.getppid()):
                with contextlib.suppress(TimeoutError):
                    await asyncio.wait_for(ended.wait(), 1)

    async def _open(self, stack: contextlib.AsyncExitStack, descriptor: int, routes: list[web.RouteDef]) -> None:
        application = web.Application(middlewares=[self._answer], client_max_size=_MAX_JSON)
        application.add_routes([*self._routes.of_health(), *routes])
        runner = web.AppRunner(
            application,
            access_log=None,
            auto_decompress=False,
            handler_cancellation=True,
            keepalive_timeout=_IDLE,
            shutdown_timeout=_FAREWELL,
        )
        await runner.setup()
        stack.push_async_callback(runner.cleanup)
        assert runner.server
        connect = functools.partial(self._door.connect, runner.server)
        listener = await asyncio.get_running_loop().create_server(connect, sock=socket.socket(fileno=descriptor))
        stack.callback(listener.close)

    @web.middleware
    async def _answer(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Every request passes here, also one for a WebSocket or for a route that does not exist."""
        try:
            _door.refuse_pages(request)
            if request.raw_path.partition("?")[0] not in _routes.HEALTH:
                await self._door.admit(request)
            answer = await handler(request)
        except web.HTTPException as refusal:
            self._answers[refusal.status] += 1
            raise
        except Exception as error:
            status = next((status for kinds, status in _STATUSES if isinstance(error, kinds)), 500)
            answer = web.Response(status=status, text=(str(error) or repr(error)).encode(errors="replace").decode())
        self._answers[answer.status] += 1
        return answer

    async def _metrics(self, request: web.Request) -> web.Response:
        lines = [
            "# TYPE raygo_api_answers_total counter",
            *(f'raygo_api_answers_total{{status="{status}"}} {count}' for status, count in self._answers.items()),
            "# TYPE raygo_api_dropped_connections_total counter",
            f"raygo_api_dropped_connections_total {self._door.dropped}",
        ]
        return web.Response(text="\n".join(lines) + "\n")


def run(
    address: str, api: int | None, health: int | None, parent: int | None = None, scratch: str | None = None
) -> NoReturn:
    """Serve at two descriptors, for the peer at an address, until a signal comes or the process `parent` has ended."""
    _importer.install()
    sys.argv = [_lookup.OF_SERVER]
    logging.getLogger("aiohttp.server").disabled = True  # strangers could fill the log with malformed requests
    # Each request makes its own temporary folder. One that the server kept would be cleaned away while it is idle.
    tempfile.tempdir = scratch
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    loop.run_until_complete(_Server(address).serve(api, health, parent))
    raygo.shutdown()
    atexit._run_exitfuncs()  # removes the folders of unfinished requests
    os._exit(0)  # a thread may be waiting for a cluster that is gone


if __name__ == "__main__":
    run(**json.loads(sys.argv[1]))
