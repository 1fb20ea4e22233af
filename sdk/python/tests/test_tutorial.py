"""Types the indented commands of docs/learn/tutorial.md into one shell, and waits where a reader would."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

import pytest
from peers import free_port, until, write

PAGE = (Path(__file__).resolve().parents[3] / "docs/learn/tutorial.md").read_text()
ANSWER = "5,761,455 primes below 100,000,000"

# While the folder "held" is there, a task signs in and waits. So the kill always hits a task that runs.
HOLD = """\
    import contextlib, os, time
    with contextlib.suppress(FileNotFoundError):
        open(os.path.join({held!r}, raygo.get_runtime_context().get_node_id()), "w").close()
    while os.path.exists({held!r}):
        time.sleep(0.05)
"""


class Terminal:
    """A shell of a new user, which ends at the first command that fails.

    Its PATH has only what the wheel was installed beside, so it finds no Go.
    """

    def __init__(self, home):
        self.home = home
        self.folder = home / "primes"
        self.folder.mkdir()
        search = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        programs = [sys.executable, shutil.which("raygo", path=search)]
        env = os.environ | {
            "HOME": str(home),
            "XDG_DATA_HOME": str(home / ".local/share"),
            "XDG_RUNTIME_DIR": tempfile.mkdtemp(dir=home),
            "PATH": os.pathsep.join(map(os.path.dirname, programs)),
        }
        with (home / "screen").open("a") as screen:
            streams = {"stdin": subprocess.PIPE, "stdout": screen, "stderr": screen}
            bash = [shutil.which("bash"), "-e"]
            self.shell = subprocess.Popen(bash, cwd=self.folder, env=env, start_new_session=True, **streams)

    def screen(self):
        text = (self.home / "screen").read_text()
        assert self.shell.poll() is None, text
        return text

    def type(self, command):
        """Returns what was printed until the next prompt."""
        start = len(self.screen())
        self.shell.stdin.write(f"{command}\necho PROMPT\n".encode())
        self.shell.stdin.flush()
        until(lambda: "PROMPT" in self.screen()[start:])
        return self.screen()[start:]

    def close(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, signal.SIGKILL)
        self.shell.communicate()


@pytest.fixture
def terminal():
    # The path of a socket must be short.
    folder = tempfile.TemporaryDirectory(prefix="raygo-test-", dir="/tmp", ignore_cleanup_errors=True)
    with folder as home, contextlib.closing(Terminal(Path(home))) as terminal:
        yield terminal


def commands():
    """The page's commands, with a free port, no browser, and the small count in place of the large one."""
    text = re.sub(r"```.*?```", "", PAGE, flags=re.DOTALL)
    text = text.replace("4001", str(free_port()))
    text = text.replace("raygo dashboard", "raygo dashboard --no-browser").replace("10_000_000_000", "100_000_000")
    return re.findall(r"^    (\S.*)", text, re.MULTILINE)


def test_the_tutorial_can_be_followed(terminal):
    left = commands()

    def type_through(word):
        while word not in left[0]:
            terminal.type(left.pop(0))
        return terminal.type(left.pop(0))

    held = terminal.home / "held"
    program = re.search(r"```python\n(.*?)```", PAGE, re.DOTALL)[1]
    write(terminal.folder, {"primes.py": program.replace("    return ", HOLD.format(held=str(held)) + "    return ")})
    assert ANSWER in PAGE
    assert ANSWER in type_through("python primes.py")

    for peers in (1, 2, 3):
        type_through("raygo-peer")
        until(lambda peers=peers: terminal.screen().count('"ready":true') == peers)
    until(lambda: "Peers: 3 alive" in terminal.type("raygo status"))
    assert ANSWER in type_through("python primes.py")

    type_through("raygo dashboard")
    address = until(lambda: re.search(r"(http://127\.0\.0\.1\S+)\s", terminal.screen()))[1]
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
    with browser.open(address) as page:
        assert b"<title>" in page.read()

    held.mkdir()
    start = len(terminal.screen())
    type_through("python primes.py")
    until(lambda: len(list(held.iterdir())) == 3)
    type_through("kill -9")
    held.rename(terminal.home / "released")
    type_through("wait")
    assert ANSWER in terminal.screen()[start:]
    assert terminal.screen()[start:].count("tasks ran on") <= 2

    assert ANSWER in type_through("raygo logs")
    type_through("kill")
    terminal.type("wait")
    assert not left
