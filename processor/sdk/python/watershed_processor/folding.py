"""Folds: functions that get each key's events in order, with a state and timers."""

import inspect
import typing
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from watershed_processor.function import Field, Mistake, hints_of, row_of
from watershed_processor.function import field as declared
from watershed_processor.wrapped import declaring, marked

MARK = "__watershed_fold__"


@dataclass
class Event[Record]:
    """What a fold is called for: a record, or a timer that has fired."""

    key: Mapping[str, Any]  # by the names of the job's key
    time: int  # milliseconds of event time: the record's own, or what the timer was set for
    record: Record | None = None  # None for a timer
    timer: str | None = None  # its name; None for a record
    late: bool = False  # the record is folded after its time: later events may have come before it


@dataclass
class Out[Row]:
    """Collects the effects of a fold's call, other than state changes. A unit test can pass one and inspect it."""

    rows: list[Row] = field(default_factory=list)
    timers: dict[str, int | None] = field(default_factory=dict)  # None: cancelled
    forgotten: bool = False

    def give(self, row: Row) -> None:
        """Sends a row to the job's sinks."""
        self.rows.append(row)

    def timer(self, name: str, at: int) -> None:
        """Sets or moves a timer. It calls the fold when event time reaches `at`, or next if it has already."""
        self.timers[name] = at

    def cancel(self, name: str) -> None:
        """Removes a timer, if it is set."""
        self.timers[name] = None

    def forget(self) -> None:
        """Drops the key's state and all its timers when the call ends. The call's rows are still sent."""
        self.forgotten = True


@dataclass
class Fold:
    name: str
    version: int
    call: Callable[..., Any]
    record: type  # NamedTuples
    row: type
    takes: list[Field]
    gives: list[Field]


def fold[Call: Callable[..., Any]](version: int) -> Callable[[Call], Call]:
    """Marks a fold that a job may name: `def watch(state: dict[str, Any], event: Event[Payment], out: Out[Alert])`.

    The state is empty at first and is kept as JSON. Raise the version when the fold can't continue from older states.
    """
    if callable(version):
        raise Mistake("write @fold(version=1)")
    if not isinstance(version, int) or not 1 <= version <= 65535:
        raise Mistake(f"@fold(version={version!r}): a version is a number from 1 to 65535")

    def mark(call: Call) -> Call:
        setattr(call, MARK, version)
        return call

    return mark


def folds(names: dict[str, Any]) -> dict[str, Fold]:
    """Finds the marked folds among the names of a module."""
    return {name: read(name, call, version) for name, (call, version) in marked(names, MARK, int).items()}


def read(name: str, call: Callable[..., Any], version: int) -> Fold:
    if inspect.iscoroutinefunction(call) or inspect.isgeneratorfunction(call) or inspect.isasyncgenfunction(call):
        raise Mistake(f"{name}: must be a plain function: without async, and with out.give instead of yield")
    hints = hints_of(name, declaring(call))
    parameters = list(inspect.signature(declaring(call)).parameters)
    record = row = None
    if len(parameters) == 3:
        record, row = held(hints.get(parameters[1]), Event), held(hints.get(parameters[2]), Out)
    if record is None or row is None:
        raise Mistake(f"{name}: must take (state, event: Event[R], out: Out[G]), where R and G are typing.NamedTuples")
    return Fold(name, version, call, record, row, fields(record), fields(row))


def held(hint: Any, holder: type) -> type | None:
    """Finds the NamedTuple in `Event[Payment]` or `Out[Alert]`."""
    if typing.get_origin(hint) is not holder:
        return None
    inner = typing.get_args(hint)[0]
    return inner if row_of(inner) is inner else None


def fields(of: type) -> list[Field]:
    found = [declared(of.__name__, name, hint) for name, hint in hints_of(of.__name__, of).items()]
    if not found:
        raise Mistake(f"{of.__name__} has no fields")
    for one in found:
        if one.type is bytes:
            raise Mistake(f"{of.__name__}: {one.name}: the events and rows of a fold hold no bytes")
    return found
