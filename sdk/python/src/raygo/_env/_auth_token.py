"""Ray's token: one secret that a launcher gives to all machines of a cluster, and to its clients.

It is looked for where Ray looks. No error of this module shows it.
"""

from __future__ import annotations

import codecs
import contextlib
import os
import re
import secrets
import tempfile
from pathlib import Path

VARIABLE = "RAY_AUTH_TOKEN"
PATH_VARIABLE = "RAY_AUTH_TOKEN_PATH"

# Whoever dials a peer learns enough to try tokens at leisure. internal/network/member has the same bounds.
_SHORTEST = 32
_LONGEST = 4096
_ADVICE = "Remove it, and make one with `ray get-auth-token --generate`"


def default_file() -> Path:
    """Return the file that holds the token unless a variable says otherwise."""
    return Path(os.path.expanduser("~/.ray/auth_token"))


def is_disabled() -> bool:
    """Say whether the user has turned Ray's tokens off. That opens nothing: raygo's own checks remain."""
    return os.environ.get("RAY_AUTH_MODE", "").strip().lower() == "disabled"


def is_named() -> bool:
    """Say whether a variable has the token or names its file."""
    return bool(os.environ.get(VARIABLE, "").strip() or os.environ.get(PATH_VARIABLE))


def find() -> str | None:
    """Return the token of $RAY_AUTH_TOKEN, of the file $RAY_AUTH_TOKEN_PATH, or of the default file, in that order.

    Raises ValueError if it is unfit, and OSError if its file cannot be read.
    """
    given = os.environ.get(VARIABLE, "")
    if given.strip():
        return _checked(given, f"${VARIABLE}")
    named = os.environ.get(PATH_VARIABLE)
    if named:
        return _read(Path(os.path.expanduser(named)))
    is_hidden = "RAYGO_TASK_ISOLATION" in os.environ  # a task finds the file empty or closed
    return _read(default_file()) if os.path.exists(default_file()) and not is_hidden else None


def generate() -> str:
    """Put a new token into the default file. Machines that share it and do so at once all get the same one."""
    file = default_file()
    file.parent.mkdir(0o700, parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile("w", dir=file.parent) as new:
        new.write(secrets.token_hex(32))
        new.flush()
        os.fsync(new.fileno())
        with contextlib.suppress(FileExistsError):
            os.link(new.name, file)
    return _read(file)


def _read(path: Path) -> str:
    try:
        with open(path, "rb") as file:
            data = file.read(4 * _LONGEST)
    except OSError as error:
        raise OSError(f"cannot read the token in {path}: {error.strerror}") from None
    is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))  # as PowerShell's > writes it
    return _checked(data.decode("utf-16" if is_wide else "utf-8-sig", errors="replace"), str(path))


def _checked(text: str, source: str) -> str:
    token = text.strip()
    if not token:
        raise ValueError(f"{source} is empty, and should have a token. {_ADVICE}")
    if len(token) < _SHORTEST:
        raise ValueError(
            f"the token in {source} is short enough to guess: it needs {_SHORTEST} characters or more. {_ADVICE}"
        )
    if len(token) > _LONGEST or not re.fullmatch(r"[ -~]+", token):  # it must fit into a header of HTTP
        raise ValueError(f"the token in {source} is not one line of up to {_LONGEST} ASCII characters. {_ADVICE}")
    return token
