"""Makes the private peer of `init` a head that other machines can join, if the user has named Ray's token.

Frameworks with their own launchers begin so, and hand the address to `ray start` on other machines.
"""

from __future__ import annotations

from collections.abc import Sequence

from raygo._calls import _notices
from raygo._driver import _credentials, _peer, _started
from raygo._env import _auth_token


def secret() -> str | None:
    """Return the token if a variable names it. The default file opens no port, since it may only lie about."""
    if not _auth_token.is_named() or _credentials.are_in_variables():
        return None
    try:
        return _credentials.shared_secret()
    except (OSError, ValueError) as error:
        _notices.warn(f"no other machine can join this program's peer: {error}")
        return None


class Head(_peer.PrivatePeer):
    """A private peer that admits whoever has the token. Without a `host` it listens on all addresses."""

    def __init__(self, flags: Sequence[str], temp_dir: str | None, token: str, host: str | None) -> None:
        ip = next(iter(_started.ips_of(host)), host) if host else "0.0.0.0"
        with _credentials.hidden_folder() as folder:
            opening = [_credentials.key_flag(folder, token), f"--listen={_started.host_port(ip, 0)}"]
            super().__init__([*flags, *opening], temp_dir)
        addresses = [address.split("/") for address in self.ready["addrs"] if "/tcp/" in address]  # /ip4/IP/tcp/PORT
        best = min(addresses, key=lambda parts: _started.is_local(parts[2]))
        self.head_address = _started.host_port(best[2], int(best[4]))
        _started.heads_of_init[self.head_address] = self.address

    def stop(self) -> None:
        """End the peer and wait for it."""
        _started.heads_of_init.pop(self.head_address, None)
        super().stop()
