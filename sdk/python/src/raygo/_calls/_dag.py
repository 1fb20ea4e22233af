"""Graphs of calls. `raygo.dag` is the public name of these classes."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, NoReturn

from raygo._protocol._dicts import DICTS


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
        """Raise NotImplementedError."""
        raise NotImplementedError("experimental_compile(): raygo has no compiled graphs. Use execute().")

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


class ClassNode(DAGNode):
    """An actor, which each `execute` starts. `Class.bind(...)` makes one, and `node.method.bind(...)` a call of it."""

    def __init__(self, cls: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
        super().__init__(args, kwargs)
        if any(isinstance(node, (InputNode, InputAttributeNode)) for node in self._inputs()):
            raise ValueError("an actor is made once for all inputs, so its constructor cannot take an InputNode")
        self._cls = cls
        self._last_call: DAGNode | None = None

    def get_options(self) -> dict[str, Any]:
        """Return the options of the actor."""
        return dict(self._cls._default_options)

    def __getattr__(self, name: str) -> _UnboundMethod:
        if name.startswith("_"):
            raise AttributeError(name)
        getattr(self._cls.__ray_actor_class__, name)  # raises if there is no such method
        return _UnboundMethod(self, name, {})

    def _run(self, args: tuple[Any, ...], kwargs: dict[str, Any], given: DAGInputData) -> Any:
        return self._cls.remote(*args, **kwargs)


class _UnboundMethod:
    """A method of a ClassNode."""

    def __init__(self, actor: ClassNode, name: str, options: dict[str, Any]) -> None:
        self._actor, self._name, self._options = actor, name, options

    def options(self, **options: Any) -> _UnboundMethod:
        return _UnboundMethod(self._actor, self._name, self._options | options)

    def bind(self, /, *args: Any, **kwargs: Any) -> ClassMethodNode:
        node = ClassMethodNode(self._actor, self._name, self._options, args, kwargs, after=self._actor._last_call)
        self._actor._last_call = node
        return node


class ClassMethodNode(DAGNode):
    """A call of a method. Those of a ClassNode are made in the order in which they were bound."""

    def __init__(
        self,
        actor: Any,
        name: str,
        options: dict[str, Any],
        args: Sequence[Any],
        kwargs: Mapping[str, Any],
        after: DAGNode | None = None,
    ) -> None:
        super().__init__((actor, after, *args), kwargs)
        self._name = name
        self._options = options

    def get_args(self) -> tuple[Any, ...]:
        """Return the positional arguments that were bound."""
        return self._args[2:]

    def get_method_name(self) -> str:
        """Return the name of the method."""
        return self._name

    def get_options(self) -> dict[str, Any]:
        """Return the options of the call."""
        return dict(self._options)

    def _run(self, args: tuple[Any, ...], kwargs: dict[str, Any], given: DAGInputData) -> Any:
        actor, _, *rest = args
        return getattr(actor, self._name).options(**self._options).remote(*rest, **kwargs)


class _PartNode(DAGNode):
    """One of the several results of a call."""

    def _run(self, args: tuple[Any, ...], kwargs: dict[str, Any], given: DAGInputData) -> Any:
        refs, index = args
        return refs[index]


def bind_method(
    actor: Any, name: str, options: dict[str, Any], returns: int | str, args: Sequence[Any], kwargs: Mapping[str, Any]
) -> Any:
    """Return the node of a call of a living actor, or a node for each of its several results."""
    node = ClassMethodNode(actor, name, options, args, kwargs)
    return node if isinstance(returns, str) or returns <= 1 else tuple(_PartNode((node, i)) for i in range(returns))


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
    """Return a copy of a value in which each node, also inside lists, tuples and dicts, is `replace(node)`."""
    if isinstance(value, DAGNode):
        return replace(value)
    if type(value) in (list, tuple):
        return type(value)(_replaced(item, replace) for item in value)
    if type(value) in DICTS:
        return type(value)({key: _replaced(item, replace) for key, item in value.items()})
    return value
