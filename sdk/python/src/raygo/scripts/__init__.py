"""The command `ray` that launchers find under `python -m raygo`. See docs/launchers.md."""
