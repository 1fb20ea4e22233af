"""raygo has no Ray Client. Libraries ask `ray.util.client.ray.is_connected()` to learn whether they run under it."""

from types import SimpleNamespace

ray = SimpleNamespace(is_connected=lambda: False)
