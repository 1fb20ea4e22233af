"""How an upload over HTTP reaches the peers that run its jobs."""

import io
import random
import tarfile

import pytest
from peers import Cluster, until
from servers import Server, serving, zipped

pytest.importorskip("aiohttp")

SIZE = 24 << 20


@pytest.fixture
def cluster():
    with Cluster() as cluster:
        for name in "abc":
            cluster.add(f'--resources={{"{name}": 1}}', isolated=False)
        yield cluster


def upload(server, name, data):
    server.json("PUT", f"/api/packages/gcs/{name}", data)
    return f"gcs://{name}"


@pytest.mark.long
def test_each_peer_receives_an_upload_once(cluster):
    first, second = (Server(cluster, peer) for peer in cluster.peers[:2])
    draw = random.Random(1)
    work = upload(first, "work.zip", zipped({"data": draw.randbytes(SIZE // 2)}))
    module = upload(first, "module.zip", zipped({"big/__init__.py": "", "big/data": draw.randbytes(SIZE // 2)}))
    command = "cat data $(python -c 'import big; print(*big.__path__)')/data | wc -c"
    for server, place in [(first, "b"), (second, "c")]:
        env = {"working_dir": work, "py_modules": [module, upload(server, f"{place}.zip", zipped({place: ""}))]}
        assert int(server.output(entrypoint=command, runtime_env=env, entrypoint_resources={place: 1})) == SIZE
    fetched = [sum(link["bytes_fetched"] for link in row["links"]) for row in cluster.peers[0].rows("nodes")]
    assert sorted(count // SIZE for count in fetched) == [0, 1, 1]


def test_an_upload_outlives_the_machine_that_took_it(cluster):
    first, second = (Server(cluster, peer) for peer in cluster.peers[:2])
    env = {"working_dir": upload(first, "work.zip", zipped({"data": "7\n"}))}
    first.kill()
    cluster.peers[0].kill()
    assert second.output(entrypoint="cat data", runtime_env=env) == "7\n"


@pytest.mark.long
def test_uploads_are_the_files_of_the_whole_job(cluster, tmp_path):
    server, peer = Server(cluster, cluster.peers[0]), cluster.peers[1]
    (tmp_path / "tool").write_text("#!/bin/sh\necho made >out; echo ready; exec sleep 600")
    (tmp_path / "tool").chmod(0o755)
    (tmp_path / "link").symlink_to("tool")
    tar = io.BytesIO()
    with tarfile.open(fileobj=tar, mode="w") as archive:
        archive.add(tmp_path, ".")
    (tmp_path / "url.zip").write_bytes(zipped({"one.py": "x = 2", "two.py": "x = 2"}))
    early = upload(server, "early.zip", zipped({"one.py": "x = 1"}))
    late = upload(server, "late.zip", zipped({"one.py": "x = 3", "two.py": "x = 3", "three.py": "x = 3"}))
    with serving(tmp_path) as (url, _):
        modules = [early, f"{url}/url.zip", late, early]
        env = {"working_dir": upload(server, "work.tar", tar.getvalue()), "py_modules": modules}
        server.json("POST", "/api/jobs/", {"entrypoint": "./link", "runtime_env": env, "submission_id": "whole"})
    until(lambda: "ready" in server.json("GET", "/api/jobs/whole/logs")["logs"])
    attached = f"""
        def look():
            import one, two, three
            return one.x, two.x, three.x, os.path.isfile("tool")
        raygo.init(attach={server.json("GET", "/api/jobs/whole")["job_id"]!r})
        print(*raygo.get(raygo.remote(look).options(resources={{"c": 1}}).remote()))
    """
    assert peer.drive(tmp_path, attached).stdout == "1 2 3 True\n"
    server.json("POST", "/api/jobs/whole/stop")
    until(lambda: server.status("whole") == "STOPPED")
    results = peer.raygo("fetch", "whole", "--list")
    assert "out" in results and "tool" not in results
