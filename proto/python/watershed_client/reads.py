"""The rows of jobs: those of a query, and those that change."""

import logging
from collections import deque
from collections.abc import Callable
from datetime import datetime
from typing import TYPE_CHECKING

from grpc import StatusCode

from .errors import Error, Incomplete, NoAnswer, cut_short, malformed
from .keys import Keys
from .nodes import Nodes, Stream, Try
from .pb import state_pb2 as pb
from .session import Session, seen_as
from .values import FIRST_MS, Columns, Row, time_of

if TYPE_CHECKING:
    import pyarrow

MAX_SHARDS = 1 << 16
TELL_WITHIN = 0.25  # the most of a read's seconds that are kept for the node to say what it has waited for

log = logging.getLogger("watershed_client")


class Rows:
    """The answer to a query: an iterator that receives its rows as they are read. It is for one thread.

    It raises CutShort if the answer breaks off. Leaving a `with` block ends it early.
    """

    def __init__(
        self, nodes: Nodes, request: pb.ScanRequest, session: Session | None, timeout: float | None
    ) -> None:
        self.region: str | None = None
        """The region whose rows these are, if the job is regional."""
        self._regions, self._request = regions, request
        self._session = None if request.selection.stage else session  # stages reflect no points
        self._rows: deque[pb.Row] = deque()
        self._shards: list[pb.ShardState] | None = None  # once the whole answer has come
        self._closed = False
        nodes.search(self._open, timeout)

    def _open(self, node: Try) -> None:
        request = pb.ScanRequest(stream_states=True)
        request.MergeFrom(self._request)
        selection, left = request.selection, node.left()
        selection.omit_points = self._session is None
        name = seen_as(selection.job, selection.region)
        if self._session:  # a selection may name a region for a global job too
            selection.seen.extend(self._session.least(name) or self._session.least(selection.job))
        if selection.HasField("complete"):
            selection.complete.wait_ms = max(int(1000 * (left - min(left / 10, TELL_WITHIN))), 1)
        self._stream = node.stream("StateService/Scan", request, pb.ScanResponse)
        try:
            with self._stream.within(node.share):
                first = self._stream.receive()
                if not first.HasField("columns"):
                    raise malformed("it does not begin with its columns")
                if selection.HasField("complete") and not first.complete:
                    raise Incomplete("the node can't wait for a complete answer: upgrade it", reason="incomplete")
            self._columns, self.region = Columns(first.columns), first.columns.region or None
            with self._stream.within(node.left()):
                self._receive()
        except Error as error:
            if self._session and error.reason == "no points":
                self._session.forget(selection.job)
                self._session.forget(name)
                raise Error("the job has switched to a generation with later stages", StatusCode.UNAVAILABLE) from None
            raise

    def _receive(self) -> None:
        """Receives the next rows, or else the shards' states and the summary."""
        shards: list[pb.ShardState] = []
        while (message := self._stream.receive()).HasField("shard") and len(shards) < MAX_SHARDS:
            shards.append(message.shard)
        if message.HasField("rows"):
            self._rows.extend(message.rows.rows)
        elif message.HasField("summary"):
            shards += message.summary.shards
            if self._session:
                self._session.see(seen_as(self._request.selection.job, self.region), shards)
            self._shards = shards
        else:
            raise malformed("it has neither rows nor a summary")

    def __iter__(self) -> Rows:
        return self

    def __next__(self) -> Row:
        while not self._rows:
            if self._closed or self._shards is not None:
                raise StopIteration
            try:
                self._receive()
            except Error as error:
                raise cut_short(error) from None
        return self._columns.row(self._rows.popleft())

    def to_arrow(self) -> pyarrow.Table:
        """Returns the remaining rows as a table, with a column for each part of the key."""
        try:
            from . import arrow
        except ModuleNotFoundError as error:
            raise ImportError("to_arrow needs pyarrow: pip install pyarrow") from error
        return arrow.table(self._columns, self)

    @property
    def watermark(self) -> datetime | None:
        """The time up to which all windows are closed; None if there is none yet. Known after the last row."""
        least = min((shard.watermark_ms for shard in self._summary()), default=FIRST_MS - 1)
        return time_of(least) if least >= FIRST_MS else None

    @property
    def missing(self) -> list[str]:
        """The regions that can't be reached, whose latest records the rows may lack. Known after the last row."""
        return sorted({region for shard in self._summary() for region in shard.missing})

    def _summary(self) -> list[pb.ShardState]:
        if self._shards is None:
            raise RuntimeError("what an answer reflects is known only after its last row")
        return self._shards

    def close(self) -> None:
        self._closed = True
        self._rows.clear()
        self._stream.close()

    def __enter__(self) -> Rows:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Watch:
    """An iterator that waits for rows to change. If its node goes away, it continues at the next one that answers.

    One thread iterates it. It ends when any thread closes it or its client.
    """

    def __init__(
        self,
        nodes: Nodes,
        request: pb.WatchRequest,
        on_cut: Callable[[Error], object] | None,
        on_synced: Callable[[], object] | None = None,
    ) -> None:
        self.region: str | None = None
        """The region whose rows these are, if the job is regional."""
        self.cuts = 0
        """How often the watch was interrupted. Without a snapshot, retractions in between are missed."""
        self._nodes, self._request, self._on_cut = nodes, request, on_cut
        self._rows: deque[tuple[Columns, pb.Row]] = deque()
        self._keys = Keys() if request.snapshot else None
        self._columns: Columns | None = None
        self._on_synced = on_synced
        self._synced = False  # on_synced is due after the queued rows
        self._closed = False
        self._stream: Stream[pb.WatchResponse]
        nodes.search(self._open)

    def _open(self, node: Try) -> None:
        selection = self._request.selection
        self._stream = stream = node.stream("StateService/Watch", self._request, pb.WatchResponse)
        if self._closed:  # close may have seen the stream before
            stream.close()
            return
        with stream.within(node.share):
            first = stream.receive()
            if not first.HasField("columns"):
                raise malformed("it does not begin with its columns")
            if self._keys and not first.snapshot:
                raise Error("the node's build can't begin a watch with all rows: upgrade it", StatusCode.UNAVAILABLE)
        selection.region = selection.region or first.columns.region
        self.region = first.columns.region or None
        self._take(first)

    def _take(self, message: pb.WatchResponse) -> None:
        columns = Columns(message.columns) if message.HasField("columns") or not self._columns else self._columns
        if self._keys and message.HasField("columns"):
            if self._columns and self._columns.key != columns.key:
                self._rows.extend((self._columns, row) for row in self._keys.drop())
            self._keys.begin()
        self._columns, self._synced = columns, message.HasField("synced")
        self._rows.extend((columns, row) for row in (self._keys.take(message) if self._keys else message.rows))

    def _ended(self) -> bool:
        return self._closed or self._nodes.closed.is_set()

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> Row:
        while not self._ended():
            if self._rows:
                columns, row = self._rows.popleft()
                return columns.row(row)
            if self._synced and self._on_synced:
                self._synced = False
                self._on_synced()
                continue
            try:
                self._take(self._stream.receive())
            except Error as error:
                if not self._ended():
                    self._resume(error)
        raise StopIteration

    def _resume(self, why: Error) -> None:
        if not why.temporary:
            raise why from None
        self.cuts += 1
        self._request.resend = not self._keys
        if self._on_cut:
            self._on_cut(why)
        elif self._keys:
            log.info("the watch of %s was cut, and will give all rows again: %s", self._request.selection.job, why)
        else:
            log.warning("the watch of %s was cut, retractions may be missing: %s", self._request.selection.job, why)
        while not self._ended():
            try:
                return self._nodes.search(self._open)
            except NoAnswer:
                continue
            except Error:
                if not self._ended():
                    raise

    def close(self) -> None:
        self._closed = True
        self._stream.close()

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
