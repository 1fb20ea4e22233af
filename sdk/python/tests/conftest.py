"""Tests run against real peers. raygo-peer comes from the installed wheel, or from PATH."""

import inspect
from pathlib import Path

import pytest
import settings

import raygo
from raygo import _platform

_shared_job = None


@pytest.hookimpl(tryfirst=True)  # before -m selects
def pytest_collection_modifyitems(config, items):
    _mark_later_cases_long(items)
    _select_for_setting(config, items)


def _mark_later_cases_long(items):
    seen = set()
    for item in items:
        if item.get_closest_marker("long_after_first"):
            if item.function in seen:
                item.add_marker(pytest.mark.long)
            seen.add(item.function)


def _select_for_setting(config, items):
    """In a setting, keep only the tests that it changes."""
    if not settings.CURRENT:
        return
    if settings.CURRENT not in settings.ALL:
        raise pytest.UsageError(f"RAYGO_TEST_SETTING={settings.CURRENT}: choose one of {', '.join(settings.ALL)}")
    chosen = [item for item in items if "session" in item.fixturenames and settings.is_in_share(item.nodeid)]
    config.hook.pytest_deselected(items=[item for item in items if item not in chosen])
    items[:] = chosen


def pytest_runtest_setup(item):
    mark = item.get_closest_marker("linux")
    if mark and not _platform.IS_LINUX:
        pytest.skip(f"only Linux has {mark.args[0]}")
    for name, excluded in settings.EXCLUDED_BY_MARK.items():
        mark = item.get_closest_marker(name)
        if mark and settings.CURRENT in excluded:
            pytest.skip(mark.args[0])


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem):
    if settings.CURRENT not in settings.IN_ACTOR:
        return None
    test, fixtures = pyfuncitem.obj, pyfuncitem.funcargs
    fixtures["_setting"].run_in_actor(test, {name: fixtures[name] for name in inspect.signature(test).parameters})
    return True


def pytest_exception_interact():
    """End the job of a failed test, since what that has left running would fail later tests."""
    raygo.shutdown()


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


@pytest.fixture(scope="session")
def _setting():
    if not settings.CURRENT:
        yield None
        return
    with settings.Setting() as setting:
        yield setting


@pytest.fixture
def session(_setting):
    """A job with four CPUs, on a private peer or in the current setting. Tests that follow one another share it."""
    global _shared_job
    if not raygo.is_initialized() or raygo.get_runtime_context().get_job_id() != _shared_job:
        raygo.shutdown()
        if _setting:
            _setting.begin_job()
        else:
            raygo.init("local", num_cpus=settings.CPUS)
        _shared_job = raygo.get_runtime_context().get_job_id()


@pytest.fixture
def in_caller(session, _setting):
    """Runs a function in the process that makes the test's calls, for a fixture that sets that process up."""

    def run(function):
        if settings.CURRENT not in settings.IN_ACTOR:
            function()
        elif raygo.is_initialized():
            _setting.run_in_actor(function, {})

    return run


@pytest.fixture
def no_session():
    """No job before the test, and none after it."""
    raygo.shutdown()
    yield
    raygo.shutdown()
