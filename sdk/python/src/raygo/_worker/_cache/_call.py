"""Confirms a cached result, or describes what a new one depends on. internal/ipc/memo.go has the protocol."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import json
import os
import pickle
import struct
import sys
import zlib
from collections.abc import Callable
from typing import Any, NamedTuple

from raygo._calls import _inputs
from raygo._calls._fingerprint import IncomparableError
from raygo._env import _digests
from raygo._objects import _cached, _class_names, _repeatable
from raygo._objects._attempt import Function
from raygo._protocol import _wire
from raygo._worker._cache import _looks, _modules, _reads
from raygo._worker._cache._looks import Look

_DIGEST = 32  # bytes
_BATCH = struct.Struct("<QB")  # and the number of offers
_PROMISE = -1  # the key under which a worker keeps its _Promise in a MemoClass

# The files that this worker has read although the call that read them had not declared them, with their versions. It
# may have kept their content, so a result is stored only if its call declares them all.
_undeclared: dict[str, _reads.Version] = {}
_packages = functools.cache(_digests.of_packages)


class _Conditions(NamedTuple):
    """What a result depends on beyond its key. These are the conditions of a MemoNote."""

    # The paths among the arguments, or None if only the arguments themselves can tell them in a later job.
    arguments: list[str] | None
    # The paths in the result. Without `inputs`, also the files that the call has read.
    others: list[str]
    # One for each declared input, and then for each of the paths above.
    stamps: list[str]
    modules: list[tuple[str, str, str]]  # see `Modules.uncovered`
    packages: str  # the digest of the worker's, if that is not the one in the key


class _Promise:
    """What the MemoClass says of a function. One that Go calls has no Python code in its key."""

    def __init__(self, memo_class: dict[int, Any]) -> None:
        python = memo_class.get(_wire.MEMO_PYTHON)
        fields: tuple[str, dict[str, str], bytes] = pickle.loads(python) if python else ("", {}, b"")
        self.packages, sources, self.pickled_inputs = fields
        self.modules = _modules.Modules(sources)
        self.is_declared = bool(memo_class.get(_wire.MEMO_DECLARED))

    @functools.cached_property
    def inputs(self) -> Callable[..., Any]:
        """The function in the option. Load the cached one first, which may bring the modules of both."""
        function: Callable[..., Any] = pickle.loads(self.pickled_inputs)
        return function


class Call:
    """One attempt of a call with a version."""

    def __init__(self, memo_class: dict[int, Any], description: bytes, load: Callable[[], tuple[Function, Any, Any]]):
        """`load` returns the function, its positional arguments and its keywords."""
        if _PROMISE not in memo_class:
            memo_class[_PROMISE] = _Promise(memo_class)
        self._promise: _Promise = memo_class[_PROMISE]
        self._declared, self._batch, self._offers = _parse(description)
        self._loader = load
        self._loaded: tuple[Function, Any, Any] | None = None
        self._arguments: list[str] = []  # the paths among them, once they are loaded
        self._folder = _working_dir()  # The function may leave it.
        self._refusal = self._changed = ""
        self._note_undeclared(_reads.take(), [])

    def confirm(self) -> bytes:
        """Return the digest of an offer whose conditions hold, or no bytes."""
        for offer in self._offers:
            self._changed = self._changed_in(_Conditions(*json.loads(zlib.decompress(offer))))
            if not self._changed:
                return hashlib.sha256(offer).digest()
        return b""

    def run(self, finish: Callable[[Function, Any], None]) -> bytes:
        """Call the function, and give its result to `finish`. Return the fields of the MemoNote."""
        function, args, kwargs = self._load()
        looks: list[Look] = []
        try:
            looks += [_looks.before_call(self._path(name)) for name in (*self._declared, *self._arguments)]
        except Exception as error:
            self._refuse(error)
        for index, look in enumerate(looks):
            look.note_use(is_declared=index < len(self._declared))
        _cached.paths.clear()
        _cached.unnamed.clear()
        _class_names.of_this_call.clear()
        conditions = b""
        try:
            finish(function, function.call(*args, **kwargs))
        except BaseException:
            self._note_undeclared(_reads.take(), looks)
            raise
        try:
            conditions = self._describe(looks, _reads.take())
        except Exception as error:  # the call has succeeded all the same
            self._refuse(error)
        texts = [text.encode(errors="backslashreplace") for text in (self._refusal, self._changed)]
        return b"".join(_wire.U32.pack(len(field)) + field for field in (conditions, *texts))

    def _load(self) -> tuple[Function, Any, Any]:
        """Load the function and the arguments, and learn the inputs that depend on those."""
        if self._loaded is None:
            _, args, kwargs = self._loaded = self._loader()
            named = (getattr(sys.modules.get(module), name, None) for module, name in list(_reads.current().unpickled))
            try:
                self._arguments = _cached.paths_in((args, kwargs)) if any(map(_cached.is_path_class, named)) else []
            except Exception as error:
                self._refuse(error)
            if self._promise.pickled_inputs:
                self._declared = _inputs.returned_names(self._promise.inputs(*args, **kwargs))
        return self._loaded

    def _refuse(self, error: Exception) -> None:
        self._refusal = self._refusal or str(error) or repr(error)

    def _path(self, name: str) -> str:
        return _reads.absolute(os.path.expanduser(name), self._folder)

    def _changed_in(self, conditions: _Conditions) -> str:
        """Name something that is no longer as the conditions say, or return ""."""
        if conditions.packages and conditions.packages != _packages():
            return "Python or a package of its worker"
        for name, file, digest in conditions.modules:
            if not _modules.is_unchanged(name, file, digest):
                return f"the module {name}"
        arguments = conditions.arguments
        if arguments is None:
            self._load()
            arguments = self._arguments
        names = [*self._declared, *arguments, *conditions.others]
        if len(names) != len(conditions.stamps):
            return "the list of its inputs"
        looks = []
        for name, stamp in zip(names, conditions.stamps, strict=True):
            try:
                looks.append(look := _looks.for_offer(self._path(name), self._batch / 1e9))
            except (IncomparableError, OSError):
                return name
            if stamp not in (look.content, look.untouched):
                return name
        if self._loaded:  # The function in `inputs` may have read some of them.
            self._note_undeclared(_reads.take(), looks)
        return ""

    def _describe(self, before: list[Look], use: _reads.Use) -> bytes:
        """Return the result's conditions, or none if its key says all. Raises an error if it must not be stored."""
        promise, others = self._promise, list(_cached.paths)
        if not promise.is_declared:  # Even within a job, a file may change.
            others += sorted(path.removeprefix(f"{self._folder}/") for path in use.read - use.written)
        after, left = before, []
        try:
            after = list(map(_looks.after_call, before))
            left = [Look(self._path(name)) for name in others]
        finally:
            self._note_undeclared(use, after + left)
        self._check(before, after, left, use)

        packages = "" if _packages() == promise.packages else _packages()
        stamps = [
            look.untouched if look is earlier else look.content for earlier, look in zip(before, after, strict=True)
        ]
        stamps += [look.content for look in left]
        if not (stamps or promise.pickled_inputs or promise.modules.uncovered or packages):
            return b""
        # The key of a submitted job has the original of a path in the job's copy of its folder.
        may_move = _repeatable.HOME in os.environ and any(map(os.path.isabs, self._arguments))
        arguments = None if promise.pickled_inputs or may_move else self._arguments
        conditions = _Conditions(arguments, others, stamps, promise.modules.uncovered, packages)
        return zlib.compress(json.dumps(conditions).encode(), 1)

    def _check(self, before: list[Look], after: list[Look], left: list[Look], use: _reads.Use) -> None:
        """Raise IncomparableError if the result may have come from other files than the looks describe."""
        if _cached.unnamed:
            raise IncomparableError(
                f"its result has a {_cached.unnamed[0]}, whose class came from another task, or equals an earlier one: "
                "define that once, at the top level and under its own name"
            )
        self._promise.modules.update()
        if self._promise.is_declared:
            scripts = {path: _reads.version(path) for path in self._promise.modules.scripts}
            for path, version in (_undeclared | scripts).items():
                if not _is_among(path, version, after + left):
                    raise IncomparableError(f"its worker has read {self._shown(path)}, which inputs does not list")
        outputs = use.written - use.read
        for index, (earlier, look) in enumerate(zip(before, after, strict=True)):
            is_output = index >= len(self._declared) and not earlier.files  # a Path at which there was nothing yet
            if earlier.content != look.content and not is_output:
                changed = {path for path, _ in earlier.files.items() ^ look.files.items()} or {look.path}
                if changed - outputs:
                    raise IncomparableError(f"{self._shown(min(changed - outputs))} has changed during the call")
        for look in after + left:
            for path in look.outdated:
                if path not in outputs and _reads.versions.get(path) != look.files[path]:
                    raise IncomparableError(
                        f"{self._shown(path)} has changed since its worker read it, or may have read it"
                    )

    def _note_undeclared(self, use: _reads.Use, looks: list[Look]) -> None:
        for path in use.to_declare if self._promise.is_declared else ():
            version = _reads.versions.get(path)
            if not _is_among(path, version, looks) and len(_undeclared) < _reads.MAX_FILES:
                _undeclared[path] = version

    def _shown(self, path: str) -> str:
        return path.removeprefix(f"{self._folder}/")


def _is_among(path: str, version: _reads.Version, looks: list[Look]) -> bool:
    """A link gives a file another path, but not another version."""
    return any(path in look.files for look in looks) or any(version in look.versions for look in looks)


def _working_dir() -> str:
    with contextlib.suppress(FileNotFoundError):
        return os.getcwd()
    return "/"


def _parse(description: bytes) -> tuple[list[str], int, list[bytes]]:
    """Return the inputs, the batch and the offers of a MemoCall."""
    _, at = _wire.read_ids(description, _DIGEST + 1)
    names, at = _sized(description, at)
    batch, count = _BATCH.unpack_from(description, at)
    at += _BATCH.size
    offers = []
    for _offer in range(count):
        offer, at = _sized(description, at)
        offers.append(offer)
    return os.fsdecode(names).split("\0")[:-1], batch, offers


def _sized(data: bytes, at: int) -> tuple[bytes, int]:
    end = at + 4 + _wire.U32.unpack_from(data, at)[0]
    return bytes(data[at + 4 : end]), end
