"""The setup hook of a job that runs in the folder of `ray start --head`, and not in a copy of one."""

import contextlib
import os
import sys

FOLDER = "RAY_START_FOLDER"


def enter() -> None:
    """Take a worker there, if its machine has the folder."""
    if "RAYGO_SCRIPT_SOCKET" not in os.environ:  # a peer would keep all that changes in the script's first folder
        with contextlib.suppress(OSError):
            os.chdir(os.environ[FOLDER])
            sys.path.append(os.environ[FOLDER])
