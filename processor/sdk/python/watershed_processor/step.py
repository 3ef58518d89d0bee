"""Answers a request to a fold: each key's events and timers in time order, one call for each."""

import json
import math
import time
from typing import Any

from watershed_processor.batch import Misfit, Refusals, arguments, column_of
from watershed_processor.errors import judge
from watershed_processor.folding import Event, Fold, Out
from watershed_processor.processor_pb2 import Column, FoldedKey, FoldKey, FoldRefusal, FoldRequest, FoldResponse, Timer
from watershed_processor.value import convert, short

MAX_STATE = 64 << 10  # bytes
MAX_TIMERS = 256
MAX_NAME = 128  # bytes
MAX_GIVEN = 128 << 10  # bytes of the rows of one call
LAST_TIME = 253402300799999  # the end of the year 9999
ENOUGH_BYTES = 4 << 20  # of a response
ENOUGH_SECONDS = 1.0
MAX_WARNINGS = 8

encode = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode
decode = json.JSONDecoder().decode


class Refused(Exception):
    """The fold returned, but left something that can't be stored."""


class Key:
    """A key's state and timers, as the last call left it."""

    def __init__(self, asked: FoldKey) -> None:
        self.key = decode(asked.key)
        self.state = asked.state.decode()  # JSON, so that each call sees what a later request would bring
        self.decoded: dict[str, Any] | None = None  # the state, until a call takes it
        self.timers = {timer.name: timer.at for timer in asked.timers}
        self.touched = asked.touched if asked.HasField("touched") else -LAST_TIME  # overdue timers fire at this time


class Step:
    def __init__(self, fold: Fold, request: FoldRequest) -> None:
        count = sum(key.events for key in request.keys)
        self.times, self.places = list(request.times.ints), list(request.places.ints)
        if len(self.times) != count or len(self.places) != count:
            raise Misfit(f"{len(self.times)} times and {len(self.places)} places for {count} events")
        self.fold = fold
        self.past = request.past
        self.warnings: set[str] = set()
        self.nulls: Refusals = {}
        self.records = list(zip(*(arguments(f, c, count, self.nulls) for f, c in zip(fold.takes, request.takes))))
        self.rows: list[tuple[Any, ...]] = []
        self.row_times: list[int] = []
        self.size = 0
        self.until = time.monotonic() + ENOUGH_SECONDS
        self.enough = False

    def key(self, asked: FoldKey, first: int) -> FoldedKey:
        """Folds a key whose first event is at index `first` in the request."""
        held, taken, rows, refusals = Key(asked), 0, len(self.rows), []
        while not self.enough:
            at = first + taken
            upto = self.places[at] if taken < asked.events else asked.end - 1
            if held.timers and (now := max(due := min(held.timers.values()), held.touched)) <= upto:
                name = min(name for name, when in held.timers.items() if when == due)
                del held.timers[name]
                if reason := self.call(held, Event(held.key, due, None, name), now):
                    refusals.append(FoldRefusal(timer=name, at=now, reason=short(reason)))
            elif taken < asked.events:
                own, held.touched = self.times[at], upto
                event = Event(held.key, own, self.fold.record(*self.records[at]), None, own < upto)
                if reason := self.nulls.get(at) or self.call(held, event, upto):
                    refusals.append(FoldRefusal(event=taken, reason=short(reason)))
                taken += 1
            else:
                break
            self.size += 256 if reason else 0
            self.enough = self.size > ENOUGH_BYTES or time.monotonic() > self.until
        self.size += len(held.state) + len(held.timers) * (MAX_NAME + 16)
        timers = [Timer(name=name, at=at) for name, at in held.timers.items()]
        state = held.state.encode()
        return FoldedKey(state=state, timers=timers, events=taken, rows=len(self.rows) - rows, refusals=refusals)

    def call(self, held: Key, event: Event[Any], now: int) -> str:
        """Calls the fold and keeps its effects, or returns why they are discarded."""
        out: Out[Any] = Out([], {}, False)
        try:
            state, held.decoded = held.decoded or decode(held.state or "{}"), None
            if self.fold.call(state, event, out) is not None:
                raise Refused("a fold returns nothing: it changes the state in place, and gives rows by out.give")
            rows, size = self.given(out.rows)
            timers = {} if out.forgotten else timed(held.timers, out.timers, event, now, self.past)
            text = "" if out.forgotten or not state else stored(state)
        except Refused as error:
            return str(error)
        except Exception as error:
            return judge(self.fold.call, error)[0]
        held.state, held.timers = text, timers
        if text:
            held.decoded = decode(text)
            if len(self.warnings) < MAX_WARNINGS and held.decoded != state and (what := changed(state, "state")):
                self.warnings.add(what)
        if rows:
            self.rows += rows
            self.row_times += [now] * len(rows)
            self.size += size + 8 * len(rows)
        return ""

    def given(self, rows: list[Any]) -> tuple[list[tuple[Any, ...]], int]:
        """Returns rows with values of the declared types, and their size."""
        fit, size = [], 0
        for row in rows:
            if not isinstance(row, self.fold.row):
                raise Refused(f"gave a {type(row).__name__} where {self.fold.row.__name__} is declared")
            values = []
            for field, value in zip(self.fold.gives, row):  # type: ignore[call-overload]
                try:
                    value = None if value is None and field.nullable else convert(value, field.type)
                except ValueError as error:
                    raise Refused(f"{field.name}: {error}") from None
                if isinstance(value, float) and not math.isfinite(value):
                    raise Refused(f"{field.name}: {value} is no finite number")
                size += 8 + (len(value.encode()) if isinstance(value, str) else 0)
                values.append(value)
            if size > MAX_GIVEN:
                raise Refused(f"gave more than {MAX_GIVEN} bytes of rows")
            fit.append(tuple(values))
        return fit, size


