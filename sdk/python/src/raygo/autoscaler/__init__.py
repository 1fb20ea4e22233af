"""Lets a program ask `raygo up` for machines."""

from raygo.autoscaler import sdk

__all__ = ["sdk"]
