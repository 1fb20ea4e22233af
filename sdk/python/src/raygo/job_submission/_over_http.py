"""Ray's Jobs API over HTTP, for a machine that is not in the cluster. Only live output needs aiohttp."""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import http.client
import json
import os
import socket
import ssl
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import AsyncGenerator, Mapping
from typing import IO, Any

from raygo._driver import _started
from raygo._env import _archives, _auth_token, _bundle, _runtime_env, _urls
from raygo.exceptions import AuthenticationError
from raygo.job_submission import _errors
from raygo.job_submission._details import JobDetails
from raygo.job_submission._request import Request

_SILENCE = 600.0  # seconds
_PROBE_AFTER = 60  # seconds of silence, after which TCP checks that the server is still there
_ERRORS: dict[int, type[Exception]] = {
    401: AuthenticationError,
    403: AuthenticationError,
    404: _errors.NoSuchJob,
    503: _errors.Unavailable,
}


class _NoRedirection(urllib.request.HTTPRedirectHandler):
    """The token would follow to any host, and a POST would become a GET."""

    def redirect_request(self, *_: object, **__: object) -> None:
        return None


class _Response(http.client.HTTPResponse):
    """Waits for the answer to an upload or a submission as long as the connection lives.

    Those are answered once two peers have the files. The server gives up if that makes no progress.
    """

    def __init__(self, sock: socket.socket, debuglevel: int = 0, method: str | None = None) -> None:
        if method in ("PUT", "POST"):
            idle = getattr(socket, "TCP_KEEPIDLE", None) or getattr(socket, "TCP_KEEPALIVE", None)
            with contextlib.suppress(OSError):  # then the timeout stays
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
                if idle:
                    sock.setsockopt(socket.IPPROTO_TCP, idle, _PROBE_AFTER)
                sock.settimeout(None)
        super().__init__(sock, debuglevel, method)


class _Handler(urllib.request.HTTPSHandler, urllib.request.HTTPHandler):
    def do_open(self, http_class: Any, req: urllib.request.Request, **options: Any) -> http.client.HTTPResponse:
        patient: Any = type("Connection", (http_class,), {"response_class": _Response})
        return super().do_open(patient, req, **options)


