"""The command `ray` that launchers find under `python -m raygo`. See docs/learn/launchers.md."""
