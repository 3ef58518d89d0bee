"""Connections to the nodes, and the search for one that answers."""

import itertools
import random
import threading
import time
import weakref
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

import grpc
from google.protobuf.message import Message
from grpc import StatusCode

from .access import Folder, Keys
from .errors import OTHER_REGION, UNREACHED, Error, NoAnswer, error_of, unreached

MAX_ENDPOINTS = 32
MAX_CONNECTIONS = 64  # to the endpoints, and to nodes that others have named
MAX_HINTS = 3  # redirects that are followed in a row
FIRST_SHARE = 1.0  # seconds that a node gets while there are others to ask; each round doubles it
FIRST_PAUSE, LONGEST_PAUSE = 0.05, 1.0  # seconds between two rounds

OPTIONS: list[tuple[str, int | str]] = [
    ("grpc.max_receive_message_length", 64 << 20),
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.ping_timeout_ms", 5_000),
    ("grpc.http2.max_pings_without_data", 0),  # a watch sends nothing for days
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1_000),
    ("grpc.use_local_subchannel_pool", 1),  # a new channel dials at once
]


def split(address: str) -> tuple[str, int]:
    """Returns the host and the port of HOST:PORT."""
    host, _, port = address.rpartition(":")
    if not host or "/" in host or not port.isdecimal() or int(port) > 65535:
        raise ValueError(f"the endpoint {address!r} is not HOST:PORT")
    return host.strip("[]"), int(port)


class Connection:
    """A channel to one node. It closes when nothing refers to it, or with the client."""

    def __init__(self, address: str, keys: Keys | None, timeout: float) -> None:
        self.address, self.keys = address, keys
        try:
            host, port = split(address)
            if keys is None:
                self.channel = grpc.insecure_channel(f"dns:///{address}", OPTIONS)
            else:
                self.channel = keys.channel(f"dns:///{address}", keys.node_at(host, port, timeout), OPTIONS)
        except (OSError, ValueError) as error:
            plain = getattr(error, "reason", "") in ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")
            raise unreached(address, "the node does not take TLS" if plain else error) from None


class Stream[Answer: Message]:
    """The messages of one call. It ends with the first error."""

    def __init__(self, connection: Connection, call: grpc._CallIterator[Answer]) -> None:
        self._connection, self._call = connection, call

    def receive(self) -> Answer:
        """Waits for the next message. The caller knows the last one, so the stream's end is an error."""
        try:
            return next(self._call)
        except grpc.RpcError as failure:
            raise error_of(failure, self._connection.address) from None
        except StopIteration:
            raise Error("the node broke off its answer", StatusCode.UNAVAILABLE) from None

    @contextmanager
    def within(self, seconds: float) -> Iterator[None]:
        """Ends the call unless the block succeeds in time. A deadline would also bound the rest of the stream."""
        late = threading.Event()

        def give_up() -> None:
            late.set()
            self.close()

        timer = threading.Timer(min(seconds, threading.TIMEOUT_MAX), give_up)
        timer.start()
        try:
            yield
        except BaseException as error:
            self.close()
            if not (late.is_set() and isinstance(error, Error)):
                raise
        finally:
            timer.cancel()
            timer.join()
        if late.is_set():
            raise Error(f"{self._connection.address} does not answer", StatusCode.DEADLINE_EXCEEDED)

    def close(self) -> None:
        self._call.cancel()


class Try:
    """One try of a call at one node."""

    def __init__(self, connection: Connection, token: str, share: float, deadline: float) -> None:
        self._connection = connection
        self._metadata = (("authorization", f"Bearer {token}"),) if token else ()
        self.share = share  # seconds that this node gets
        self._deadline = deadline

    def left(self) -> float:
        """Returns the seconds that the whole call has left."""
        return max(self._deadline - time.monotonic(), 0)

    def ask[Answer: Message](self, method: str, request: Message, answer: type[Answer]) -> Answer:
        call: grpc.UnaryUnaryMultiCallable[Message, Answer] = self._connection.channel.unary_unary(
            f"/watershed.v1.{method}", type(request).SerializeToString, answer.FromString
        )
        try:
            return call(request, self.share, self._metadata)
        except grpc.RpcError as failure:
            raise error_of(failure, self._connection.address) from None

    def stream[Answer: Message](self, method: str, request: Message, answer: type[Answer]) -> Stream[Answer]:
        call: grpc.UnaryStreamMultiCallable[Message, Answer] = self._connection.channel.unary_stream(
            f"/watershed.v1.{method}", type(request).SerializeToString, answer.FromString
        )
        return Stream(self._connection, call(request, None, self._metadata))


