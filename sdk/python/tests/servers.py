"""Servers of Ray's HTTP APIs and of archives, on loopback, and plain requests to them."""

import contextlib
import functools
import http.client
import http.server
import io
import json
import re
import subprocess
import sys
import threading
import zipfile

from peers import PATIENCE, until

RAY = (sys.executable, "-m", "raygo.scripts.scripts")
TOKEN = "0123456789abcdef" * 4
BEARER = {"Authorization": f"Bearer {TOKEN}"}


def send(url, method, path, body=None, headers=None):
    """Returns the status and the text of an answer."""
    with contextlib.closing(http.client.HTTPConnection(url.removeprefix("http://"), timeout=PATIENCE)) as connection:
        connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body, headers or {})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


class Server:
    """`ray api-server` beside a peer. It ends with the cluster."""

    def __init__(self, cluster, peer, **variables):
        env = peer.env | {"RAY_AUTH_TOKEN": TOKEN, "TMPDIR": str(cluster.dir)} | variables
        command = [*RAY, "api-server", "--port=0"]
        self.process = subprocess.Popen(command, env=env, cwd=cluster.shared, stdout=subprocess.PIPE, text=True)
        cluster.callback(self.kill)
        with self.process.stdout as out:
            self.url = re.search(r"http://\S+", out.readline())[0]

    def kill(self):
        self.process.kill()
        self.process.wait()

    def send(self, method, path, body=None, headers=BEARER):
        return send(self.url, method, path, body, headers)

    def json(self, method, path, body=None):
        status, text = self.send(method, path, body)
        assert status == 200, text
        return json.loads(text or "null")

    def status(self, job):
        return self.json("GET", f"/api/jobs/{job}")["status"]

    def output(self, **job):
        """Runs a job to its end."""
        name = self.json("POST", "/api/jobs/", job)["submission_id"]
        until(lambda: self.status(name) not in ("PENDING", "RUNNING"))
        return self.json("GET", f"/api/jobs/{name}/logs")["logs"]


def zipped(files, links=None):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
        for name, target in (links or {}).items():
            link = zipfile.ZipInfo(name)
            link.external_attr = 0o120777 << 16
            archive.writestr(link, target)
    return data.getvalue()


@contextlib.contextmanager
def serving(folder):
    """Gives the URL of a folder, and a list that gets the path and the Authorization of each request.

    Paths below /private need the login ann:secret. One with ?to=URL is redirected there.
    """
    asked = []

    class Handler(http.server.SimpleHTTPRequestHandler):
        def send_head(self):
            if "?to=" in self.path:
                self.send_response(308)
                self.send_header("Location", self.path.partition("?to=")[2])
                return self.end_headers()
            if self.path.startswith("/private") and self.headers["Authorization"] != "Basic YW5uOnNlY3JldA==":
                return self.send_error(401)
            return super().send_head()

        def log_request(self, *_):
            asked.append((self.path, self.headers["Authorization"]))

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Handler, directory=folder)) as server:
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", asked
        finally:
            server.shutdown()
