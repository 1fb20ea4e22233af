"""Keeps `import ray` on raygo below `python -m raygo`, even if a launcher replaces $PYTHONPATH.

Python calls `start` as it starts: through raygo-as-ray.start from 3.15 on, and through raygo-as-ray.pth before. This
module is outside the package, so that the other programs of the environment do not pay for importing raygo.
"""

import os
import sys


def start() -> None:
    """Put raygo/_as_ray first on the path, where its sitecustomize.py does the rest. A worker sets its own path."""
    if not os.environ.get("RAYGO_AS_RAY") or "RAYGO_WORKER_FD" in os.environ or sys.path[0].endswith("_as_ray"):
        return
    for entry in sys.path:
        folder = entry if entry.endswith("/_as_ray") else entry + "/raygo/_as_ray"
        if os.path.isdir(folder):
            sys.path.insert(0, folder)
            return
