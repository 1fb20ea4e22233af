"""Keeps these classes importable from here, since the pickles that a detached job or a file keeps name them so."""

from raygo._objects._refs import CompletionRef, DynamicObjectRefGenerator, ObjectRef

__all__ = ["CompletionRef", "DynamicObjectRefGenerator", "ObjectRef"]
