"""Calls by which programs of Ray manage the object store by hand."""

from __future__ import annotations

import gc
from typing import Any

from raygo._calls import _notices
from raygo._objects import _session
from raygo._objects._refs import ObjectRef

memory_summary = _notices.refusing("memory_summary", "use `raygo memory`, or list_objects of raygo.util.state.")


def free(object_refs: ObjectRef[Any] | list[ObjectRef[Any]], local_only: bool = False) -> None:
    """Only log a warning. An object is freed when its last ref is deleted, so a ref always has its value."""
    refs = [object_refs] if isinstance(object_refs, ObjectRef) else object_refs
    if not isinstance(refs, list) or not all(isinstance(ref, ObjectRef) for ref in refs):
        raise TypeError(f"free() takes an ObjectRef or a list of them, got {object_refs!r}")
    if refs:
        _notices.no_effect("free()", "an object is freed when its last ref is gone, so delete the refs")


def global_gc() -> None:
    """Release the objects that only garbage of this process holds. Workers do so whenever they are idle."""
    gc.collect()
    _session.current().tidy()
