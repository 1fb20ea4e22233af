"""Tests run against real peers. raygo-peer comes from the installed wheel, or from PATH."""

from pathlib import Path

import pytest

import raygo
from raygo import _platform

_shared_job = None


def pytest_runtest_setup(item):
    mark = item.get_closest_marker("linux")
    if mark and not _platform.IS_LINUX:
        pytest.skip(f"only Linux has {mark.args[0]}")


@pytest.fixture(autouse=True, scope="session")
def _away_from_the_users_token(tmp_path_factory):
    """Ray leaves a token in the home directory. The rest of the home stays visible, for its caches and settings."""
    with pytest.MonkeyPatch.context() as patch:
        for name in ("RAY_AUTH_MODE", "RAY_AUTH_TOKEN", "RAY_AUTH_TOKEN_PATH"):
            patch.delenv(name, raising=False)
        if (Path.home() / ".ray/auth_token").exists():
            home = tmp_path_factory.mktemp("home")
            for entry in Path.home().iterdir():
                if entry.name != ".ray":
                    (home / entry.name).symlink_to(entry)
            patch.setenv("HOME", str(home))
        yield


@pytest.fixture(autouse=True)
def _away_from_the_users_peer(monkeypatch, tmp_path_factory):
    monkeypatch.delenv("RAYGO_ADDRESS", raising=False)
    monkeypatch.delenv("RAYGO_HINTS", raising=False)
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path_factory.getbasetemp()))


@pytest.fixture
def session():
    """A job on a private peer with four CPUs. Tests that follow one another share it."""
    global _shared_job
    if not raygo.is_initialized() or raygo.get_runtime_context().get_job_id() != _shared_job:
        raygo.shutdown()
        raygo.init("local", num_cpus=4)
        _shared_job = raygo.get_runtime_context().get_job_id()


@pytest.fixture
def no_session():
    """No job before the test, and none after it."""
    raygo.shutdown()
    yield
    raygo.shutdown()
