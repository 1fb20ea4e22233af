"""Graphs of calls. `raygo.dag` is the public name of these classes."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, NoReturn

from raygo._calls._notices import NO_ACTORS


class DAGInputData(NamedTuple):
    """What `execute` was called with."""

    args: tuple[Any, ...]
    kwargs: dict[str, Any]


class DAGNode:
    """A step of a graph. Its arguments may be other steps, also inside lists, tuples and dicts."""

    def __init__(self, args: Sequence[Any] = (), kwargs: Mapping[str, Any] | None = None) -> None:
        self._args = tuple(args)
        self._kwargs = dict(kwargs or {})

    def get_args(self) -> tuple[Any, ...]:
        """Return the positional arguments that were bound."""
        return self._args

    def get_kwargs(self) -> dict[str, Any]:
        """Return the keywords that were bound."""
        return dict(self._kwargs)

    def execute(self, /, *args: Any, **kwargs: Any) -> Any:
        """Call each function that this step needs, once, and return this step's ref without waiting.

        The arguments are what the graph's InputNode stands for.
        """
        given = DAGInputData(args, kwargs)
        results: dict[DAGNode, Any] = {}
        todo = [self]  # a chain may be longer than the stack is deep
        while todo:
            node = todo[-1]
            if missing := [each for each in node._inputs() if each not in results]:
                todo += reversed(missing)
                continue
            todo.pop()
            if node not in results:
                bound = _replaced((node._args, node._kwargs), results.__getitem__)
                results[node] = node._run(bound[0], bound[1], given)
        return results[self]

    def experimental_compile(self, *_args: object, **_kwargs: object) -> NoReturn:
        """Raise NotImplementedError: compiled graphs are made of actors."""
        raise NotImplementedError(f"experimental_compile(): {NO_ACTORS}")

    def _inputs(self) -> Iterator[DAGNode]:
        found: list[DAGNode] = []
        _replaced((self._args, self._kwargs), found.append)
        return iter(found)

    def _run(self, args: tuple[Any, ...], kwargs: dict[str, Any], given: DAGInputData) -> Any:
        raise NotImplementedError

    def __reduce__(self) -> NoReturn:
        raise TypeError("a DAGNode cannot be sent to a task: bind it as an argument, or in a plain list, tuple or dict")


class FunctionNode(DAGNode):
    """A call of a remote function. `function.bind(...)` makes one."""

    def __init__(self, function: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
        super().__init__(args, kwargs)
        self._function = function

    def get_options(self) -> dict[str, Any]:
        """Return the options of the call."""
        return dict(self._function._default_options)

    def _run(self, args: tuple[Any, ...], kwargs: dict[str, Any], given: DAGInputData) -> Any:
        return self._function.remote(*args, **kwargs)


class InputNode(DAGNode):
    """Stands for the argument of `execute`. If there are several, `node[0]` and `node.name` pick one."""

    def __init__(self, *, input_type: object = None) -> None:
        super().__init__()

    def __enter__(self) -> InputNode:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def __getitem__(self, key: int | str) -> InputAttributeNode:
        return InputAttributeNode(self, key, attribute=False)

    def __iter__(self) -> NoReturn:  # or __getitem__ would be called without end
        raise TypeError("an InputNode has no length: pick arguments as node[0] and node[1]")

    def __getattr__(self, name: str) -> InputAttributeNode:
        if name.startswith("_"):
            raise AttributeError(name)
        return InputAttributeNode(self, name, attribute=True)

    def _run(self, args: tuple[Any, ...], kwargs: dict[str, Any], given: DAGInputData) -> Any:
        return given.args[0] if len(given.args) == 1 and not given.kwargs else given


class InputAttributeNode(DAGNode):
    """One of several arguments of `execute`, or an item or attribute of its only one."""

    def __init__(self, source: InputNode, key: int | str, attribute: bool) -> None:
        super().__init__((source,))
        self.key = key
        self._attribute = attribute

    def _run(self, args: tuple[Any, ...], kwargs: dict[str, Any], given: DAGInputData) -> Any:
        (value,) = args
        if value is given:
            return given.args[self.key] if isinstance(self.key, int) else given.kwargs[self.key]
        return getattr(value, str(self.key)) if self._attribute else value[self.key]


class MultiOutputNode(DAGNode):
    """Ends a graph that has several results. `execute` returns a list of refs."""

    def __init__(self, args: Sequence[DAGNode]) -> None:
        if not isinstance(args, (list, tuple)):
            raise ValueError(f"MultiOutputNode takes a list of nodes, got {args!r}")
        super().__init__(args)

    def _run(self, args: tuple[Any, ...], kwargs: dict[str, Any], given: DAGInputData) -> Any:
        return list(args)


def _replaced(value: Any, replace: Callable[[DAGNode], Any]) -> Any:
    if isinstance(value, DAGNode):
        return replace(value)
    if type(value) in (list, tuple):
        return type(value)(_replaced(item, replace) for item in value)
    if type(value) is dict:
        return {key: _replaced(item, replace) for key, item in value.items()}
    return value
