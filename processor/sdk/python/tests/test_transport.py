"""Callers that `watershed processor test` does not play: one with a small window, and one that breaks the protocol."""

import os
import socket
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection

from watershed_processor import transport
from watershed_processor.transport import LARGEST, PREFIX, Code, Status


def refuse(_: bytes) -> bytes:
    raise Status(Code.INVALID_ARGUMENT, "Zürich\n100%")


def fork(_: bytes) -> bytes:
    child = os.fork()
    if child == 0:
        return b"child"
    os.waitpid(child, 0)
    return b"parent"


@pytest.fixture
def peer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[socket.socket]:
    monkeypatch.chdir(tmp_path)  # a socket's path is short
    transport.listen("s").close()  # leaves the file of a process that was killed
    methods: dict[str, transport.Method] = {"/many": lambda data: data * 100_000, "/refuse": refuse, "/fork": fork}
    threading.Thread(target=transport.run, args=(transport.listen("s"), methods), daemon=True).start()
    with socket.socket(socket.AF_UNIX) as connected:
        connected.settimeout(60)
        connected.connect("s")
        yield connected


def framed(message: bytes) -> bytes:
    return PREFIX.pack(0, len(message)) + message


def call(peer: socket.socket, path: str, body: bytes) -> tuple[bytes, dict[str, str]]:
    """Calls with HTTP/2's default window of 64 KiB, and returns the body and all headers of the response."""
    http = H2Connection(H2Configuration(header_encoding="ascii"))
    http.initiate_connection()
    http.send_headers(1, [(":method", "POST"), (":scheme", "http"), (":authority", "a"), (":path", path)])
    http.send_data(1, body, end_stream=True)
    got = b""
    headers: dict[str, str] = {}
    while "grpc-status" not in headers:
        peer.sendall(http.data_to_send())
        data = peer.recv(1 << 16)
        assert data
        for event in http.receive_data(data):
            if isinstance(event, events.DataReceived):
                got += event.data
                http.acknowledge_received_data(event.flow_controlled_length, 1)
            elif isinstance(event, (events.ResponseReceived, events.TrailersReceived)):
                headers.update((str(name), str(value)) for name, value in event.headers)
    return got, headers


def test_responses_wait_for_the_window(peer: socket.socket) -> None:
    got, headers = call(peer, "/many", framed(b"ab") + framed(b"") + framed(b"c"))
    assert got == framed(b"ab" * 100_000) + framed(b"") + framed(b"c" * 100_000)
    assert headers["grpc-status"] == "0"


@pytest.mark.parametrize(
    ("path", "body", "code", "message"),
    [
        ("/other", framed(b""), Code.UNIMPLEMENTED, "/other"),
        ("/many", PREFIX.pack(1, 0), Code.UNIMPLEMENTED, "compressed"),
        ("/many", PREFIX.pack(0, LARGEST + 1), Code.RESOURCE_EXHAUSTED, str(LARGEST)),
        ("/many", framed(b"abc")[:-1], Code.INTERNAL, "short"),
        ("/refuse", framed(b""), Code.INVALID_ARGUMENT, "Z%C3%BCrich%0A100%25"),
    ],
)
def test_a_bad_call_gets_a_status(peer: socket.socket, path: str, body: bytes, code: Code, message: str) -> None:
    got, headers = call(peer, path, body)
    assert (got, int(headers["grpc-status"])) == (b"", code)
    assert message in headers["grpc-message"]


def test_a_broken_connection_harms_no_other(peer: socket.socket) -> None:
    with socket.socket(socket.AF_UNIX) as other:
        other.settimeout(60)
        other.connect("s")
        other.sendall(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
        while other.recv(4096):
            pass
    assert call(peer, "/many", framed(b""))[0] == framed(b"")


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_child_does_not_answer(peer: socket.socket) -> None:
    assert call(peer, "/fork", framed(b""))[0] == framed(b"parent")
