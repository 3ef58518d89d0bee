"""Rows as a table of Arrow. Only this module needs pyarrow."""

import json
from collections.abc import Iterable, Iterator
from contextlib import suppress
from decimal import Decimal
from typing import Any

import pyarrow as pa

from .pb.state_pb2 import ColumnType
from .values import Columns, Row

TYPES: dict[int, pa.DataType] = {
    ColumnType.KIND_BOOL: pa.bool_(),
    ColumnType.KIND_INT: pa.int64(),
    ColumnType.KIND_FLOAT: pa.float64(),
    ColumnType.KIND_TEXT: pa.string(),
    ColumnType.KIND_TIME: pa.timestamp("ms", "UTC"),
}
TIME = ColumnType(kind=ColumnType.KIND_TIME)
INT = ColumnType(kind=ColumnType.KIND_INT)
BOOL = ColumnType(kind=ColumnType.KIND_BOOL)


def table(columns: Columns, rows: Iterable[Row]) -> pa.Table:
    """Returns the columns that `watershed query --output csv` prints."""
    before = [("window_start", TIME), ("window_end", TIME)]
    after = [*columns.values, ("revision", INT), ("complete", BOOL)]
    flat = before + columns.key + after
    cells: list[list[Any]] = [[] for _ in flat]
    for row in rows:
        values = [*(row[name] for name, _ in before), *row["key"].values(), *(row[name] for name, _ in after)]
        for column, value in zip(cells, values, strict=True):
            column.append(value)
    arrays = [array(values, column) for values, (_, column) in zip(cells, flat, strict=True)]
    return pa.Table.from_arrays(arrays, names=[name for name, _ in flat])


def array(values: list[Any], column: ColumnType) -> pa.Array[Any]:
    """Returns a column in the first type that holds all its values exactly, or else as JSON."""
    kinds = {type(leaf) for leaf in leaves(values)}
    types: list[pa.DataType | None] = []  # None lets pyarrow choose
    if column.kind in TYPES:
        types = [TYPES[column.kind]]
    elif column.kind == ColumnType.KIND_DECIMAL:
        types = decimals(column.scale)
    elif kinds == {int}:
        types = [None, *decimals(0)]
    elif kinds == {int, Decimal}:
        types = decimals(max(len(f"{leaf:f}".partition(".")[2]) for leaf in leaves(values) if type(leaf) is Decimal))
    elif len(kinds) <= 1 or kinds == {int, float}:  # not any mix: pyarrow would take True for 1.0
        types = [None]
    for candidate in types:
        with suppress(pa.ArrowException, OverflowError, TypeError):
            return pa.array(values, candidate)
    return pa.array([None if value is None else as_json(value) for value in values], pa.string())


def decimals(scale: int) -> list[pa.DataType | None]:
    return [pa.decimal128(38, scale), pa.decimal256(76, scale)]


def leaves(values: list[Any]) -> Iterator[Any]:
    for value in values:
        if isinstance(value, list):
            yield from leaves(value)
        elif value is not None:
            yield value


def as_json(value: Any) -> str:
    if isinstance(value, list):
        return f"[{','.join(map(as_json, value))}]"
    return f"{value:f}" if isinstance(value, Decimal) else json.dumps(value, ensure_ascii=False)
