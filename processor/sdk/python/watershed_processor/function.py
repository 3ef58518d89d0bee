"""What a function takes and gives, read from its annotations."""

import functools
import inspect
import types
import typing
from collections.abc import Callable
from typing import Any, NamedTuple

from watershed_processor.wrapped import declaring, marked

TYPES = (str, int, float, bool, bytes)
MARK = "__watershed_processor__"


class Mistake(Exception):
    """The author's code can't be served; the message says what to write instead."""


class Field(NamedTuple):
    name: str
    type: type
    nullable: bool


class Mark(NamedTuple):
    version: int
    max_batch: int


class Function(NamedTuple):
    name: str
    version: int
    max_batch: int
    call: Callable[..., Any]
    row: type  # what the call gives: a NamedTuple
    takes: list[Field]
    gives: list[Field]


def processor[Call: Callable[..., Any]](version: int, max_batch: int = 0) -> Callable[[Call], Call]:
    """Marks a function that Watershed may call; the function itself is unchanged.

    Raise the version whenever the function would answer differently than before. A batch has at
    most `max_batch` records; 0 leaves it to the node.
    """
    if callable(version):
        raise Mistake("write @processor(version=1)")
    if not isinstance(version, int) or not 1 <= version <= 65535:
        raise Mistake(f"@processor(version={version!r}): a version is a number from 1 to 65535")
    if not isinstance(max_batch, int) or max_batch < 0:
        raise Mistake(f"@processor(max_batch={max_batch!r}): a number of records, or 0")

    def mark(call: Call) -> Call:
        setattr(call, MARK, Mark(version, max_batch))
        return call

    return mark


def functions(names: dict[str, Any]) -> dict[str, Function]:
    """Finds the marked functions among the names of a module."""
    return {name: read(name, call, mark) for name, (call, mark) in marked(names, MARK, Mark).items()}


def read(name: str, call: Callable[..., Any], mark: Mark) -> Function:
    if inspect.iscoroutinefunction(call) or inspect.isgeneratorfunction(call) or inspect.isasyncgenfunction(call):
        raise Mistake(f"{name}: must be a plain function: without async, and with a list instead of yield")
    hints = hints_of(name, declaring(call))
    takes = []
    for parameter in inspect.signature(declaring(call)).parameters.values():
        if parameter.kind not in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            raise Mistake(f"{name}: {parameter}: each parameter must be one field of the record")
        takes.append(field(name, parameter.name, hints.get(parameter.name)))
    if not takes:
        raise Mistake(f"{name}: takes no field of the record")
    row = row_of(hints.get("return"))
    if row is None:
        raise Mistake(f"{name}: must say that it returns a typing.NamedTuple, a list of them, or either with None")
    gives = [field(row.__name__, key, hint) for key, hint in hints_of(row.__name__, row).items()]
    if not gives:
        raise Mistake(f"{name}: {row.__name__} has no fields")
    return Function(name, mark.version, mark.max_batch, call, row, takes, gives)


def hints_of(name: str, value: Any) -> dict[str, Any]:
    try:
        return typing.get_type_hints(value.func if isinstance(value, functools.partial) else value)
    except (NameError, TypeError) as error:
        raise Mistake(f"{name}: {error}") from error


def field(owner: str, name: str, hint: Any) -> Field:
    plain, nullable = optional(hint)
    if plain not in TYPES:
        raise Mistake(f"{owner}: {name} must be annotated: str, int, float, bool or bytes, or one of them with None")
    return Field(name, plain, nullable)


def row_of(hint: Any) -> type | None:
    """Finds the class of rows in `Row`, `Row | None`, `list[Row]` and `list[Row] | None`."""
    hint, _ = optional(hint)
    if typing.get_origin(hint) is list:
        hint = typing.get_args(hint)[0]
    if isinstance(hint, type) and issubclass(hint, tuple) and hasattr(hint, "_fields"):
        return hint
    return None


def optional(hint: Any) -> tuple[Any, bool]:
    """Takes None out of a union with one other type."""
    if isinstance(hint, types.UnionType):
        rest = [arg for arg in typing.get_args(hint) if arg is not type(None)]
        if len(rest) == 1:
            return rest[0], True
    return hint, False
