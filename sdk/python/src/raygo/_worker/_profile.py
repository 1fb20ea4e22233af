"""Has py-spy sample this process, for `raygo profile`. The Go type ipc.Profile has the protocol.

The worker starts py-spy itself, so that it comes from the job's environment and has no more rights than the job.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

from raygo import _platform
from raygo._objects._session import Session
from raygo._protocol import _cbor, _wire

_SECONDS = 1  # field of ipc.ProfileRequest
_PROFILE = 3  # of ipc.Stack
_FOLDED, _RATE, _ERROR = 2, 3, 4  # of ipc.Profile
_MAX_PROFILE = 1 << 20
_SAMPLES_PER_SECOND = 100
_EXTRA_SECONDS = 12  # for py-spy to start and to end
_MISSING = "py-spy is not installed there: run `pip install py-spy`, or add it to the job's runtime_env"


def start(worker: Session, request: bytes) -> None:
    """Answer a request for a profile in the background."""
    seconds = _cbor.loads(bytes(request))[_SECONDS]

    def answer() -> None:
        profile: dict[int, object]
        try:
            profile = {_FOLDED: _sample(seconds), _RATE: _SAMPLES_PER_SECOND}
        except (OSError, subprocess.SubprocessError) as error:
            profile = {_ERROR: str(error)}
        worker.send(_wire.frame(_wire.STACK, _cbor.dumps({_PROFILE: profile})))

    threading.Thread(target=answer, name="raygo-profile", daemon=True).start()


def _find_sampler() -> str:
    """Look for py-spy beside the interpreter, in the environments whose packages it sees, and on the PATH."""
    folders = [os.path.dirname(sys.executable)]
    folders += [os.path.join(path, "../../../bin") for path in sys.path if path.endswith("site-packages")]
    sampler = shutil.which("py-spy", path=os.pathsep.join([*folders, *os.get_exec_path()]))
    if sampler is None:
        raise FileNotFoundError(_MISSING)
    return sampler


def _sample(seconds: int) -> str:
    with tempfile.TemporaryDirectory() as folder:
        output = Path(folder, "profile")
        command = [_find_sampler(), "record", "--nonblocking", "--full-filenames", "--format=raw", f"--output={output}"]
        command += [f"--pid={os.getpid()}", f"--duration={seconds}", f"--rate={_SAMPLES_PER_SECOND}"]
        _platform.let_children_trace()
        ended = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, timeout=seconds + _EXTRA_SECONDS, check=False
        )
        if not output.exists():
            raise OSError(f"py-spy failed: {ended.stderr.decode(errors='replace').strip()}")
        stacks = output.read_bytes().decode(errors="replace").splitlines(keepends=True)
    text = "".join(stack for stack in stacks if __file__ not in stack)  # without the thread that runs this
    return text[: _MAX_PROFILE + 1]  # the peer refuses a longer one