class Nodes:
    """The nodes of a deployment. Any of them can answer, and every request is safe to repeat."""

    def __init__(self, endpoints: Sequence[str], folder: Folder | None, timeout: float) -> None:
        if not 1 <= len(endpoints) <= MAX_ENDPOINTS:
            raise ValueError(f"{len(endpoints)} endpoints are given; want 1 to {MAX_ENDPOINTS}")
        for address in endpoints:
            split(address)
        self.timeout = timeout
        self.closed = threading.Event()
        self._endpoints, self._folder = list(endpoints), folder
        self._first = 0  # the endpoint that has answered last
        self._lock = threading.Lock()
        self._current: dict[str, Connection] = {}
        self._open: weakref.WeakSet[Connection] = weakref.WeakSet()  # also replaced ones that still carry a call

    def close(self) -> None:
        with self._lock:
            self.closed.set()
            connections = list(self._open)
            self._current.clear()
        for connection in connections:
            connection.channel.close()

    def ask[Answer: Message](
        self, method: str, request: Message, answer: type[Answer], timeout: float | None = None
    ) -> Answer:
        """Makes a unary call. With a timeout of its own it is a slow one, for which one node may take all the time."""
        return self.search(lambda node: node.ask(method, request, answer), timeout, slow=timeout is not None)

    def search[T](self, attempt: Callable[[Try], T], timeout: float | None = None, *, slow: bool = False) -> T:
        """Tries the nodes in turn until one answers, another try is of no use, or the time is over."""
        deadline = time.monotonic() + (self.timeout if timeout is None else timeout)
        count, turn, pause = len(self._endpoints), self._first, FIRST_PAUSE
        hint, hints, failures, last = "", 0, 0, Error("no time was left", StatusCode.DEADLINE_EXCEEDED)
        abroad = 0  # endpoints in a row whose region does not have the wanted rows
        for tries in itertools.count():
            left, address = deadline - time.monotonic(), hint or self._endpoints[turn]
            if left <= 0:
                break
            share = min(max(min(left / 2, FIRST_SHARE * 2 ** min(tries // count, 16)), FIRST_SHARE), left)
            try:
                answer = self._try(address, attempt, share, left if slow or count == 1 else share, deadline)
            except Error as error:
                abroad = abroad + 1 if error.reason == OTHER_REGION else 0
                if abroad == count or not (abroad or error.temporary):
                    raise
                # An error after the deadline says only that the time is over, and one from abroad as little.
                if tries == 0 or (time.monotonic() < deadline and not abroad):
                    last = error
                if error.leader not in ("", address) and hints < MAX_HINTS:
                    hint, hints = error.leader, hints + 1
                    continue
                hint, hints, failures, turn = "", 0, failures + 1, (turn + 1) % count
                if failures % count == 0:
                    wait = max(pause, error.retry_after or 0) * random.uniform(0.5, 1)
                    self.closed.wait(min(wait, deadline - time.monotonic()))
                    pause = min(2 * pause, LONGEST_PAUSE)
            else:
                self._first = turn
                return answer
        self._first = turn  # not one that may have used up all the time
        raise NoAnswer(f"no answer in time: {last}", last.code, last.reason)

    def _try[T](self, address: str, attempt: Callable[[Try], T], to_connect: float, share: float, deadline: float) -> T:
        keys, token = self._folder.current() if self._folder else (None, "")
        connection = self._connect(address, keys, to_connect)
        try:
            return attempt(Try(connection, token, share, deadline))
        except Error as error:
            if error.reason == UNREACHED:  # the address may lead to another node by now
                with self._lock:
                    self._current.pop(address, None)
            raise
        except ValueError:  # as grpcio reports a closed channel
            self._check_open()
            raise

    def _connect(self, address: str, keys: Keys | None, timeout: float) -> Connection:
        self._check_open()
        connection = self._current.get(address)
        if connection is None or connection.keys != keys:
            connection = Connection(address, keys, timeout)
            with self._lock:
                self._check_open()
                if len(self._current) >= MAX_CONNECTIONS:
                    del self._current[next(iter(self._current))]
                self._current[address] = connection
                self._open.add(connection)
        return connection

    def _check_open(self) -> None:
        if self.closed.is_set():
            raise Error("the client is closed", StatusCode.FAILED_PRECONDITION) from None