def stored(state: dict[str, Any]) -> str:
    try:
        text = encode(state)
    except (TypeError, ValueError) as error:
        raise Refused(f"the state must be JSON: {error}") from None
    if len(text) > MAX_STATE:
        raise Refused(f"the state has {len(text)} bytes, more than {MAX_STATE}")
    return text


def changed(value: Any, path: str) -> str:
    """Says what JSON changes in a part of the state, if anything."""
    if isinstance(value, tuple):
        return f"{path} is a {type(value).__name__}, and comes back from JSON as a list: store a list"
    if isinstance(value, list):
        return next(filter(None, (changed(item, f"{path}[...]") for item in value)), "")
    if not isinstance(value, dict):
        return ""
    for key, item in value.items():
        if not isinstance(key, str):
            kind = type(key).__name__
            return f"{path} has a key of type {kind}, which comes back from JSON as a text: use str(key)"
        if what := changed(item, f"{path}[{key[:40]!r}]"):
            return what
    return ""


def timed(
    before: dict[str, int], changes: dict[str, int | None], event: Event[Any], now: int, past: int
) -> dict[str, int]:
    """Returns the timers after a call made at `now`."""
    if not changes:
        return before
    timers = dict(before)
    after = event.time - past if event.timer is None else event.time  # or a timer could set itself for ever
    for name, at in changes.items():
        if at is None:
            timers.pop(name, None)
            continue
        if not isinstance(name, str) or not 0 < len(name.encode()) <= MAX_NAME:
            raise Refused(f"a timer's name must be UTF-8 text of 1 to {MAX_NAME} bytes, not {name!r}")
        at = convert(at, int)
        if not after < at <= LAST_TIME:
            raise Refused(
                f"the timer {name} is set for {at}: want milliseconds after {after}; event.time is {event.time}"
            )
        timers[name] = at if past else max(at, now)
    if len(timers) > MAX_TIMERS:
        raise Refused(f"the key has more than {MAX_TIMERS} timers")
    return timers


def answer(fold: Fold, request: FoldRequest) -> FoldResponse:
    step, keys, first = Step(fold, request), [], 0
    for asked in request.keys:
        keys.append(step.key(asked, first))
        first += asked.events
        if step.enough:
            break
    columns = list(zip(*step.rows)) or [()] * len(fold.gives)
    gives = [column_of(field, values, {}) for field, values in zip(fold.gives, columns)]
    return FoldResponse(keys=keys, times=Column(ints=step.row_times), gives=gives, warnings=sorted(step.warnings))
