"""Tells functions apart where their names do not: closures, decorators and wrappers share names.

Every process of a job must come to the same answer, whether it has imported the function or unpickled it. So
the answers are made of code and values, and never of addresses, paths or pickles.
"""

from __future__ import annotations

import contextlib
import functools
import sys
import types
import zlib
from collections import deque
from collections.abc import Callable, Iterable

_MOST_PARTS = 1000  # of one function's captured values; what lies beyond does not count
_PLAIN = (str, bytes, int, float, complex, bool, type(None))


def of_code(function: Callable[..., object]) -> str:
    """Name a function's code, with that of the functions that it wraps. Peers learn run times and sizes by it."""
    return _describe(function, with_values=False)


def of_function(function: Callable[..., object]) -> str:
    """Name a function together with the values that it has captured. Its declared limit goes by this."""
    name = _name(function)
    return name if _is_importable(function) else _describe(function, with_values=True)


def of_class(cls: object) -> str:
    """Name the code of a class, with its bases and the functions and classes of its module that it uses.

    Comments, line numbers and the values of variables do not count, so each run of a program gives the same answer.
    Change the length together with these rules: a stored actor's digest is compared only if it is as long.
    """
    import hashlib  # workers start faster without these

    from raygo._calls._definitions import CodeOnly
    from raygo._calls._fingerprint import IncomparableError

    try:
        return hashlib.sha256(CodeOnly(lambda _ref: None, cls).whole(cls)).hexdigest()[:32]
    except IncomparableError:
        return ""


def _name(thing: object) -> str:
    named = thing if isinstance(getattr(thing, "__qualname__", None), str) else type(thing)
    return f"{getattr(named, '__module__', '')}.{getattr(named, '__qualname__', '')}"


def _is_importable(function: object) -> bool:
    """Say whether each process finds the function under its name. What it has captured may then differ."""
    module = getattr(function, "__module__", None)
    if module in (None, "__main__"):
        return False
    found = getattr(sys.modules.get(str(module)), "__dict__", {}).get(getattr(function, "__qualname__", None))
    return found is function or (_is_raygos(found) and getattr(found, "__wrapped__", None) is function)


def _is_raygos(value: object) -> bool:
    return str(type(value).__module__).partition(".")[0] == "raygo"


def _describe(function: object, with_values: bool) -> str:
    words: list[str] = []
    waiting, followed = deque([function]), set()
    while waiting and len(words) < _MOST_PARTS:
        part = waiting.popleft()
        word, inner = _of_callable(part) or (_of_value(part) if with_values else (_name(part), ()))
        words.append(word)
        if isinstance(part, types.FunctionType):
            if part in followed:
                continue  # it calls itself
            followed.add(part)
        for each, _ in zip(inner, range(_MOST_PARTS), strict=False):
            if with_values or type(each) in (types.FunctionType, types.MethodType, functools.partial):
                waiting.append(each)
    text = "\0".join(words).encode(errors="backslashreplace")
    return f"{_name(function)[-100:]}#{zlib.crc32(text):08x}{zlib.adler32(text):08x}"


def _of_callable(part: object) -> tuple[str, Iterable[object]] | None:
    """Describe a function, and list what it has captured."""
    if isinstance(part, functools.partial):
        return "partial", [part.func, *part.args, *part.keywords.values()]
    if isinstance(part, types.MethodType):
        return "method", [part.__func__, part.__self__]
    if not isinstance(part, types.FunctionType):
        return None
    captured = [*(part.__defaults__ or ()), *(part.__kwdefaults__ or {}).values()]
    for cell in part.__closure__ or ():
        with contextlib.suppress(ValueError):  # the variable has no value yet
            captured.append(cell.cell_contents)
    code = part.__code__
    return f"{code.co_name} {code.co_firstlineno} {code.co_names}", captured


def _of_value(part: object) -> tuple[str, Iterable[object]]:
    """Describe a captured value, and list its parts."""
    if isinstance(part, str | bytes):
        return f"{len(part)} {part[:1000]!r}", ()
    if type(part) is int:
        return hex(part), ()  # `repr` refuses long ones
    if type(part) in _PLAIN:
        return repr(part), ()
    if isinstance(part, dict):
        return "dict", part.items()
    if isinstance(part, list | tuple):
        return "list", part
    if isinstance(part, set | frozenset):  # each process has another order
        return "set", sorted((each for each in part if type(each) in _PLAIN), key=repr)
    if isinstance(part, type | types.BuiltinFunctionType):
        return _name(part), ()
    if _is_raygos(part) and type(part).__repr__ is not object.__repr__:  # a ref, a handle or a remote function
        return repr(part), ()
    try:
        return _name(type(part)), part.__reduce_ex__(5)[1:3]
    except Exception:
        return _name(type(part)), ()
