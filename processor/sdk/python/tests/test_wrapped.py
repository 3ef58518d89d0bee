"""Decorated functions work like plain ones."""

import functools
from collections.abc import Callable
from typing import Any, NamedTuple

import pytest

from watershed_processor import Event, Out, fold, processor
from watershed_processor.batch import answer
from watershed_processor.folding import folds
from watershed_processor.function import functions
from watershed_processor.processor_pb2 import Column, MapRequest


class Number(NamedTuple):
    n: int


def bare(call: Callable[..., Any]) -> Callable[..., Any]:
    def wrapper(*args: Any, **kwargs: Any) -> Any:
        return call(*args, **kwargs)

    return wrapper


def careful(call: Callable[..., Any]) -> Callable[..., Any]:
    return functools.wraps(call)(bare(call))


class Counting:
    def __init__(self, call: Callable[..., Any]) -> None:
        self.call, self.calls = call, 0

    def __call__(self, *args: Any) -> Any:
        self.calls += 1
        return self.call(*args)


DECORATORS = [functools.cache, careful, bare, Counting, functools.partial, lambda call: bare(functools.cache(call))]


@pytest.mark.parametrize("decorate", DECORATORS)
@pytest.mark.parametrize("outside", [False, True])
def test_a_decorated_function_answers_and_names_its_line(decorate: Any, outside: bool) -> None:
    def share(n: int) -> Number:
        return Number(6 // n)

    mark = processor(version=1)
    served = decorate(mark(share)) if outside else mark(decorate(share))
    function = functions({"share": served})["share"]
    assert function.call is served
    response = answer(function, MapRequest(count=2, takes=[Column(ints=[0, 2])]))
    assert list(response.gives[0].ints) == [3]
    line = share.__code__.co_firstlineno + 1
    assert response.refusals[0].reason.startswith(f"test_wrapped.py:{line}: ZeroDivisionError")


@pytest.mark.parametrize("decorate", [careful, bare, Counting])
def test_a_decorated_fold_is_found(decorate: Any) -> None:
    def watch(state: dict[str, Any], event: Event[Number], out: Out[Number]) -> None: ...

    for served in (fold(version=2)(decorate(watch)), decorate(fold(version=2)(watch))):
        found = folds({"watch": served})["watch"]
        assert (found.call, found.version, found.row) == (served, 2, Number)


def test_a_helper_that_calls_a_function_does_not_replace_it() -> None:
    @processor(version=1)
    def same(n: int) -> Number:
        return Number(n)

    assert functions({"same": same, "helper": bare(same)})["same"].call is same
