"""A working_dir or py_modules that is an archive, or the URL of one."""

import io
import os
import tarfile
from pathlib import Path

import pytest
from peers import Cluster, wheel
from servers import serving, zipped

import raygo
from raygo._env import _archives, _urls

LARGE = os.urandom(1 << 20)  # more than a task's options hold


def tarred(files):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:gz") as archive:
        for name, content in files.items():
            info = tarfile.TarInfo(name)
            info.size = len(content)
            archive.addfile(info, io.BytesIO(content))
    return data.getvalue()


@pytest.fixture
def site(tmp_path):
    work = {"app-main/data": LARGE, "app-main/main.py": "print('from the archive')"}
    (tmp_path / "work.zip").write_bytes(zipped(work, links={"app-main/alias": "data", "app-main/out": "../../x"}))
    (tmp_path / "lib.tar.gz").write_bytes(tarred({"./lib-1.0/shapes/__init__.py": b"sides = 4"}))
    (tmp_path / "bare.zip").write_bytes(zipped({"colours/__init__.py": "count = 3"}))
    with serving(tmp_path) as served:
        yield served


def environment(url):
    return {"working_dir": f"{url}/work.zip", "py_modules": [f"{url}/lib.tar.gz", f"{url}/bare.zip"]}


def looker():
    def look():
        import colours
        import shapes

        return len(Path("alias").read_bytes()), os.path.lexists("out"), shapes.sides, colours.count

    return raygo.remote(look)


@pytest.mark.needs_driver("its server counts the requests in pytest's process")
def test_the_urls_of_a_task_are_downloaded_once_at_a_peer(session, site, tmp_path):
    url, asked = site
    look = looker()
    outer = raygo.remote(lambda: raygo.get(look.remote()))
    for base in (url, tmp_path.as_uri()):
        calls = [function.options(runtime_env=environment(base)).remote() for function in (look, outer)]
        assert raygo.get(calls) == [(len(LARGE), False, 4, 3)] * 2
    assert len(asked) == 3


@pytest.mark.needs_driver("its server counts the requests in pytest's process")
def test_a_failed_download_is_explained_without_its_secrets(session, site):
    url, asked = site
    env = {"working_dir": url.replace("//", "//ann:secret@") + "/none.zip?key=secret"}
    with pytest.raises(raygo.exceptions.RuntimeEnvSetupError, match=r"none\.zip.*404") as failure:
        raygo.get(looker().options(runtime_env=env).remote())
    assert "secret" not in str(failure.value)
    assert asked[0] == ("/none.zip?key=secret", "Basic YW5uOnNlY3JldA==")


def test_an_empty_folder_of_a_working_dir_arrives(session, tmp_path):
    (tmp_path / "checkpoints").mkdir()
    (tmp_path / "settings.txt").touch()
    look = raygo.remote(runtime_env={"working_dir": str(tmp_path)})(lambda: os.path.isdir("checkpoints"))
    assert raygo.get(look.remote())


def test_requirements_may_be_in_the_archive(session, site, tmp_path):
    (tmp_path / "app.zip").write_bytes(zipped({"app/requirements.txt": "\n".join(wheel(tmp_path / "wheels", 5))}))
    env = {"working_dir": f"{site[0]}/app.zip", "uv": ["-r ${RAY_RUNTIME_ENV_CREATE_WORKING_DIR}/requirements.txt"]}
    assert raygo.get(raygo.remote(runtime_env=env)(lambda: __import__("sample").version).remote()) == 5


def test_odd_urls_arrive_and_a_login_stays_with_its_server(site, tmp_path):
    url, _ = site
    for name in ("my café.zip", "private.zip"):
        (tmp_path / name).write_bytes(zipped({"/": "", "main.py": ""}))
    moved = url.replace("//", "//ann:secret@") + "/moved.zip?to="
    with serving(tmp_path) as (other, asked_of_other):
        odd = [f"{url}/my café.zip", (tmp_path / "my café.zip").as_uri()]
        for each in (*odd, f"{moved}/private.zip", f"{moved}{other}/my%20caf%C3%A9.zip"):
            with _urls.read("working_dir", each) as entries:
                assert [entry.name for entry in entries] == ["main.py"]
    assert [login for _, login in asked_of_other] == [None]


@pytest.mark.long
def test_the_urls_of_a_job_travel_with_it(no_session, site):
    url, asked = site
    with Cluster() as cluster:
        peer = cluster.add(isolated=False)
        raygo.init(peer.env["RAYGO_ADDRESS"], runtime_env=environment(url))
        assert len(asked) == 3
        assert raygo.get(looker().remote()) == (len(LARGE), False, 4, 3) and len(asked) == 3
        raygo.shutdown()
        job = peer.raygo("submit", f"--working-dir={url}/work.zip", "main.py").strip()
        assert "from the archive" in peer.raygo("logs", "--follow", job)


@pytest.mark.parametrize("pack", [zipped, tarred])
@pytest.mark.parametrize("name", ["../out", "a/../../out", "/out"])
def test_no_name_leads_out(pack, name, tmp_path):
    (tmp_path / "a").write_bytes(pack({name: b"x"}))
    with pytest.raises(ValueError, match="inside its folder"):
        _archives.verify(tmp_path / "a")


def test_links_become_copies_that_count_against_the_bound(tmp_path, monkeypatch):
    (tmp_path / "a").write_bytes(zipped({"d/f": "12345"}, links={"e": "d", "g": "e", "loop": "loop", "up": "."}))
    with _archives.read(tmp_path / "a") as entries:
        kinds = {entry.name: entry.kind for entry in entries}
    assert kinds == {"d/f": "file", "e/f": "file", "g/f": "file", "loop": "odd", "up": "odd"}
    monkeypatch.setattr(_archives, "MAX_BYTES", 14)
    with pytest.raises(ValueError, match="unpacks to more"):
        _archives.verify(tmp_path / "a")
