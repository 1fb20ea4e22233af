"""Pickled exceptions that a detached job keeps name this function by this module."""

from raygo._protocol._failures import _without_init

__all__ = ["_without_init"]
