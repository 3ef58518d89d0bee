"""The functions that `watershed processor test` knows the answers of."""

import errno
import itertools
import time
from typing import Any, NamedTuple

from watershed_processor import Event, Invalid, Out, Unavailable, fold, processor


class All(NamedTuple):
    text: str | None
    whole: int | None
    real: float | None
    truth: bool | None
    raw: bytes | None


@processor(version=1)
def echo(text: str | None, whole: int | None, real: float | None, truth: bool | None, raw: bytes | None) -> All:
    return All(text, whole, real, truth, raw)


class Number(NamedTuple):
    n: int


@processor(version=2)
def count(upto: int) -> list[Number]:
    if not 0 <= upto <= 10_000:
        raise ValueError("upto is out of range")
    return [Number(n) for n in range(upto)]


class Line(NamedTuple):
    line: str


@processor(version=1)
def say(line: str) -> Line:
    print(line)
    return Line(line)


class On(NamedTuple):
    on: str


@processor(version=1, max_batch=1000)
def fail(on: str) -> On:
    if on == "full disk":
        raise OSError(errno.ENOSPC, "No space left on device")
    if on == "unavailable":
        raise Unavailable("try later")
    if on == "missing file":
        raise FileNotFoundError(errno.ENOENT, "No such file or directory", "missing file")
    if on == "invalid":
        raise Invalid("as told") from TimeoutError()
    if on == "no end":
        print("begun")
        all(itertools.repeat(True))  # never lets another thread run
    return On(on)


class Order(NamedTuple):
    do: str
    n: int


class Told(NamedTuple):
    what: str
    n: float


@fold(version=3)
def script(state: dict[str, Any], event: Event[Order], out: Out[Told]) -> None:
    if event.record is None:
        out.give(Told(f"timer {event.timer}", event.time))
        if event.timer == "loop":
            out.timer("loop", event.time)
        if event.timer == "twice":
            out.timer("last", event.time + 10)
        return
    (do, _, name), n = event.record.do.partition(" "), event.record.n
    if do in ("add", "raise"):
        state["sum"] = state.get("sum", 0) + n
        out.give(Told("sum", state["sum"]))
    if do == "raise":
        out.timer("never", n)
        raise ValueError("as told")
    if do == "set":
        out.timer(name, n)
    elif do == "cancel":
        out.cancel(name)
    elif do == "forget":
        out.forget()
    elif do == "timers":
        for i in range(n):
            out.timer(str(i), event.time + 1_000_000)
    elif do == "say":
        out.give(Told(event.key["k"] + (" late" if event.late else ""), event.time))
    elif do == "grow":
        state["pad"] = "x" * n
    elif do == "lose":
        state["lost"] = {n: n}
    elif do == "rows":
        out.rows = [Told("", 0)] * n
    elif do == "nan":
        out.give(Told("", float("nan")))
    elif do == "sleep":
        time.sleep(n / 1000)
