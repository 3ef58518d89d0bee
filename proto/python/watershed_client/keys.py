"""The rows that the reader of a watch with a snapshot has, so that those which vanish can be retracted."""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from .pb import state_pb2 as pb


class Part(NamedTuple):
    """The rows of one generation in one shard, as one node has sent them. They expire together."""

    watch: int
    shard: int
    generation: bytes


Window = tuple[int, int] | None


class Keys:
    """Remembers the windows and keys of the rows that were given."""

    def __init__(self) -> None:
        self._had: dict[bytes, dict[Window, Part]] = {}
        self._expired: dict[Part, int] = {}
        self._watch = 0
        self._whole = False

    def begin(self) -> None:
        """Notes that another watch has begun."""
        self._watch += 1
        self._whole = False
        self._expired.clear()

    def drop(self) -> Iterator[pb.Row]:
        """Retracts all rows."""
        return self._retract_all(lambda *_: True)

    def take(self, message: pb.WatchResponse) -> Iterator[pb.Row]:
        """Yields the rows of a message, and the retractions that follow from it."""
        if message.HasField("synced") and not self._whole:
            self._whole = True
            yield from self._retract_all(lambda _, part: part.watch != self._watch)
        if not message.HasField("shard"):
            return
        part = Part(self._watch, message.shard.shard, message.shard.generation)
        sessions = message.shard.HasField("sessions_after_ms")
        up_to = message.shard.sessions_after_ms if sessions else message.shard.horizon_ms
        if self._expired.setdefault(part, up_to) < up_to:
            self._expired[part] = up_to
            yield from self._retract_all(
                lambda w, of: of == part and w is not None and w[0 if sessions else 1] <= up_to
            )
        for row in message.rows:
            yield from self._apply(row, part, sessions)

    def _apply(self, row: pb.Row, part: Part, sessions: bool) -> Iterator[pb.Row]:
        key = pb.Row(key=row.key).SerializeToString(deterministic=True)
        start, end = row.window_start_ms, row.window_end_ms
        window = (start, end) if row.HasField("window_end_ms") else None
        if sessions:  # others have grown or merged into it
            yield from self._retract(
                key, lambda w, of: of == part and w is not None and w != window and w[0] < end and start < w[1]
            )
        if not row.retracted:
            self._had.setdefault(key, {})[window] = part
            yield row
        elif window in self._had.get(key, {}):
            self._forget(key, window)
            yield row

    def _retract_all(self, is_gone: Callable[[Window, Part], bool]) -> Iterator[pb.Row]:
        for key in list(self._had):
            yield from self._retract(key, is_gone)

    def _retract(self, key: bytes, is_gone: Callable[[Window, Part], bool]) -> Iterator[pb.Row]:
        for window in [w for w, part in self._had.get(key, {}).items() if is_gone(w, part)]:
            self._forget(key, window)
            row = pb.Row.FromString(key)
            row.retracted = True
            if window:
                row.window_start_ms, row.window_end_ms = window
            yield row

    def _forget(self, key: bytes, window: Window) -> None:
        del self._had[key][window]
        if not self._had[key]:
            del self._had[key]
