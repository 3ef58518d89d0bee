"""Finds the function that the author wrote, beneath its decorators."""

import contextlib
import functools
import inspect
from collections.abc import Callable
from typing import Any

MAX_LAYERS = 32


def layers(call: Callable[..., Any]) -> list[Callable[..., Any]]:
    """Lists a function and what it wraps, from the outside in."""
    found = [call]
    while len(found) < MAX_LAYERS and (inner := beneath(found[-1])) is not None:
        found.append(inner)
    return found


def original(call: Callable[..., Any]) -> Callable[..., Any]:
    return layers(call)[-1]


def beneath(call: Callable[..., Any]) -> Callable[..., Any] | None:
    """Returns what a wrapper calls. One without functools.wraps is known by having no annotated parameter."""
    if isinstance(call, functools.partial):
        return call.func
    own = getattr(call, "__dict__", {})
    wrapped: Callable[..., Any] | None = own.get("__wrapped__")
    if wrapped is not None or inspect.isclass(call) or annotated(call):
        return wrapped
    held = list(own.values())
    for cell in (call.__closure__ or ()) if inspect.isfunction(call) else ():
        with contextlib.suppress(ValueError):  # an empty cell
            held.append(cell.cell_contents)
    inner = [value for value in held if callable(value) and not inspect.isclass(value) and value is not call]
    if len(inner) > 1:
        inner = [value for value in inner if annotated(value)]
    return inner[0] if len(inner) == 1 else None


def annotated(call: Callable[..., Any]) -> bool:
    """Reports whether a function says what it takes, which `*args: Any` does not."""
    try:
        parameters = inspect.signature(call).parameters.values()
    except TypeError, ValueError:
        return False
    return any(p.annotation is not p.empty and p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD) for p in parameters)


def declaring(call: Callable[..., Any]) -> Callable[..., Any]:
    """Returns the outermost layer that says what it takes."""
    return next(filter(annotated, layers(call)), original(call))


def marked(names: dict[str, Any], attribute: str, kind: type) -> dict[str, tuple[Callable[..., Any], Any]]:
    """Finds the functions of a module that carry a mark: by name, each with all its decorators, and its mark."""
    found = {}
    for bound, value in list(names.items()):
        mark = getattr(value, attribute, None)
        if isinstance(mark, kind):
            found[getattr(declaring(value), "__name__", bound)] = value, mark
        elif callable(value):
            with contextlib.suppress(
                Exception
            ):  # a module may hold any object, such as a proxy that can't be looked at
                for layer in layers(value):
                    mark = getattr(layer, attribute, None)
                    if isinstance(mark, kind) and declaring(layer).__name__ == bound:
                        found[bound] = value, mark
    return found
