"""Ray's other name for `rpdb`."""

from raygo.util.rpdb import set_trace

__all__ = ["set_trace"]
