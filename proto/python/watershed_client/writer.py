"""Writes that count once: a session and a sequence number identify each, however often it is sent."""

import os
import time
from collections import Counter, deque

import xxhash
from grpc import StatusCode

from .errors import UNREACHED, Error, OutcomeUnknown, malformed
from .nodes import Nodes, Try
from .pb import state_pb2 as pb

MAX_TABLES = 256  # that a session remembers
MAX_AHEAD_MS = 3_600_000  # how far a session's clock follows what was read
TRIES = 3  # under new numbers, of a write that was certainly not applied


def shard_of(table_id: bytes, key: str, shards: int) -> int:
    """Returns the shard of a key, as ShardOf in crdt/table does."""
    encoded = b"\x05" + key.encode().replace(b"\x00", b"\x00\xff") + b"\x00\x01"
    return xxhash.xxh3_64_intdigest(table_id + encoded) * shards >> 64


class WriteSession:
    """Numbers writes on each shard from 1 without gaps. It serves one write at a time."""

    def __init__(self, opened: pb.OpenSessionResponse, began: float) -> None:
        self.id, self.region = opened.session, opened.region
        self._shards = opened.shards  # after a split, numbering by both counts would give two writes one id
        self.tables: dict[str, pb.OpenSessionResponse] = {}
        self._began, self._life = began, opened.life_ms / 1000
        self._process = os.getpid()
        self._sequences: Counter[tuple[int, bool]] = Counter()
        self._time = 0

    def usable(self) -> bool:
        # A forked process would give its writes the numbers of its parent's, and they would be taken for retries.
        fresh = time.monotonic() - self._began < self._life / 2
        return fresh and self._process == os.getpid() and len(self.tables) < MAX_TABLES

    def number(self, table: pb.OpenSessionResponse, key: str) -> int:
        sequence = shard_of(table.table_id, key, self._shards), table.type == "owned"
        self._sequences[sequence] += 1
        return self._sequences[sequence]

    def stamp(self, read: int) -> int:
        """Returns a hybrid time after one that was read, by the region's clock at the session's birth."""
        now = self.id.born_ms + int(1000 * (time.monotonic() - self._began))
        if (ahead := (read >> 16) - now) > MAX_AHEAD_MS:
            raise Error(f"the value was written by a clock that is {ahead} ms ahead", StatusCode.FAILED_PRECONDITION)
        self._time = max(self._time + 1, read + 1, now << 16)
        return self._time


class Writer:
    """Sends writes until they are answered. Each thread that writes takes a session for itself meanwhile."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._idle: deque[WriteSession] = deque()

    def write(self, request: pb.WriteRequest) -> pb.WriteResponse:
        """Fills in what identifies a write, and carries it out."""
        deadline, tries = time.monotonic() + self._nodes.timeout, 0
        while True:
            try:
                return self._once(request, deadline)
            except Error as error:
                tries += 1
                outdated = error.code == StatusCode.ABORTED or error.reason == "another table"
                if isinstance(error, OutcomeUnknown) or not outdated or tries == TRIES:
                    raise

    def _once(self, request: pb.WriteRequest, deadline: float) -> pb.WriteResponse:
        """Writes under one number. After any exception the session is dropped, since its numbers may have a gap."""
        session = self._take(request.table, deadline)
        table = session.tables[request.table]
        if table.type in ("register", "set", "lww-set"):
            ask = pb.GetValueRequest(table=request.table, key=request.key)
            if table.type != "register":
                ask.element = request.add or request.remove
            read = self._nodes.search(
                lambda node: node.ask("StateService/GetValue", ask, pb.GetValueResponse), deadline - time.monotonic()
            )
            request.ClearField("observed")
            request.observed.extend(read.observed)
            request.time = 0 if table.type == "set" else session.stamp(read.time)
        request.table_id, request.sequence = table.table_id, session.number(table, request.key.text)
        request.session.CopyFrom(session.id)
        answer = self._send(request, deadline)
        if table.type == "owned" or answer.region == session.region:  # only owned tables are numbered for all regions
            self._idle.append(session)
        return answer

    def _take(self, name: str, deadline: float) -> WriteSession:
        """Returns a session that knows a table."""
        try:
            while not (session := self._idle.pop()).usable():
                pass
        except IndexError:
            session = None
        if session and name in session.tables:
            return session

        def open_at(node: Try) -> tuple[float, pb.OpenSessionResponse]:
            request = pb.OpenSessionRequest(table=name)
            return time.monotonic(), node.ask("StateService/OpenSession", request, pb.OpenSessionResponse)

        began, opened = self._nodes.search(open_at, deadline - time.monotonic())
        if len(opened.table_id) != 16 or opened.shards < 1:
            raise malformed("it names no table")
        session = session or WriteSession(opened, began)
        session.tables[name] = opened
        return session

    def _send(self, request: pb.WriteRequest, deadline: float) -> pb.WriteResponse:
        maybe_applied = False

        def send_to(node: Try) -> pb.WriteResponse:
            nonlocal maybe_applied
            try:
                return node.ask("StateService/Write", request, pb.WriteResponse)
            except Error as error:
                maybe_applied |= not unapplied(error)
                raise

        try:
            return self._nodes.search(send_to, deadline - time.monotonic())
        except Error as error:
            if maybe_applied:
                message = f"whether the write was applied is not known: {error}"
                raise OutcomeUnknown(message, error.code, error.reason) from None
            raise


def unapplied(error: Error) -> bool:
    """Whether an error says that this try of a write has changed nothing, and never will."""
    if error.code == StatusCode.UNAVAILABLE:
        return error.reason in (UNREACHED, "not the leader", "damaged", "not begun")
    unclear = (StatusCode.DEADLINE_EXCEEDED, StatusCode.CANCELLED, StatusCode.UNKNOWN, StatusCode.INTERNAL)
    return error.code not in unclear
