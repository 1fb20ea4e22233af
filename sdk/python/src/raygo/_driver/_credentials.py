"""By what a peer that Python starts enters a cluster. Secrets reach it in files, never in its arguments."""

from __future__ import annotations

import contextlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

from raygo._driver import _peer, _started
from raygo._driver._started import Node
from raygo._env import _auth_token

ADVICE = (
    "Give this machine the $RAY_AUTH_TOKEN that the head has, or name a copy of the file that `ray start --head` "
    "printed in $RAYGO_JOIN_FILE"
)


def are_in_variables() -> bool:
    """Say whether one of raygo's own variables names a key or a token. Peers read those by themselves."""
    return any(map(os.environ.get, _started.CREDENTIALS))


def shared_secret() -> str | None:
    """Return Ray's token, if there is one and it is to be used."""
    return None if _auth_token.is_disabled() else _auth_token.find()


def exist() -> bool:
    """Return whether this process was given the means to enter some cluster."""
    return are_in_variables() or shared_secret() is not None


def secret_for(head: Node | None) -> str | None:
    """Return Ray's token if this machine joins by that. `head` is the head's record, where the home is shared.

    The default file yields to a record. It serves all of the user's clusters, and a record names one.
    """
    if are_in_variables() or (head and not _auth_token.is_named()):
        return None
    return shared_secret()


@contextlib.contextmanager
def hidden_folder() -> Iterator[Path]:
    """Give a temporary folder that tasks on this machine cannot see, for a secret that a peer reads at its start."""
    hidden = Path(_peer.default_address().removeprefix("unix://")).parent
    hidden.mkdir(0o700, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=hidden if hidden.lstat().st_uid == os.getuid() else None) as folder:
        yield Path(folder)


def key_flag(folder: Path, secret: str | None) -> str:
    """Put a cluster's key into a private folder, and return the flag for it. Without a secret it is a new one."""
    file = str(folder / "cluster.key")
    _peer.command("cluster", "create", file, *(["--from-secret"] if secret else []), stdin=secret or "")
    return f"--cluster-key={file}"


def token_flag(folder: Path, token: str) -> str:
    """Put a join token into a private folder, and return the flag for it."""
    file = folder / "token"
    file.touch(0o600)
    file.write_text(token)
    return f"--join-file={file}"
