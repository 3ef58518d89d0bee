"""Values of the declared type. A conversion depends only on the value, never on its neighbours."""

import operator
from collections.abc import Callable
from typing import Any

REASON = 200  # bytes of a refusal's reason that are kept


def text(value: Any) -> str:
    if not isinstance(value, str):
        raise TypeError
    value.encode()  # fails on half a surrogate pair, which is no text
    return str.__str__(value)


def whole(value: Any) -> int:
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    number = operator.index(value)
    if not -(2**63) <= number < 2**63:
        raise OverflowError
    return number


def real(value: Any) -> float:
    if isinstance(value, (str, bytes, bytearray)):  # float() would read these
        raise TypeError
    return float(value)


def truth(value: Any) -> bool:
    if value != 0 and value != 1:
        raise TypeError
    return bool(value)


def blob(value: Any) -> bytes:
    if not isinstance(value, (bytes, bytearray, memoryview)):
        raise TypeError
    return bytes(value)


CONVERT: dict[type, Callable[[Any], Any]] = {str: text, int: whole, float: real, bool: truth, bytes: blob}


def convert(value: Any, to: type) -> Any:
    """Converts a value to the declared type. Raises ValueError if that would lose information."""
    try:
        return CONVERT[to](value)
    except TypeError, ValueError, OverflowError:
        shown = repr(value)
        raise ValueError(f"{shown if len(shown) <= 60 else shown[:60] + '...'} is no {to.__name__}") from None


def short(reason: str) -> str:
    """Truncates a reason to the length that is kept."""
    return reason.encode(errors="backslashreplace")[:REASON].decode(errors="ignore")
