"""Values and rows, between the API's messages and Python."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any

from .errors import malformed
from .pb import state_pb2 as pb

type Row = dict[str, Any]
"""A row, with the members that `watershed query --output json` prints."""

type KeyPart = str | int | float | Decimal | datetime | Sequence[KeyPart] | None

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
MILLISECOND = timedelta(milliseconds=1)
FIRST_MS = (datetime.min.replace(tzinfo=UTC) - EPOCH) // MILLISECOND
LAST_MS = (datetime.max.replace(tzinfo=UTC) - EPOCH) // MILLISECOND


def time_of(ms: int) -> datetime:
    """Returns a time in UTC, cut to the years 1 to 9999."""
    return EPOCH + min(max(ms, FIRST_MS), LAST_MS) * MILLISECOND


def ms_of(time: datetime) -> int:
    """Returns a time in milliseconds, rounded up: windows begin at whole ones."""
    if time.utcoffset() is None:
        raise ValueError(f"{time} has no time zone; give it one, such as tzinfo=timezone.utc")
    return -((EPOCH - time) // MILLISECOND)


def text_of(time: datetime) -> str:
    """Returns a time as jobs spell it."""
    return time_of(ms_of(time)).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def decode(value: pb.Value, kind: int = pb.ColumnType.KIND_ANY) -> Any:
    """Returns what a message holds, in a column of a kind."""
    held = value.WhichOneof("kind")
    try:
        if value.decimal:
            return Decimal(value.decimal)
        if value.HasField("list"):
            items = [decode(item) for item in value.list.items]
            return dict(zip(map(str, items[::2]), items[1::2], strict=True)) if value.list.object else items
        if held == "big":
            return int(value.big)
        if held == "int" and kind == pb.ColumnType.KIND_FLOAT:
            return float(value.int)
        if held == "text" and kind == pb.ColumnType.KIND_TIME:
            return datetime.fromisoformat(value.text.replace("Z", "+00:00"))
    except ValueError, ArithmeticError:
        raise malformed(f"{value.decimal or value.big or value.text!r:.40} is no value of its type") from None
    return getattr(value, held) if held else None


def encode(part: KeyPart) -> pb.Value:
    """Returns the message of a part of a key."""
    match part:
        case None:
            return pb.Value()
        case bool():
            return pb.Value(bool=part)
        case int():
            return pb.Value(int=part) if -(2**63) <= part < 2**63 else pb.Value(big=str(part))
        case float():
            return pb.Value(float=part)
        case str():
            return pb.Value(text=part)
        case Decimal():
            return pb.Value(decimal=f"{part:f}")
        case datetime():
            return pb.Value(text=text_of(part))
        case list() | tuple():
            return pb.Value(list=pb.List(items=[encode(item) for item in part]))
    raise TypeError(f"a key can't hold {part!r:.40}, a {type(part).__name__}")


class Columns:
    """The names and types of the members of rows."""

    def __init__(self, columns: pb.Columns) -> None:
        self.key = typed(columns.key, columns.key_types)
        self.values = typed(columns.values, columns.value_types)

    def row(self, row: pb.Row) -> Row:
        if len(row.key) != len(self.key) or (len(row.values) != len(self.values) and not row.retracted):
            raise malformed(f"a row has {len(row.key)} parts of a key and {len(row.values)} values")
        bounded = row.HasField("window_end_ms")
        out: Row = {
            "window_start": time_of(row.window_start_ms) if bounded else None,
            "window_end": time_of(row.window_end_ms) if bounded else None,
            "key": members(self.key, row.key),
        }
        if row.retracted:
            out |= {"revision": row.revision, "retracted": True}
        else:
            out |= members(self.values, row.values) | {"revision": row.revision, "complete": row.complete}
        out.setdefault("shard", row.shard)  # a job may have values of these names
        if row.generation:
            out.setdefault("generation", row.generation)
        return out


def typed(names: Sequence[str], types: Sequence[pb.ColumnType]) -> list[tuple[str, pb.ColumnType]]:
    return [(name, types[i] if i < len(types) else pb.ColumnType()) for i, name in enumerate(names)]


def members(columns: Sequence[tuple[str, pb.ColumnType]], values: Sequence[pb.Value]) -> dict[str, Any]:
    return {name: decode(value, column.kind) for (name, column), value in zip(columns, values, strict=True)}
