from __future__ import annotations

import errno
from typing import Any, NamedTuple

import pytest

from watershed_processor import processor
from watershed_processor.batch import LISTS, Misfit, answer
from watershed_processor.errors import Broken
from watershed_processor.function import Function, functions
from watershed_processor.processor_pb2 import Column, MapRequest, MapResponse


class Row(NamedTuple):
    text: str | None
    real: float


def of(call: Any) -> Function:
    (function,) = functions({"call": processor(version=1)(call)}).values()
    return function


def ask(call: Any, *columns: list[Any]) -> MapResponse:
    function = of(call)
    request = MapRequest(count=len(columns[0]))
    for field, values in zip(function.takes, columns):
        nulls = [i for i, value in enumerate(values) if value is None]
        full = [field.type() if value is None else value for value in values]
        request.takes.append(Column(**{LISTS[field.type]: full}, nulls=nulls))
    return answer(function, request)


def rows(response: MapResponse) -> list[tuple[str | None, float]]:
    texts, reals = response.gives
    return [(None if i in texts.nulls else t, r) for i, (t, r) in enumerate(zip(texts.texts, reals.floats))]


def reasons(response: MapResponse) -> dict[int, str]:
    return {refusal.record: refusal.reason for refusal in response.refusals}


def test_one_row_each() -> None:
    response = ask(lambda_row, ["a", "b"])
    assert rows(response) == [("a", 1.0), ("b", 1.0)]
    assert (response.count, list(response.rows), list(response.refusals)) == (2, [], [])


def lambda_row(text: str) -> Row:
    return Row(text, 1.0)


def test_an_empty_batch() -> None:
    response = ask(lambda_row, [])
    assert (response.count, rows(response)) == (0, [])


def several(n: int) -> list[Row] | None:
    if n < 0:
        raise ValueError(f"{n} is below 0")
    return [Row(None, i) for i in range(n)] if n else None


def test_no_row_one_and_several() -> None:
    response = ask(several, [2, 0, -1, 1])
    assert rows(response) == [(None, 0.0), (None, 1.0), (None, 0.0)]
    assert list(response.rows) == [2, 0, 0, 1]
    reason = reasons(response)[2]
    assert reason.startswith("test_batch.py:")
    assert reason.endswith(": ValueError: -1 is below 0")


def test_null_where_none_is_taken_refuses_without_a_call() -> None:
    response = ask(lambda_row, ["a", None, "c"])
    assert rows(response) == [("a", 1.0), ("c", 1.0)]
    assert reasons(response) == {1: "text is null, and declared as str"}


# What a value becomes does not depend on what stands beside it: each is given alone, and among all others.
GIVEN: list[tuple[Any, Any, Any]] = [
    # text, real, and the row or what is wrong
    ("a", 1, ("a", 1.0)),
    ("a", 1.5, ("a", 1.5)),
    ("a", True, ("a", 1.0)),
    (None, 1.0, (None, 1.0)),
    ("a", None, "real: None is no float"),
    ("a", "1.5", "real: '1.5' is no float"),
    ("a", 10**400, "real: 1000"),
    (1, 1.0, "text: 1 is no str"),
    ("\ud800", 1.0, "text: '\\ud800' is no str"),
]


def test_values_have_the_declared_type_whatever_stands_beside_them() -> None:
    def give(n: int) -> Row:
        text, real, _ = GIVEN[n]
        return Row(text, real)

    together = ask(give, list(range(len(GIVEN))))
    left = rows(together)
    for n, (_, _, want) in enumerate(GIVEN):
        alone = ask(give, [n])
        if isinstance(want, str):
            assert reasons(alone)[0].startswith(want)
            assert reasons(together)[n] == reasons(alone)[0]
        else:
            assert rows(alone) == [want]
            assert left.pop(0) == want
            assert [type(value) for value in rows(alone)[0]] == [type(value) for value in want]
    assert left == []


def test_ints_have_64_bits() -> None:
    class Whole(NamedTuple):
        n: int

    def power(n: int) -> Whole:
        return Whole(2**n - 1)

    power.__annotations__["return"] = Whole
    response = ask(power, [63, 64, 2])
    assert list(response.gives[0].ints) == [2**63 - 1, 3]
    assert reasons(response) == {1: "n: 18446744073709551615 is no int"}


def test_a_record_with_one_bad_row_gives_none() -> None:
    def two(n: int) -> list[Row]:
        return [Row("good", 1.0), Row("bad", None if n else 1.0)]  # type: ignore[arg-type]

    response = ask(two, [0, 1, 0])
    assert list(response.rows) == [2, 0, 2]
    assert reasons(response) == {1: "real: None is no float"}


def test_what_is_no_row_is_refused() -> None:
    def wrong(n: int) -> Row:
        return [Row("a", 1.0), ("a", 1.0)] if n else 5  # type: ignore[return-value]

    response = ask(wrong, [0, 1])
    assert reasons(response) == {0: "gave a int where Row is declared", 1: "gave a tuple where Row is declared"}
    assert rows(response) == []


def test_stop_iteration_is_an_error_like_others() -> None:
    def first(n: int) -> Row:
        return Row("", next(iter([1.0] * n)))

    response = ask(first, [1, 0, 1])
    assert reasons(response) == {1: "StopIteration"}
    assert len(rows(response)) == 2


def wrapped() -> None:
    try:
        raise ConnectionRefusedError(errno.ECONNREFUSED, "refused")
    except OSError as error:
        raise RuntimeError("lookup failed") from error


def raising(error: BaseException) -> Any:
    def call() -> None:
        raise error

    return call


@pytest.mark.parametrize(
    ("fail", "machine"),
    [
        (raising(OSError(errno.ENOSPC, "disk full")), True),
        (raising(MemoryError()), True),
        (raising(TimeoutError("timed out")), True),
        (wrapped, True),
        (raising(OSError(errno.EINVAL, "such bytes")), False),
        (raising(OSError("cannot identify image file")), False),
        (raising(KeyError("a")), False),
    ],
)
def test_errors_of_the_machine_are_no_answer(fail: Any, machine: bool) -> None:
    def failing(n: int) -> Row:
        fail()
        return Row("", n)

    if machine:
        with pytest.raises(Broken):
            ask(failing, [1])
    else:
        assert len(ask(failing, [1]).refusals) == 1


def test_an_error_whose_text_fails_and_one_that_is_long() -> None:
    class Mute(Exception):
        def __str__(self) -> str:
            raise KeyError

    def failing(n: int) -> Row:
        raise Mute if n else ValueError("é" * 1000)

    found = reasons(ask(failing, [0, 1]))
    assert len(found[0].encode()) in (199, 200)
    assert found[1].endswith("Mute: its message can't be shown")


def test_columns_must_fit() -> None:
    with pytest.raises(Misfit, match="text: 1 values of str for 2 records"):
        answer(of(lambda_row), MapRequest(count=2, takes=[Column(texts=["a"])]))
    with pytest.raises(Misfit, match="a null at 1 of 1"):
        answer(of(lambda_row), MapRequest(count=1, takes=[Column(texts=["a"], nulls=[1])]))
