"""Go programs import this module by its name (sdk/python.go), also those that are built already."""

from raygo._env._program import describe_for_go

__all__ = ["describe_for_go"]
