"""The server of Ray's HTTP API for jobs. test_libraries_http.py has Serve, and Ray's own clients."""

import asyncio
import contextlib
import json
import os
import re
import shlex
import socket
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from peers import PATIENCE, Cluster, free_port, run, until, wheel, write
from servers import BEARER, RAY, TOKEN, Server, send, zipped

from raygo.job_submission import JobStatus, JobSubmissionClient, _directory
from raygo.job_submission._jobs import Jobs

pytest.importorskip("aiohttp")
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="only Linux says whose a connection is")

WEBSOCKET = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "A" * 22 + "==",
}
GUARDED = [
    ("GET", "/api/jobs/", {}),
    ("POST", "/api/jobs/", {}),
    ("PUT", "/api/packages/gcs/a.zip", {}),
    ("PUT", "/api/serve/applications/", {}),
    ("GET", "/api/jobs/a/logs/tail", WEBSOCKET),
    ("GET", "/api/healthz/../jobs/", {}),
]


@pytest.fixture(autouse=True)
def _token(monkeypatch):
    monkeypatch.setenv("RAY_AUTH_TOKEN", TOKEN)


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        cluster.add(isolated=False)
        cluster.add(isolated=False)
        yield cluster


@pytest.fixture(scope="module")
def first(cluster):
    return Server(cluster, cluster.peers[0])


@pytest.fixture(scope="module")
def second(cluster):
    return Server(cluster, cluster.peers[1], RAY_AUTH_MODE="token")


@pytest.mark.long
def test_an_upload_at_one_server_is_submitted_at_another(first, second):
    path = "/api/packages/gcs/_ray_pkg_1.zip"
    assert second.send("GET", path)[0] == 404
    first.json("PUT", path, zipped({"only/data": "7\n", "only/.gitignore": "data"}))
    assert second.send("GET", path)[0] == 200
    env = {"working_dir": "gcs://_ray_pkg_1.zip", "_ray_commit": "abc"}
    command = "cat only/data; printenv RAY_JOB_CONFIG_JSON_ENV_VAR"
    said = second.output(entrypoint=command, runtime_env=env, submission_id="up", metadata={"a": "$HOME"})
    data, config = said.splitlines()
    assert data == "7" and json.loads(config)["metadata"] == {"job_submission_id": "up", "job_name": "up", "a": "$HOME"}
    jobs = first.json("GET", "/api/jobs/")
    assert jobs == second.json("GET", "/api/jobs/") and {job["type"] for job in jobs} == {"SUBMISSION"}


@pytest.mark.long
def test_a_submission_id_is_taken_once(cluster, first, second):
    name = "sixteen-letters!"  # as long as a job's ID
    job = {"entrypoint": f"echo ran | tee -a out {cluster.shared}/runs", "submission_id": name}
    with ThreadPoolExecutor() as pool:
        won, lost = sorted(pool.map(lambda server: server.send("POST", "/api/jobs/", job), [first, second]))
    assert (won[0], lost[0]) == (200, 500) and "Please use a different submission_id" in lost[1]
    peer = cluster.peers[0]
    assert "FINISHED" in peer.raygo("wait", name) and "ran" in peer.raygo("logs", name)
    assert "out" in peer.raygo("fetch", name, "--list")
    assert {row["state"] for row in peer.rows("jobs") if row["name"] == name} <= {"FINISHED", "STOPPED"}
    assert (cluster.shared / "runs").read_text() == "ran\n"
    assert [job["submission_id"] for job in first.json("GET", "/api/jobs/")].count(name) == 1
    assert first.json("DELETE", f"/api/jobs/{name}") == {"deleted": True}
    assert second.send("GET", f"/api/jobs/{name}")[0] == 404
    assert second.output(entrypoint="echo again", submission_id=name) == peer.raygo("logs", "--raw", name) == "again\n"


def test_a_job_that_waits_is_pending(first):
    client = JobSubmissionClient(first.url)
    job = client.submit_job(entrypoint="true", entrypoint_num_gpus=64, submission_id="a/b {ü}?")
    until(lambda: "GPU" in (client.get_job_info(job).message or ""))
    fields = client.get_job_info(job).model_dump(exclude_none=True)
    assert fields["status"] is JobStatus.PENDING and "end_time" not in fields
    with pytest.raises(RuntimeError, match="400.*has ended can be deleted"):
        client.delete_job(job)
    assert client.stop_job(job)
    until(lambda: client.get_job_status(job) is JobStatus.STOPPED)


def test_our_command_speaks_http(second, tmp_path):
    script = "import ray, lib, sample; ray.init(); print(lib.n, sample.version); exit(3)"
    write(tmp_path, {"work/main.py": script, "lib.py": "n = 5"})
    wheel(tmp_path, 2)
    env = json.dumps({"py_modules": ["lib.py", "sample-2-py3-none-any.whl"]})
    flags = [f"--address={second.url}", "--working-dir=work", f"--runtime-env-json={env}"]
    done = run(*RAY, "job", "submit", *flags, "--", "python", "main.py", cwd=tmp_path, ok=False)
    assert "submitted\n5 2\nJob" in done.stdout and "exit code 3" in done.stdout and not done.stderr


