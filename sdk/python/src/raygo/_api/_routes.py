"""The routes. They only translate: what they do is in `Jobs`, `Uploads` and `Serve`."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import dataclasses
import json
import tempfile
from collections.abc import Callable
from concurrent.futures import Executor, ThreadPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

from aiohttp import web

from raygo._api import _uploads
from raygo._api._serve import Serve
from raygo._env import _wheel
from raygo._env._archives import MAX_BYTES
from raygo.exceptions import RayError
from raygo.job_submission._jobs import Jobs
from raygo.job_submission._request import Request

T = TypeVar("T")

HEALTH = ("/api/healthz", "/api/gcs_healthz", "/api/local_raylet_healthz")
_API_VERSION = "4"
_AT_ONCE = 4  # submissions, uploads and whole logs, each; more wait
_MAX_TAILS = 128
_MAX_LOG = 32 << 20  # characters in one answer
_SILENCE = 60.0  # seconds that an upload may pause
_HEALTH_WAIT = 10.0
# With these Ray's client has Ray installed beside a job's packages. raygo travels with the job.
_OF_RAYS_INSTALLER = ("_ray_commit", "_ray_release", "_inject_current_ray")


async def _run(threads: Executor, function: Callable[..., T], *arguments: Any) -> T:
    return await asyncio.get_running_loop().run_in_executor(threads, function, *arguments)


async def _body(request: web.Request) -> dict[str, Any]:
    try:
        fields = json.loads(await request.read())
    except (ValueError, RecursionError) as error:
        raise ValueError(f"the request's body is not JSON: {error}") from None
    if not isinstance(fields, dict):
        raise ValueError("the request's body must be a JSON object")
    return fields


def _package(request: web.Request) -> str:
    return _uploads.checked(request.match_info["name"])


class Routes:
    """Slow kinds of work have threads of their own, so that none holds up another. The door bounds what waits."""

    def __init__(self, jobs: Jobs) -> None:
        self._jobs = jobs
        self._uploads = _uploads.Uploads(jobs)
        self._serve = Serve(jobs.address)
        self._prober = ThreadPoolExecutor(1)
        self._driver = ThreadPoolExecutor(1)
        self._submitters = ThreadPoolExecutor(_AT_ONCE)
        self._uploading = asyncio.Semaphore(_AT_ONCE)
        self._reading = asyncio.Semaphore(_AT_ONCE)
        self._tails = asyncio.Semaphore(_MAX_TAILS)

    def of_health(self) -> list[web.RouteDef]:
        """Return the routes that probes ask. They need no token."""
        return [web.get(path, self._health) for path in HEALTH]

    def of_apis(self) -> list[web.RouteDef]:
        """Return all others."""
        job = "/api/jobs/{job:[^/]+}"
        applications = "/api/serve/applications{slash:/?}"
        return [
            web.get("/api/version", self._version),
            web.get("/api/ray/version", self._version),
            web.get("/api/packages/gcs/{name}", self._has_package),
            web.put("/api/packages/gcs/{name}", self._put_package),
            web.get("/api/jobs{slash:/?}", self._list),
            web.post("/api/jobs{slash:/?}", self._submit),
            web.get(job, self._info),
            web.delete(job, self._delete),
            web.post(f"{job}/stop", self._stop),
            web.get(f"{job}/logs", self._logs),
            web.get(f"{job}/logs/tail", self._tail),
            web.get(applications, self._applications),
            web.put(applications, self._deploy),
            web.delete(applications, self._shut_down),
            web.post("/api/v1/applications/{application}/deployments/{deployment}/scale", self._scale),
        ]

    async def _health(self, request: web.Request) -> web.Response:
        """Only this peer counts. A probe that failed with another would have healthy machines restarted."""
        try:
            await asyncio.wait_for(_run(self._prober, self._jobs.check), _HEALTH_WAIT)
        except (OSError, RayError):
            raise web.HTTPServiceUnavailable(text="the peer does not answer") from None
        return web.Response(text="success")

    async def _version(self, request: web.Request) -> web.Response:
        release = _wheel.version()
        return web.json_response(dict(version=_API_VERSION, ray_version=release, ray_commit="", session_name="raygo"))

    async def _has_package(self, request: web.Request) -> web.Response:
        if not await asyncio.to_thread(self._uploads.has, _package(request)):
            raise web.HTTPNotFound(text="this package has to be uploaded")
        return web.Response()

    async def _put_package(self, request: web.Request) -> web.Response:
        _check_size(request.content_length or 0)
        async with self._uploading:
            with tempfile.TemporaryDirectory(prefix="raygo-upload-") as scratch:
                path = Path(scratch, _package(request))
                with open(path, "wb") as file:
                    while chunk := await asyncio.wait_for(request.content.readany(), _SILENCE):
                        _check_size(file.tell() + len(chunk))
                        file.write(chunk)
                await _run(self._submitters, self._uploads.put, path)
        return web.Response()

    async def _list(self, request: web.Request) -> web.Response:
        return web.json_response([job.model_dump() for job in await asyncio.to_thread(self._jobs.all)])

    async def _submit(self, request: web.Request) -> web.Response:
        fields = await _body(request)
        older_name = fields.pop("job_id", None)
        fields["submission_id"] = fields.get("submission_id") or older_name
        unknown = fields.keys() - {field.name for field in dataclasses.fields(Request)}
        if unknown:
            raise ValueError(f"a job has no field {', '.join(sorted(unknown))}")
        if isinstance(fields.get("runtime_env"), dict):
            fields["runtime_env"] |= dict.fromkeys(_OF_RAYS_INSTALLER)
        name = await _run(self._submitters, self._begin, Request(**fields))
        return web.json_response({"job_id": name, "submission_id": name})

    def _begin(self, job: Request) -> str:
        with tempfile.TemporaryDirectory(prefix="raygo-upload-") as scratch:
            job.runtime_env = self._uploads.fetched(job.runtime_env or {}, Path(scratch))
            return self._jobs.submit(job)

    async def _info(self, request: web.Request) -> web.Response:
        job = await asyncio.to_thread(self._jobs.info, request.match_info["job"])
        return web.json_response(job.model_dump())

    async def _delete(self, request: web.Request) -> web.Response:
        await asyncio.to_thread(self._jobs.delete, request.match_info["job"])
        return web.json_response({"deleted": True})

    async def _stop(self, request: web.Request) -> web.Response:
        return web.json_response({"stopped": await asyncio.to_thread(self._jobs.stop, request.match_info["job"])})

    async def _logs(self, request: web.Request) -> web.Response:
        job = await asyncio.to_thread(self._jobs.row, request.match_info["job"])
        pieces: collections.deque[str] = collections.deque()
        size = 0
        note = ""
        async with self._reading, contextlib.aclosing(self._jobs.output(job)) as output:
            async for text in output:
                pieces.append(text)
                size += len(text)
                while size > _MAX_LOG:
                    size -= len(pieces.popleft())
                    note = "raygo: this is only the end of the output: `ray job logs --follow` has more\n"
        return web.json_response({"logs": note + "".join(pieces)})

    async def _tail(self, request: web.Request) -> web.StreamResponse:
        await asyncio.to_thread(self._jobs.row, request.match_info["job"])  # a status can be sent only now
        if self._tails.locked():
            raise web.HTTPServiceUnavailable(text=f"{_MAX_TAILS} clients follow output here: use another server")
        async with self._tails:
            stream = web.WebSocketResponse(max_msg_size=1024)
            await stream.prepare(request)
            parts = (self._send_output(request, stream), _keep_open(stream), _await_close(stream))
            tasks = list(map(asyncio.create_task, parts))
            try:
                await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            finally:
                for task in tasks:
                    task.cancel()
                await asyncio.gather(*tasks, return_exceptions=True)
        return stream

    async def _send_output(self, request: web.Request, stream: web.WebSocketResponse) -> None:
        try:
            async with contextlib.aclosing(self._jobs.tail(request.match_info["job"])) as output:
                async for text in output:
                    await stream.send_str(text)
        except Exception as error:
            await stream.send_str(f"raygo: {error}\n")
            if request.transport:  # Ray's client takes a close with any code for the job's end
                request.transport.close()

    async def _applications(self, request: web.Request) -> web.Response:
        return web.json_response(await _run(self._driver, self._serve.details, request.query.get("api_type", "")))

    async def _deploy(self, request: web.Request) -> web.Response:
        await _run(self._driver, self._serve.deploy, await _body(request))
        return web.Response()

    async def _shut_down(self, request: web.Request) -> web.Response:
        await _run(self._driver, self._serve.shut_down)
        return web.Response()

    async def _scale(self, request: web.Request) -> web.Response:
        which = request.match_info
        await _run(self._driver, self._serve.scale, which["application"], which["deployment"], await _body(request))
        return web.json_response({"message": "the controller has the new number of replicas"})


def _check_size(size: int) -> None:
    if size > MAX_BYTES:
        text = f"an upload may have {MAX_BYTES >> 20} MiB: leave files out with 'excludes' in the runtime_env"
        raise web.HTTPRequestEntityTooLarge(MAX_BYTES, size, text=text)


async def _keep_open(stream: web.WebSocketResponse) -> None:
    """Proxies end a silent connection. Unlike a ping, a pong needs no answer from a client that reads slowly."""
    while True:
        await asyncio.sleep(20)
        await stream.pong()


async def _await_close(stream: web.WebSocketResponse) -> None:
    async for _ in stream:
        pass
