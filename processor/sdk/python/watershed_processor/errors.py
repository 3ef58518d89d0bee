"""Whose fault an error is: the record's, a service's or the machine's, or nobody knows."""

import enum
import errno
from collections.abc import Callable
from typing import Any

from watershed_processor.wrapped import original


class Invalid(Exception):
    """Raise it to say that the record is at fault: it goes aside, and is not asked about again."""


class Unavailable(Exception):
    """Raise it to say that a service or the machine is at fault: the record waits, for as long as it takes."""


class Broken(BaseException):
    """An error caused by this machine, not by the record: the process exits without answering."""


class Blame(enum.Enum):
    RECORD = enum.auto()
    MACHINE = enum.auto()
    UNKNOWN = enum.auto()


OF_DATA = (None, errno.EOVERFLOW, errno.EINVAL)
# The record may have named the path, or this machine may lack a file that others have.
OF_PATH = (errno.ENOENT, errno.ENOTDIR, errno.EISDIR, errno.EEXIST, errno.EACCES, errno.ELOOP, errno.ENAMETOOLONG)


def blame(error: BaseException, recorded: bool) -> Blame:
    """Judges an error and its causes. What the author has said counts before what their types suggest."""
    chain = [error]
    while len(chain) < 100 and (cause := chain[-1].__cause__ or chain[-1].__context__) is not None:
        chain.append(cause)
    for link in chain:
        if isinstance(link, (Invalid, Unavailable)):
            return Blame.RECORD if isinstance(link, Invalid) else Blame.MACHINE
    for link in chain:
        if isinstance(link, (MemoryError, ConnectionError, TimeoutError)):
            return Blame.MACHINE
        if isinstance(link, OSError) and link.errno not in OF_DATA and not (recorded and link.errno in OF_PATH):
            return Blame.MACHINE
    return Blame.UNKNOWN


def judge(function: Callable[..., Any], error: Exception, recorded: bool = False) -> tuple[str, bool]:
    """Returns the reason for a refusal, and whether the record is surely at fault. Raises Broken if the machine is."""
    whose, reason = blame(error, recorded), describe(function, error)
    if whose is Blame.MACHINE:
        raise Broken(reason) from error
    return reason, whose is Blame.RECORD


def describe(function: Callable[..., Any], error: BaseException) -> str:
    """Puts the line in the function's file first, because long reasons are truncated."""
    file = getattr(getattr(original(function), "__code__", None), "co_filename", "")
    place, trace = "", error.__traceback__
    while trace is not None:
        if trace.tb_frame.f_code.co_filename == file:
            place = f"{file.rpartition('/')[2]}:{trace.tb_lineno}: "
        trace = trace.tb_next
    return place + named(error) + (f" (from {named(error.__cause__)})" if error.__cause__ is not None else "")


def named(error: BaseException) -> str:
    """Returns an error's class and message in one line."""
    try:
        message = " ".join(line.strip() for line in str(error).splitlines())
    except Exception:
        message = "its message can't be shown"
    return f"{type(error).__name__}: {message}" if message else type(error).__name__