@pytest.mark.parametrize(
    "headers, status",
    [
        ({"Authorization": "Bearer " + TOKEN[:-1]}, 403),
        ({"Authorization": "Bearer é"}, 403),
        ({"Origin": "null", **BEARER}, 403),
        ({"Sec-Fetch-Site": "same-origin", **BEARER}, 403),
        ({"Host": "localhost.example:8265"}, 401),
        ({"User-Agent": "Mozilla/5.0", "Cookie": f"ray-authentication-token={TOKEN}"}, 401),
        ({"X-Forwarded-For": "127.0.0.1"}, 401),
    ],
)
def test_pages_proxies_and_wrong_tokens_stay_out(first, headers, status):
    assert {first.send(method, path, None, more | headers)[0] for method, path, more in GUARDED} == {status}


def test_only_health_needs_no_token(second):
    assert {second.send(method, path, None, headers)[0] for method, path, headers in GUARDED} == {401}
    assert second.send("GET", "/api/gcs_healthz", None, {"Host": "head.example"}) == (200, "success")
    behind_a_proxy = {"Host": "head.example", "Authorization": "Basic eA==", "X-Ray-Authorization": f"Bearer {TOKEN}"}
    assert second.send("GET", "/api/version", None, behind_a_proxy)[0] == 200
    assert 'raygo_api_answers_total{status="401"}' in second.send("GET", "/metrics")[1]


@on_linux
def test_the_peers_user_needs_no_token_but_a_task_or_another_user_does(first):
    assert first.send("GET", "/api/jobs/", None, {})[0] == 200
    prepare = f"import os, http.client, encodings.idna; c = http.client.HTTPConnection({first.url[7:]!r})"
    ask = "c.request('GET', '/api/jobs/'); r = c.getresponse(); print(r.status, r.read())"
    assert re.match("401 .*from a task", first.output(entrypoint=shlex.join(["python", "-c", f"{prepare}; {ask}"])))
    if not os.path.exists("/proc/self/uid_map"):
        return
    with open("/proc/self/uid_map") as users:
        if os.getuid() == 0 and int(users.read().split()[2]) > 1000:
            assert re.match("401 .*another user", run(sys.executable, "-c", f"{prepare}; os.setuid(999); {ask}").stdout)


def test_silent_connections_keep_nobody_out(first):
    where = ("127.0.0.1", int(first.url.rpartition(":")[2]))
    with contextlib.ExitStack() as stack:
        silent = [stack.enter_context(socket.create_connection(where, PATIENCE)) for _ in range(300)]
        assert first.send("GET", "/api/version")[0] == 200
        assert not first.send("GET", "/metrics")[1].endswith("dropped_connections_total 0\n")
        assert silent[0].recv(1) == b""


def declaring(size):
    data = bytearray(zipped({"zeros": bytes(1 << 20)}))
    struct.pack_into("<I", data, data.rindex(b"PK\1\2") + 24, size)
    return bytes(data)


def test_unfit_uploads_are_refused(first):
    path = "/api/packages/gcs/_ray_pkg_bad.zip"
    for why, data in {
        "inside its folder": zipped({"../out": ""}),
        "nor a link to one": zipped({"out/file": ""}, links={"out": "../elsewhere"}),
        "unpacks to more": declaring(2 << 30),
        "cannot be read": declaring(10),
        "whole zip or tar": b"",
    }.items():
        status, text = first.send("PUT", path, data)
        assert status == 400 and why in text
    assert first.send("PUT", path, None, BEARER | {"Content-Length": str((1 << 30) + 1)})[0] == 413
    assert first.send("PUT", "/api/packages/gcs/..%2Fout.zip", zipped({"a": ""}))[0] == 400
    assert first.send("GET", path)[0] == 404


def test_unfit_jobs_are_refused(first):
    for body in (b"", b"[]", b"\xff", {}):
        assert first.send("POST", "/api/jobs/", body)[0] == 400
    for fields in (
        {"colour": 1},
        {"metadata": []},
        {"submission_id": 7},
        {"entrypoint_num_cpus": -1},
        {"runtime_env": {"working_dir": "."}},
        {"runtime_env": {"py_modules": ["gcs://_ray_pkg_none.zip"]}},
    ):
        assert first.send("POST", "/api/jobs/", {"entrypoint": "true"} | fields)[0] == 400, fields


def test_at_the_bound_only_ids_of_ended_jobs_go(cluster, monkeypatch):
    monkeypatch.setattr(_directory, "MAX_IDS", 2)
    with Jobs(cluster.peers[0].env["RAYGO_ADDRESS"]).asking() as ask:
        ids = _directory.Submissions(ask)
        assert ids.take("runs", "1") and ids.take("ended", "2") and not ids.take("runs", "3") and ids.is_full()
        listed = {row["job_id"] for row in cluster.peers[0].rows("jobs")}
        ids.prune(listed, running={"1", *listed})
        assert (ids.job_of("runs"), ids.job_of("ended")) == ("1", "") and "3" not in ids.deleted()


