"""Takes the workers of a job without a working_dir to the folder of `ray start --head`, in which its program runs."""

import contextlib
import os
import sys

FOLDER = "RAY_START_FOLDER"


def enter() -> None:
    """Take a worker there, if its machine has the folder."""
    is_script = "RAYGO_SCRIPT_SOCKET" in os.environ  # a peer would keep all that changes in the script's first folder
    if not is_script:
        with contextlib.suppress(OSError):
            os.chdir(os.environ[FOLDER])
            sys.path.append(os.environ[FOLDER])
