"""Recognizes random generators. A pickle has a generator's state, so all its copies draw the same numbers."""

from __future__ import annotations

import sys

# The generator behind the functions of each library, as `pkgutil.resolve_name` takes it, by the name of its class.
GLOBAL = {
    "random.Random": "random:_inst",
    "numpy.random.mtrand.RandomState": "numpy.random.mtrand:_rand",
    "torch._C.Generator": "torch:default_generator",
}


def global_name(value: object) -> str | None:
    """Return the name of a library's global generator. For any other value, return None."""
    name = GLOBAL.get(_class_of(value), "")
    module, _, attribute = name.partition(":")
    return name if name and getattr(sys.modules.get(module), attribute, None) is value else None


def is_generator(value: object) -> bool:
    """Say whether a value is a generator of Python, numpy or torch."""
    return _class_of(value) in (*GLOBAL, "numpy.random._generator.Generator")


def _class_of(value: object) -> str:
    return f"{type(value).__module__}.{type(value).__name__}"
