"""Answers a batch of records: columns in, one call for each record, columns out."""

from typing import Any

from watershed_processor.errors import judge
from watershed_processor.function import Field, Function
from watershed_processor.processor_pb2 import Column, MapRequest, MapResponse, Refusal
from watershed_processor.value import convert, short

LISTS = {str: "texts", int: "ints", float: "floats", bool: "bools", bytes: "blobs"}

Refusals = dict[int, str]  # by the record's place in its batch


class Misfit(Exception):
    """The request doesn't match the function, or is inconsistent."""


def answer(function: Function, request: MapRequest) -> MapResponse:
    refusals: Refusals = {}
    given = zip(function.takes, request.takes)
    columns = [arguments(field, column, request.count, refusals) for field, column in given]
    certain = set(refusals)
    answers = call(function, columns, request, refusals, certain)
    while True:
        rows, counts = flatten(function, answers, refusals)
        packed, bad = pack(function, rows)
        if not bad:
            break
        for record, reason in owners(bad, counts):  # a record with one bad row gives none
            refusals.setdefault(record, reason)
            answers[record] = None
    return MapResponse(
        count=request.count,
        gives=packed,
        rows=counts,
        refusals=[Refusal(record=at, reason=short(refusals[at]), certain=at in certain) for at in sorted(refusals)],
    )


def arguments(field: Field, column: Column, count: int, refusals: Refusals) -> list[Any]:
    values = list(getattr(column, LISTS[field.type]))
    kind = field.type.__name__
    if len(values) != count:
        raise Misfit(f"{field.name}: {len(values)} values of {kind} for {count} records")
    for record in column.nulls:
        if record >= count:
            raise Misfit(f"{field.name}: a null at {record} of {count} records")
        values[record] = None
        if not field.nullable:
            refusals.setdefault(record, f"{field.name} is null, and declared as {kind}")
    return values


def call(
    function: Function, columns: list[list[Any]], request: MapRequest, refusals: Refusals, certain: set[int]
) -> list[Any]:
    """Calls the function once for each record that isn't refused; a record that is refused or raises gets None."""
    count = request.count
    if refusals:
        records = [record for record in range(count) if record not in refusals]
        columns = [[column[record] for record in records] for column in columns]
    else:
        records = list(range(count))
    answers: list[Any] = []
    calls = map(function.call, *columns)
    while len(answers) < len(records):
        try:
            for given in calls:
                answers.append(given)
            if len(answers) == len(records):
                break
            reason = "StopIteration"  # which ends the loop above like the end of the records
        except Exception as error:
            reason, sure = judge(function.call, error, request.recorded)
            if sure:
                certain.add(records[len(answers)])
        refusals[records[len(answers)]] = reason
        answers.append(None)
    if len(answers) == count:
        return answers
    spread: list[Any] = [None] * count
    for record, given in zip(records, answers):
        spread[record] = given
    return spread


def flatten(function: Function, answers: list[Any], refusals: Refusals) -> tuple[list[Any], list[int]]:
    """Concatenates the rows of all records and counts each record's; no counts means one row each."""
    kinds = set(map(type, answers))
    if kinds <= {function.row}:
        return answers, []
    if kinds <= {function.row, type(None)}:
        return [given for given in answers if given is not None], [0 if given is None else 1 for given in answers]
    rows: list[Any] = []
    counts = []
    for record, given in enumerate(answers):
        own = given if isinstance(given, list) else [] if given is None else [given]
        for row in own:
            if not isinstance(row, function.row):
                refusals[record] = f"gave a {type(row).__name__} where {function.row.__name__} is declared"
                own = []
                break
        rows += own
        counts.append(len(own))
    return rows, counts


def pack(function: Function, rows: list[Any]) -> tuple[list[Column], Refusals]:
    """Turns rows into columns, or says what is wrong with each bad row."""
    bad: Refusals = {}
    columns = list(zip(*rows)) or [()] * len(function.gives)
    return [column_of(field, values, bad) for field, values in zip(function.gives, columns)], bad


def column_of(field: Field, values: tuple[Any, ...], bad: Refusals) -> Column:
    if set(map(type, values)) <= {field.type}:
        try:
            return Column(**{LISTS[field.type]: values})
        except ValueError:
            pass  # an int of more than 64 bits, or half a surrogate pair: found below
    nulls = []
    fit = []
    for row, value in enumerate(values):
        try:
            if value is None and field.nullable:
                nulls.append(row)
                fit.append(field.type())
            else:
                fit.append(convert(value, field.type))
        except ValueError as error:
            bad.setdefault(row, f"{field.name}: {error}")
    return Column(**{LISTS[field.type]: fit}, nulls=nulls)


def owners(bad: Refusals, counts: list[int]) -> list[tuple[int, str]]:
    """Finds the records to which bad rows belong."""
    if not counts:
        return list(bad.items())
    record_of = [record for record, count in enumerate(counts) for _ in range(count)]
    return [(record_of[row], reason) for row, reason in bad.items()]
