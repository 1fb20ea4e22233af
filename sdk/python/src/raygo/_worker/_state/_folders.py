"""Saves paths so that they hold at any peer. The job's folder has another path at each."""

from __future__ import annotations

import os

_JOB = os.getcwd()  # This module is imported before the actor's constructor runs.


def relative(path: str) -> str:
    """Return a path relative to the job's folder, if it lies in that."""
    return path.removeprefix(os.path.join(_JOB, ""))


def made(folder: str) -> str:
    """Undo `relative` for a folder, and create that if this machine lacks it."""
    folder = os.path.join(_JOB, folder)
    os.makedirs(folder, exist_ok=True)
    return folder