class JobsOverHTTP:
    """Has the methods of `Jobs`, and sends each to a server."""

    def __init__(
        self, address: str, headers: Mapping[str, Any], cookies: Mapping[str, Any], verify: str | bool | None
    ) -> None:
        self.address = address.rstrip("/")
        self._headers = {name.title(): str(value) for name, value in headers.items()}
        if cookies:
            self._headers["Cookie"] = "; ".join(f"{name}={value}" for name, value in cookies.items())
        token = None if _auth_token.is_disabled() else _auth_token.find()
        if token:  # the first header may be for a proxy
            name = "X-Ray-Authorization" if "Authorization" in self._headers else "Authorization"
            self._headers.setdefault(name, f"Bearer {token}")
        self._tls = _tls_context(verify)
        host = urllib.parse.urlsplit(address).hostname or ""
        self._is_direct = host == "localhost" or _started.is_local(host)
        proxies = urllib.request.ProxyHandler({} if self._is_direct else None)
        self._opener = urllib.request.build_opener(proxies, _Handler(context=self._tls), _NoRedirection)

    def _send(self, method: str, path: str, body: bytes | IO[bytes] | None = None, **headers: str) -> Any:
        headers = self._headers | {name.replace("_", "-"): value for name, value in headers.items()}
        request = urllib.request.Request(self.address + path, body, headers, method=method)
        try:
            with self._opener.open(request, timeout=_SILENCE) as answer:
                return json.loads(answer.read() or "null")
        except urllib.error.HTTPError as error:
            with error:
                text = error.headers.get("Location") or error.read(1 << 16).decode(errors="replace").strip()
            kind = _ERRORS.get(error.code, RuntimeError)
            raise kind(f"{self.address} answers with status code {error.code}: {text}") from None
        except (OSError, http.client.HTTPException, json.JSONDecodeError) as error:
            raise ConnectionError(
                f"no server for jobs answers at {self.address}: {getattr(error, 'reason', error)}. "
                "`ray start --head` and `ray api-server` start one"
            ) from None

    def check(self) -> None:
        """Raise unless the server answers, and lets this client in."""
        self._send("GET", "/api/version")

    def submit(self, request: Request) -> str:
        """Upload a job's files, begin it, and return its submission ID."""
        env = _with_packages_inline(request.runtime_env or {})
        excludes = env.pop("excludes", ())
        if "working_dir" in env:
            env["working_dir"] = self._uploaded("working_dir", env["working_dir"], excludes)
        if "py_modules" in env:
            env["py_modules"] = [self._uploaded("py_modules", path, excludes) for path in env["py_modules"]]
        fields = dataclasses.asdict(request) | {"runtime_env": env}
        body = json.dumps({name: value for name, value in fields.items() if value is not None}).encode()
        return str(self._send("POST", "/api/jobs/", body, Content_Type="application/json")["submission_id"])

    def _uploaded(self, field: str, name: str, excludes: list[str]) -> str:
        """Return the URL by which the server knows a file or a folder."""
        path = _urls.path_of(name)
        if _urls.is_remote(name) or (name.startswith("file://") and not path.exists()):
            return name
        if field == "py_modules" and path.suffix == ".whl":  # by that suffix its requirements are installed
            with open(path, "rb") as wheel:
                return self._put(wheel, ".whl")
        with tempfile.TemporaryFile() as file:
            with _bundle.Package(file) as package:
                package.add_named({field: name if field == "working_dir" else [name], "excludes": excludes})
            return self._put(file, ".zip")

    def _put(self, file: IO[bytes], suffix: str) -> str:
        digest = hashlib.sha256()
        file.seek(0)
        while chunk := file.read(1 << 20):
            digest.update(chunk)
        name = _archives.PACKED + digest.hexdigest()[:32] + suffix
        size = str(file.tell())
        file.seek(0)
        try:
            self._send("GET", f"/api/packages/gcs/{name}")
        except _errors.NoSuchJob:
            self._send("PUT", f"/api/packages/gcs/{name}", file, Content_Length=size, Content_Type="application/zip")
        return f"gcs://{name}"

    def all(self) -> list[JobDetails]:
        """List the jobs."""
        return [JobDetails.model_validate(fields) for fields in self._send("GET", "/api/jobs/")]

    def info(self, name: str) -> JobDetails:
        """Describe a job."""
        return JobDetails.model_validate(self._send("GET", _path(name)))

    def logs(self, name: str) -> str:
        """Return a job's output."""
        return str(self._send("GET", f"{_path(name)}/logs")["logs"])

    async def tail(self, name: str) -> AsyncGenerator[str, None]:
        """Yield a job's output from its beginning to its end."""
        try:
            import aiohttp
        except ImportError:
            raise RuntimeError("live output over HTTP needs aiohttp: pip install aiohttp") from None
        url = f"{self.address}{_path(name)}/logs/tail"
        try:
            async with (
                aiohttp.ClientSession(headers=self._headers, trust_env=not self._is_direct) as session,
                session.ws_connect(url, ssl=self._tls, heartbeat=60) as stream,
            ):
                while (message := await stream.receive()).type == aiohttp.WSMsgType.TEXT:
                    yield message.data
        except (aiohttp.ClientError, ValueError) as error:
            raise RuntimeError(f"the output of job {name!r} cannot be followed: {error}") from None
        if (message.type, message.data) != (aiohttp.WSMsgType.CLOSE, aiohttp.WSCloseCode.OK):
            raise RuntimeError(f"the output of job {name!r} broke off. Any server of the cluster can follow it again")

    def stop(self, name: str) -> bool:
        """Ask a job to stop, and say whether it still ran."""
        return bool(self._send("POST", f"{_path(name)}/stop")["stopped"])

    def delete(self, name: str) -> None:
        """Delete a job that has ended."""
        self._send("DELETE", _path(name))

    def say_where_files_are(self, ended: JobDetails) -> None:
        """Do nothing: the API has no route for files."""


def _path(name: str) -> str:
    if not name:
        raise _errors.NoSuchJob("the job's ID is empty")
    return "/api/jobs/" + urllib.parse.quote(name, safe="")


def _tls_context(verify: str | bool | None) -> ssl.SSLContext:
    if isinstance(verify, str):
        if not os.path.exists(verify):
            raise FileNotFoundError(f"verify names {verify}, which is not a file or folder of certificates")
        if os.path.isdir(verify):
            return ssl.create_default_context(capath=verify)
        return ssl.create_default_context(cafile=verify)
    context = ssl.create_default_context()
    if verify is False:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    return context


def _with_packages_inline(given: Mapping[str, Any]) -> dict[str, Any]:
    """Read the files that name packages, since the server does not have them."""
    env = dict(given)
    for tool in env.keys() & {"pip", "uv"}:
        setup = _runtime_env._packages(tool, env[tool])
        if setup["constraints"]:
            raise ValueError(
                "a file of constraints cannot be sent over HTTP: put it into the working_dir, and name it as "
                "-c ${RAY_RUNTIME_ENV_CREATE_WORKING_DIR}/FILE"
            )
        env[tool] = (env[tool] if isinstance(env[tool], dict) else {}) | {"packages": setup["requirements"]}
    if "conda" in env:
        conda = _runtime_env._conda(env["conda"])
        env["conda"] = conda.get("name") or json.loads(conda["spec"])
    return env
