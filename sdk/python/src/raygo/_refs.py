"""Pickles that a detached job or a file keeps name these classes by this module."""

from raygo._objects._refs import CompletionRef, DynamicObjectRefGenerator, ObjectRef

__all__ = ["CompletionRef", "DynamicObjectRefGenerator", "ObjectRef"]
