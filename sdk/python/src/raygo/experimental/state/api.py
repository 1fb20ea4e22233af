"""The functions of `util.state`, under their earlier name."""

from raygo.util import state


def __getattr__(name: str) -> object:
    if name not in state.__all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(state, name)
