"""What only Python can get wrong in a fold. `watershed processor test` has the contract."""

from typing import Any, NamedTuple

import pytest

from watershed_processor import Event, Out, fold
from watershed_processor.folding import folds
from watershed_processor.function import Mistake
from watershed_processor.processor_pb2 import Column, FoldKey, FoldRequest, FoldResponse
from watershed_processor.step import answer


class Number(NamedTuple):
    n: int


def ask(call: Any, *numbers: int) -> FoldResponse:
    times = Column(ints=range(len(numbers)))
    key = FoldKey(key="{}", events=len(numbers), end=1000)
    request = FoldRequest(keys=[key], times=times, places=times, takes=[Column(ints=numbers)])
    return answer(folds({"it": call})[call.__name__], request)


def test_every_call_sees_the_state_as_json_keeps_it() -> None:
    seen = []

    @fold(version=1)
    def keep(state: dict[Any, Any], event: Event[Number], out: Out[Number]) -> None:
        seen.append(dict(state))
        state[1] = (2, 3)

    ask(keep, 0, 0)
    assert seen == [{}, {"1": [2, 3]}]


def test_what_cannot_be_kept_is_refused_with_advice() -> None:
    @fold(version=1)
    def wrong(state: dict[str, Any], event: Event[Number], out: Out[Number]) -> Any:
        assert event.record is not None
        if event.record.n == 0:
            state["seen"] = {1}
        if event.record.n == 1:
            out.rows.append((1,))  # type: ignore[arg-type]
        return state if event.record.n == 2 else None

    response = ask(wrong, 0, 1, 2)
    reasons = [refusal.reason for refusal in response.keys[0].refusals]
    assert [reason.partition(":")[0] for reason in reasons] == [
        "the state must be JSON",
        "gave a tuple where Number is declared",
        "a fold returns nothing",
    ]
    assert not response.keys[0].state


def test_a_fold_says_what_it_takes_and_gives() -> None:
    @fold(version=1)
    def bare(state: Any, event: Any, out: Any) -> None: ...

    with pytest.raises(Mistake, match=r"bare: must take \(state, event: Event\[R\]"):
        folds({"bare": bare})


def test_a_state_that_json_changes_is_kept_and_warned_of() -> None:
    @fold(version=1)
    def keep(state: dict[str, Any], event: Event[Number], out: Out[Number]) -> None:
        assert event.record is not None
        state["it"] = [{"a": [1.5, None]}, {7: 1}, [(1, 2)]][event.record.n]

    assert list(ask(keep, 0).warnings) == []
    response = ask(keep, 1, 2, 1)
    assert (response.keys[0].state, list(response.keys[0].refusals)) == (b'{"it":{"7":1}}', [])
    assert [warning.partition(",")[0] for warning in response.warnings] == [
        "state['it'] has a key of type int",
        "state['it'][...] is a tuple",
    ]


def test_a_call_that_raises_leaves_no_trace_in_the_next() -> None:
    @fold(version=1)
    def add(state: dict[str, Any], event: Event[Number], out: Out[Number]) -> None:
        assert event.record is not None
        state.setdefault("all", []).append(event.record.n)
        out.give(Number(6 // event.record.n))

    assert ask(add, 1, 0, 2).keys[0].state == b'{"all":[1,2]}'
