"""The values of tables."""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import NamedTuple

from grpc import StatusCode

from .errors import CompareFailed, Error, cut_short
from .nodes import Nodes, Stream, Try
from .pb import state_pb2 as pb
from .values import decode, time_of
from .writer import Writer


class Version(NamedTuple):
    """Identifies a write to an owned table. Later versions are greater."""

    epoch: int
    position: int


@dataclass(frozen=True)
class Entry:
    """A key and its value: bytes in an owned table or a register, an int in a counter, a frozenset in a set."""

    key: str
    value: bytes | int | frozenset[bytes]
    version: Version | None = None  # in an owned table
    expires: datetime | None = None  # in one with a ttl


class Table:
    """Reads and writes one table. A str is written as its UTF-8.

    Each write counts once, however many tries it takes. If the time runs out while one is under way, it raises
    OutcomeUnknown. After any other Error nothing was written.
    """

    def __init__(self, name: str, nodes: Nodes, writer: Writer) -> None:
        self.name = name
        self._nodes, self._writer = nodes, writer

    def get(self, key: str) -> Entry | None:
        """Returns the entry of a key, or None if it has no value."""
        answer = self._read(pb.GetValueRequest(key=pb.Value(text=key), page=0))
        return self._entry(answer.value) if answer.HasField("value") else None

    def elements(self, key: str) -> Iterator[bytes]:
        """Yields the elements of a set in no order. It holds one page of a large set at a time."""
        return self._elements(self._read_set(pb.GetValueRequest(key=pb.Value(text=key), page=0)))

    def contains(self, key: str, element: bytes | str) -> bool:
        """Whether a set has an element. In a table with parts it reads only one part."""
        request = pb.GetValueRequest(key=pb.Value(text=key), element=bytes_of(element))
        return request.element in self._read_set(request).elements.elements

    def scan(self, start: str = "", limit: int = 0) -> Iterator[Entry]:
        """Yields the entries in the order of their keys, from start on: all, or at most limit. May raise CutShort."""
        request = pb.ScanTableRequest(table=self.name, limit=limit, paged=True)
        if start:
            getattr(request, "from").text = start

        def open_at(node: Try) -> tuple[Stream[pb.ScanTableResponse], pb.ScanTableResponse]:
            stream = node.stream("StateService/ScanTable", request, pb.ScanTableResponse)
            with stream.within(node.share):
                return stream, stream.receive()

        stream, message = self._nodes.search(open_at, slow=True)
        try:
            while not message.end:
                yield from map(self._entry, message.values)
                message = stream.receive()
            yield from map(self._entry, message.values)
        except Error as error:
            raise cut_short(error) from None
        finally:
            stream.close()

    def put(self, key: str, value: bytes | str) -> Version | None:
        """Sets the value in an owned table or a register. Returns its version in an owned table."""
        answer = self._write(key, pb.WriteRequest(put=bytes_of(value)))
        return version_of(answer.version) if answer.HasField("version") else None

    def compare_and_set(self, key: str, value: bytes | str, *, expect: Version | bytes | str | None) -> Version:
        """Sets the value in an owned table, or raises CompareFailed. It expects a version, a value, or None at all."""
        if expect is None:
            change = pb.CompareAndSet(absent=True)
        elif isinstance(expect, Version):
            change = pb.CompareAndSet(version=pb.Version(epoch=expect.epoch, position=expect.position))
        else:
            change = pb.CompareAndSet(value=bytes_of(expect))
        change.put = bytes_of(value)
        answer = self._write(key, pb.WriteRequest(compare_and_set=change))
        if answer.failed:
            raise CompareFailed(f"the value of {key!r} is not as expected", StatusCode.FAILED_PRECONDITION)
        return version_of(answer.version)

    def delete(self, key: str) -> None:
        """Removes the value from an owned table or a register, if there is one."""
        self._write(key, pb.WriteRequest(delete=pb.Delete()))

    def increment(self, key: str, by: int = 1) -> None:
        """Adds to a counter. Only the type updown takes a negative amount."""
        self._write(key, pb.WriteRequest(increment=by))

    def add(self, key: str, element: bytes | str) -> None:
        """Adds an element to a set."""
        self._write(key, pb.WriteRequest(add=bytes_of(element)))

    def remove(self, key: str, element: bytes | str) -> None:
        """Removes an element from a set, as far as the answering region knows of it."""
        self._write(key, pb.WriteRequest(remove=bytes_of(element)))

    def _read(self, request: pb.GetValueRequest) -> pb.GetValueResponse:
        request.table = self.name
        return self._nodes.ask("StateService/GetValue", request, pb.GetValueResponse)

    def _read_set(self, request: pb.GetValueRequest) -> pb.TableValue:
        value = self._read(request).value
        if value.WhichOneof("kind") not in (None, "elements"):
            raise Error(f"table {self.name} holds no sets", StatusCode.INVALID_ARGUMENT)
        return value

    def _elements(self, page: pb.TableValue) -> Iterator[bytes]:
        """Yields the elements of a set's page and of the later ones."""
        yield from page.elements.elements
        while page.elements.next_page:
            page = self._read(pb.GetValueRequest(key=page.key, page=page.elements.next_page)).value
            yield from page.elements.elements

    def _entry(self, message: pb.TableValue) -> Entry:
        value: bytes | int | frozenset[bytes] = message.bytes
        if message.HasField("count"):
            value = decode(message.count)
        elif message.HasField("elements"):
            value = frozenset(self._elements(message))
        version = version_of(message.version) if message.HasField("version") else None
        expires = time_of(message.expires_ms) if message.HasField("expires_ms") else None
        return Entry(decode(message.key), value, version, expires)

    def _write(self, key: str, request: pb.WriteRequest) -> pb.WriteResponse:
        request.table, request.key.text = self.name, key
        return self._writer.write(request)


def bytes_of(value: bytes | str) -> bytes:
    return value.encode() if isinstance(value, str) else value


def version_of(version: pb.Version) -> Version:
    return Version(version.epoch, version.position)
