"""Serves a processor's functions on a unix socket."""

import fcntl
import os
import stat
import sys
import threading
import traceback
from collections.abc import Callable
from typing import NoReturn

from google.protobuf.message import DecodeError, Message

from watershed_processor import step, transport
from watershed_processor.batch import Misfit, answer
from watershed_processor.errors import Broken, named
from watershed_processor.folding import Fold
from watershed_processor.function import Field, Function
from watershed_processor.processor_pb2 import (
    TYPE_BOOL,
    TYPE_BYTES,
    TYPE_FLOAT,
    TYPE_INT,
    TYPE_TEXT,
    DescribeResponse,
    FoldRequest,
    MapRequest,
)
from watershed_processor.processor_pb2 import Field as FieldMessage
from watershed_processor.processor_pb2 import Function as FunctionMessage
from watershed_processor.transport import Code, Status

SERVICE = "/watershed.processor.v1.ProcessorService/"
TYPES = {str: TYPE_TEXT, int: TYPE_INT, float: TYPE_FLOAT, bool: TYPE_BOOL, bytes: TYPE_BYTES}
TRY_LATER = 75  # the exit status that keeps pipes and folds from skipping the record


class Other(Exception):
    """The request names a function or version that this processor does not have."""


class Service:
    def __init__(self, name: str, build: str, functions: dict[str, Function], folds: dict[str, Fold]) -> None:
        self.name = name
        self.build = build
        self.functions = functions
        self.folds = folds

    def describe(self, _: bytes) -> bytes:
        return DescribeResponse(
            name=self.name,
            functions=map(message, self.functions.values()),
            folds=map(message, self.folds.values()),
            sdk=f"Python {sys.version.split()[0]}",
            build=self.build,
        ).SerializeToString()

    def map(self, data: bytes) -> bytes:
        return self.respond(MapRequest(), data, self.functions, answer)

    def fold(self, data: bytes) -> bytes:
        return self.respond(FoldRequest(), data, self.folds, step.answer)

    def respond[Served: (Function, Fold), Request: (MapRequest, FoldRequest)](
        self, request: Request, data: bytes, among: dict[str, Served], call: Callable[[Served, Request], Message]
    ) -> bytes:
        try:
            request.ParseFromString(data)
        except DecodeError as error:
            raise Status(Code.INTERNAL, f"the request can't be decoded: {error}") from error
        try:
            return call(self.called(request, among), request).SerializeToString()
        except Other as error:
            raise Status(Code.FAILED_PRECONDITION, str(error)) from error
        except Misfit as error:
            raise Status(Code.INVALID_ARGUMENT, f"{self.name}.{request.function}: {error}") from error
        except BaseException as error:
            end(error)

    def called[Served: (Function, Fold)](self, request: MapRequest | FoldRequest, among: dict[str, Served]) -> Served:
        name = f"{self.name}.{request.function}"
        function = among.get(request.function)
        if function is None:
            raise Other(f"{self.name} has no function {request.function}")
        if request.version != function.version:
            raise Other(f"{name} has version {function.version} here, and was called as version {request.version}")
        if len(request.takes) != len(function.takes):
            raise Other(f"{name} takes {len(function.takes)} fields, and was called with {len(request.takes)}")
        return function


def message(function: Function | Fold) -> FunctionMessage:
    return FunctionMessage(
        name=function.name,
        version=function.version,
        max_batch=function.max_batch if isinstance(function, Function) else 0,
        takes=fields(function.takes),
        gives=fields(function.gives),
    )


def fields(declared: list[Field]) -> list[FieldMessage]:
    return [FieldMessage(name=field.name, type=TYPES[field.type]) for field in declared]


def end(error: BaseException) -> NoReturn:
    """Exits without answering, so that the batch is retried elsewhere."""
    traceback.print_exception(type(error), error, error.__traceback__)
    # The node shows the last line.
    print(f"{error}; the record is not blamed" if isinstance(error, Broken) else named(error), file=sys.stderr)
    sys.stderr.flush()
    # A record may need too much memory on every machine.
    os._exit(TRY_LATER if isinstance(error, Broken) and not isinstance(error.__cause__, MemoryError) else 1)


def serve(service: Service, socket: str) -> None:
    """Serves until the process is ended."""
    keep_output()
    lifeline = take_input()
    if lifeline is not None:
        threading.Thread(target=end_with, args=(lifeline,), daemon=True).start()
    methods = {"Describe": service.describe, "Map": service.map, "Fold": service.fold}
    try:
        transport.run(transport.listen(socket), {SERVICE + name: method for name, method in methods.items()})
    except Exception as error:
        end(error)  # threads that functions have started would keep the process alive


def end_with(lifeline: int) -> NoReturn:
    while os.read(lifeline, 4096):
        pass
    os._exit(0)  # a function may be in the middle of a record, and nobody waits for it


def keep_output() -> None:
    """Makes output line-buffered, and keeps print() from failing on any character."""
    for stream in (sys.stdout, sys.stderr):
        if hasattr(stream, "reconfigure"):
            stream.reconfigure(encoding="utf-8", errors="backslashreplace", line_buffering=True)


def take_input() -> int | None:
    """Hides standard input from functions if it is a pipe. When it closes, the node is gone."""
    mode = os.fstat(0).st_mode
    if not stat.S_ISFIFO(mode) and not stat.S_ISSOCK(mode):
        return None
    lifeline = os.dup(0)
    if hasattr(os, "O_ASYNC"):  # its end then sends a signal that ends even a function that never returns
        fcntl.fcntl(lifeline, fcntl.F_SETOWN, os.getpid())
        fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC)
    nothing = os.open(os.devnull, os.O_RDONLY)
    os.dup2(nothing, 0)
    os.close(nothing)
    return lifeline
