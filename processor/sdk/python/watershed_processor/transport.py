"""Carries gRPC calls over a unix socket, in the thread that also calls the functions. The package h2 speaks HTTP/2.

grpcio passes each message through several threads, which takes longer than a few hundred records do. Libraries for
asyncio would keep functions from running an event loop of their own.
"""

import contextlib
import os
import selectors
import socket
import stat
import struct
from collections.abc import Callable, Mapping
from enum import IntEnum
from typing import NoReturn
from urllib.parse import quote

from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.exceptions import ProtocolError
from h2.settings import SettingCodes, Settings

LARGEST = 64 << 20  # bytes of a request
WINDOW = 4 << 20  # bytes that a caller may send ahead in one call
PREFIX = struct.Struct(">BI")  # of each message: whether it is compressed, and its length
HEADERS = [(":status", "200"), ("content-type", "application/grpc")]

Method = Callable[[bytes], bytes]  # answers one message


class Code(IntEnum):
    OK = 0
    INVALID_ARGUMENT = 3
    RESOURCE_EXHAUSTED = 8
    FAILED_PRECONDITION = 9
    UNIMPLEMENTED = 12
    INTERNAL = 13


class Status(Exception):
    """Ends a call."""

    def __init__(self, code: Code, message: str = "") -> None:
        super().__init__(message)
        self.code = code


class Call:
    """One stream. Each request gets one response, so unary and streaming methods are served alike."""

    def __init__(self, stream: int, path: str) -> None:
        self.stream = stream
        self.path = path
        self.received = bytearray()
        self.unacknowledged = 0  # bytes that still count against the caller's window
        self.ended = False  # the caller sends no more
        self.begun = False  # the response's headers are sent
        self.unsent = memoryview(b"")

    def request(self) -> bytes | None:
        """Takes the next request, if all of it has come."""
        if len(self.received) < PREFIX.size:
            return None
        compressed, length = PREFIX.unpack_from(self.received)
        if compressed:
            raise Status(Code.UNIMPLEMENTED, "compressed requests are not read")
        if length > LARGEST:
            raise Status(Code.RESOURCE_EXHAUSTED, f"a request of {length} bytes, more than {LARGEST}")
        end = PREFIX.size + length
        if len(self.received) < end:
            return None
        request = bytes(memoryview(self.received)[PREFIX.size : end])
        del self.received[:end]
        return request


class Connection:
    def __init__(self, peer: socket.socket, methods: Mapping[str, Method]) -> None:
        self.peer = peer
        self.methods = methods
        self.pid = os.getpid()
        self.calls: dict[int, Call] = {}
        self.http = H2Connection(H2Configuration(client_side=False, header_encoding="latin-1"))
        self.http.local_settings = Settings(client=False, initial_values={SettingCodes.INITIAL_WINDOW_SIZE: WINDOW})
        self.http.initiate_connection()
        self.http.increment_flow_control_window(1 << 30)  # only the calls' own windows hold callers back

    def read(self) -> None:
        """Takes what has arrived. It raises ConnectionError when the caller has left."""
        data = self.peer.recv(120 << 10)  # the allocator maps larger buffers anew each time
        if not data:
            raise ConnectionError
        for event in self.http.receive_data(data):
            if isinstance(event, events.DataReceived):
                call = self.calls[event.stream_id]
                call.received += event.data
                call.unacknowledged += event.flow_controlled_length
            elif isinstance(event, events.RequestReceived):
                path = next((str(value) for name, value in event.headers if str(name) == ":path"), "")
                self.calls[event.stream_id] = Call(event.stream_id, path)
            elif isinstance(event, events.StreamEnded):
                self.calls[event.stream_id].ended = True
            elif isinstance(event, events.StreamReset) and event.stream_id in self.calls:
                self.acknowledge(self.calls.pop(event.stream_id))
            elif isinstance(event, events.ConnectionTerminated):
                raise ConnectionError

    def work(self) -> bool:
        """Answers at most one request of each call, and reports whether more can be done without reading."""
        more = False
        for call in list(self.calls.values()):
            try:
                more |= self.step(call)
            except Status as status:
                self.end(call, status)
            self.write()
        self.write()
        return more

    def step(self, call: Call) -> bool:
        if not self.send(call):
            return False
        if call.path not in self.methods:
            raise Status(Code.UNIMPLEMENTED, f"there is no method {call.path}")
        request = call.request()
        if request is None:
            if call.ended:
                raise Status(Code.INTERNAL, "the last request is cut short") if call.received else Status(Code.OK)
            self.acknowledge(call)
            return False
        response = self.methods[call.path](request)
        if not call.begun:
            call.begun = True
            self.http.send_headers(call.stream, HEADERS)
        call.unsent = memoryview(PREFIX.pack(0, len(response)) + response)
        if not self.send(call):
            return False
        if call.received:
            return True
        if call.ended:  # at once: the caller of a unary method waits for the status, and other calls may take long
            raise Status(Code.OK)
        self.acknowledge(call)
        return False

    def send(self, call: Call) -> bool:
        """Sends as much of a response as the caller's window takes, and reports whether that was all."""
        while call.unsent:
            room = min(self.http.local_flow_control_window(call.stream), self.http.max_outbound_frame_size)
            if room <= 0:
                return False
            self.http.send_data(call.stream, call.unsent[:room])
            call.unsent = call.unsent[room:]
        return True

    def acknowledge(self, call: Call) -> None:
        self.http.acknowledge_received_data(call.unacknowledged, call.stream)
        call.unacknowledged = 0

    def end(self, call: Call, status: Status) -> None:
        trailers = [("grpc-status", str(status.code.value)), ("grpc-message", quote(str(status)[:1000]))]
        self.http.send_headers(call.stream, trailers if call.begun else HEADERS + trailers, end_stream=True)
        if not call.ended:
            self.http.reset_stream(call.stream)
        self.acknowledge(self.calls.pop(call.stream))

    def write(self) -> None:
        if os.getpid() != self.pid:  # a function has forked: the child's answer would pass for that of the next batch
            os._exit(0)
        if data := self.http.data_to_send():
            self.peer.sendall(data)


def listen(path: str) -> socket.socket:
    with contextlib.suppress(FileNotFoundError):
        if stat.S_ISSOCK(os.lstat(path).st_mode):
            os.unlink(path)  # of a process that was killed
    listener = socket.socket(socket.AF_UNIX)
    listener.settimeout(None)  # whatever default the functions' file has set
    listener.bind(path)
    listener.listen()
    return listener


def run(listener: socket.socket, methods: Mapping[str, Method]) -> NoReturn:
    """Serves methods by their paths. A connection that breaks, or breaks the protocol, is closed."""
    selector = selectors.DefaultSelector()
    selector.register(listener, selectors.EVENT_READ)
    busy: set[Connection] = set()
    while True:
        readable = set()
        for key, _ in selector.select(0 if busy else None):
            if key.data is not None:
                readable.add(key.data)
                continue
            peer, _ = listener.accept()
            peer.settimeout(None)
            accepted = Connection(peer, methods)
            selector.register(peer, selectors.EVENT_READ, accepted)
            busy.add(accepted)
        due, busy = busy | readable, set()
        for connection in due:
            try:
                if connection in readable:
                    connection.read()
                if connection.work():
                    busy.add(connection)
            except ConnectionError, ProtocolError:
                selector.unregister(connection.peer)
                connection.peer.close()
