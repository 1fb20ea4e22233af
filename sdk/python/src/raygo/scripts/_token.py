"""`ray get-auth-token`."""

from __future__ import annotations

import sys

from raygo._env import _auth_token
from raygo.scripts._flags import AddParser, Flags, command


def add_commands(add: AddParser) -> None:
    """Add `get-auth-token`."""
    parser = command(add, "get-auth-token", get_auth_token)
    parser.add_argument("--generate", action="store_true", help="create a token in ~/.ray/auth_token if none exists")


def get_auth_token(flags: Flags) -> None:
    """Print the token with which machines join the cluster."""
    token = _auth_token.find()
    if token is None and not flags.generate:
        raise ValueError(
            f"there is no token in ${_auth_token.VARIABLE}, ${_auth_token.PATH_VARIABLE} or "
            f"{_auth_token.default_file()}: add --generate to make one"
        )
    print(token or _auth_token.generate(), end="\n" if sys.stdout.isatty() else "")