def test_a_head_serves_until_it_stops_and_starts_if_it_cannot():
    with Cluster() as cluster, socket.create_server(("127.0.0.1", free_port())) as reserved:
        env = os.environ | dict.fromkeys(("XDG_RUNTIME_DIR", "RAY_TMPDIR"), str(cluster.dir))
        env["XDG_DATA_HOME"] = str(cluster.shared)
        start = ["start", "--head", "--port=0", "--node-ip-address=127.0.0.1"]
        cluster.callback(run, *RAY, "stop", "--force", env=env)
        port = reserved.getsockname()[1]
        assert "already in use" in run(*RAY, *start, f"--dashboard-port={port}", env=env).stderr
        bare = "import sys; sys.modules['aiohttp'] = None; from raygo.scripts.scripts import main; main()"
        assert "pip install aiohttp" in run(sys.executable, "-c", bare, *start, env=env).stderr
        reserved.close()
        said = run(*RAY, *start, "--dashboard-port=0", f"--dashboard-agent-listen-port={port}", env=env).stdout
        assert send(re.search(r"http://\S+", said)[0], "GET", "/api/jobs/", None, BEARER) == (200, "[]")
        assert send(f"127.0.0.1:{port}", "GET", "/api/healthz") == (200, "success")
        assert send(f"127.0.0.1:{port}", "GET", "/api/jobs/", None, BEARER)[0] == 404

    def is_closed():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port))

    until(is_closed)


@pytest.mark.long
@pytest.mark.parametrize("lost", ["server", "machine"])
def test_what_a_server_took_outlives_it(lost):
    with Cluster() as cluster:
        peers = [cluster.add(isolated=False) for _ in range(3)]
        doomed, other = Server(cluster, peers[0]), Server(cluster, peers[1])
        assert doomed.output(entrypoint="echo over", submission_id="ended") == "over\n"
        doomed.json("PUT", "/api/packages/gcs/_ray_pkg_2.zip", zipped({"data": os.urandom(20 << 20)}))
        command = f"echo before; until [ -e {cluster.shared}/go ]; do sleep 0.1; done; echo after"
        doomed.json("POST", "/api/jobs/", {"entrypoint": command, "submission_id": "runs"})

        async def follow(server, then):
            said = ""
            async for text in JobSubmissionClient(server.url).tail_job_logs("runs"):
                said += text
                then()
            return said

        with pytest.raises(RuntimeError, match="broke off"):
            asyncio.run(follow(doomed, doomed.kill))
        if lost == "machine":
            peers[0].kill()
        assert other.status("runs") == "RUNNING"
        assert asyncio.run(follow(other, (cluster.shared / "go").touch)) == "before\nafter\n"
        assert other.status("runs") == other.status("ended") == "SUCCEEDED"
        assert other.json("GET", "/api/jobs/ended/logs") == {"logs": "over\n"}
        assert {job["submission_id"] for job in other.json("GET", "/api/jobs/")} == {"runs", "ended"}
        assert other.send("POST", "/api/jobs/", {"entrypoint": "true", "submission_id": "runs"})[0] == 500
        env = {"working_dir": "gcs://_ray_pkg_2.zip"}
        with ThreadPoolExecutor() as pool:
            sizes = pool.map(lambda _: int(other.output(entrypoint="wc -c < data", runtime_env=env)), range(3))
        assert set(sizes) == {20 << 20}
        peers[1].kill()
        assert other.send("GET", "/api/healthz")[0] == other.send("GET", "/api/jobs/runs")[0] == 503


@pytest.mark.long
def test_a_job_that_is_uploaded_again_finds_its_cached_results(first):
    script = "import os, raygo\nread = raygo.remote(memoize='v1', inputs=['data'])"
    script += "(lambda: open('data').read() + os.urandom(8).hex())\n"
    script += "print('got', raygo.get(read.remote()))"
    results = []
    for number, data in enumerate("aab"):
        first.json("PUT", f"/api/packages/gcs/cached{number}.zip", zipped({"job.py": script, "data": data}))
        said = first.output(entrypoint="python job.py", runtime_env={"working_dir": f"gcs://cached{number}.zip"})
        results += re.findall(r"got (\w+)", said)
    assert results[0] == results[1] and results[2].startswith("b")


@pytest.mark.long
def test_a_server_takes_jobs_after_its_temporary_directory_was_cleaned(cluster, tmp_path):
    server = Server(cluster, cluster.peers[0], TMPDIR=str(tmp_path))
    for _ in range(2):
        assert server.output(entrypoint="echo ran") == "ran\n"
        run("find", tmp_path, "-mindepth", "1", "-delete")
