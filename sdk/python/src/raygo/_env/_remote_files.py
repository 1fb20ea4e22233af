"""Opens the URL of an archive, with the credentials and the certificates that Ray would use."""

from __future__ import annotations

import base64
import contextlib
import netrc
import os
import ssl
import string
import urllib.request
from importlib import import_module
from typing import IO, Any
from urllib.parse import SplitResult, quote, unquote, urlsplit

_SILENCE = 60.0  # seconds that a server may send nothing
_PACKAGES = {
    "s3": "'smart_open[s3]'",
    "gs": "'smart_open[gcs]'",
    "azure": "'smart_open[azure]' azure-identity",
    "abfss": "adlfs azure-identity",
}


def open_url(url: str) -> IO[bytes]:
    """Begin a download. The library of each cloud raises errors of its own."""
    parts = urlsplit(url)
    if parts.scheme in ("http", "https"):
        return _get(parts)
    try:
        source: IO[bytes] = _open_in_cloud(url, parts)
    except ImportError:
        raise ValueError(f"it needs `pip install {_PACKAGES[parts.scheme]}`") from None
    return source


def _open_in_cloud(url: str, parts: SplitResult) -> Any:
    if parts.scheme == "abfss":
        account = (parts.hostname or "").partition(".")[0]
        return import_module("adlfs").AzureBlobFileSystem(account, credential=_azure_login()).open(url, "rb")
    smart_open = import_module("smart_open")
    make_client = {"s3": _s3_client, "azure": _azure_client}.get(parts.scheme)
    settings = {"client": make_client()} if make_client else {}
    return smart_open.open(url, "rb", compression="disable", transport_params=settings)


def _s3_client() -> Any:
    """A machine without credentials can still read a public bucket, if it does not sign its requests."""
    session = import_module("boto3").Session()
    unsigned = import_module("botocore.config").Config(signature_version=import_module("botocore").UNSIGNED)
    return session.client("s3", config=None if session.get_credentials() else unsigned)


def _azure_client() -> Any:
    account = os.environ.get("AZURE_STORAGE_ACCOUNT")
    if not account:
        raise ValueError("name its storage account in $AZURE_STORAGE_ACCOUNT")
    blobs = import_module("azure.storage.blob")
    return blobs.BlobServiceClient(f"https://{account}.blob.core.windows.net", _azure_login())


def _azure_login() -> Any:
    return import_module("azure.identity").DefaultAzureCredential()


def _get(parts: SplitResult) -> IO[bytes]:
    """This uses only the standard library, since a peer's Python may have no package at all."""
    opener = urllib.request.build_opener(_Login(parts), urllib.request.HTTPCookieProcessor(), _TrustingHandler())
    agent = os.environ.get("RAY_RUNTIME_ENV_HTTP_USER_AGENT", "raygo")
    opener.addheaders = [("User-Agent", agent), ("Accept", "*/*")]
    path, query = (quote(text, safe=string.punctuation) for text in (parts.path, parts.query))
    url = parts._replace(netloc=parts.netloc.rpartition("@")[2], path=path, query=query).geturl()
    answer: IO[bytes] = opener.open(url, timeout=_SILENCE)
    return answer


class _TrustingHandler(urllib.request.HTTPSHandler):
    """Trusts the system's authorities, and those that the package requests would."""

    def __init__(self) -> None:
        context = ssl.create_default_context()
        named = os.environ.get("REQUESTS_CA_BUNDLE") or os.environ.get("CURL_CA_BUNDLE") or ""
        if os.path.isdir(named):
            context.load_verify_locations(capath=named)
        elif os.path.isfile(named):  # the variable may have come from the driver's machine
            context.load_verify_locations(named)
        else:
            with contextlib.suppress(ImportError):
                context.load_verify_locations(import_module("certifi").where())
        super().__init__(context=context)


class _Login(urllib.request.BaseHandler):
    """Sends the URL's login or Ray's bearer token to the URL's own server only, and to others what .netrc has."""

    def __init__(self, first: SplitResult) -> None:
        self._first = first

    def http_request(self, request: urllib.request.Request) -> urllib.request.Request:
        target = urlsplit(request.full_url)
        given = self._given() if self._is_same_server(target) else ""
        authorization = given or _from_netrc(target.hostname or "")
        if authorization:
            request.add_unredirected_header("Authorization", authorization)
        return request

    https_request = http_request

    def _is_same_server(self, target: SplitResult) -> bool:
        before, after = _scheme_and_port(self._first), _scheme_and_port(target)
        is_upgrade = (before, after) == (("http", 80), ("https", 443))
        return target.hostname == self._first.hostname and (before == after or is_upgrade)

    def _given(self) -> str:
        if self._first.username is not None:
            return _basic(unquote(self._first.username), unquote(self._first.password or ""))
        token = os.environ.get("RAY_RUNTIME_ENV_BEARER_TOKEN", "").strip()
        return f"Bearer {token}" if token else ""


def _scheme_and_port(url: SplitResult) -> tuple[str, int]:
    return url.scheme, url.port or (443 if url.scheme == "https" else 80)


def _from_netrc(host: str) -> str:
    try:
        known = netrc.netrc(os.environ.get("NETRC")).authenticators(host)
    except (OSError, netrc.NetrcParseError):
        return ""
    return _basic(known[0], known[2] or "") if known else ""


def _basic(user: str, password: str) -> str:
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()
