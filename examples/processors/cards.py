"""Raises an alert when a card is used abroad, and says what it spent when it has been quiet for an hour."""

from typing import Any, NamedTuple

from watershed_processor import Event, Out, fold


class Payment(NamedTuple):
    amount: float
    country: str


class Alert(NamedTuple):
    alert: str
    spent: float


@fold(version=1)
def watch(state: dict[str, Any], event: Event[Payment], out: Out[Alert]) -> None:
    payment = event.record
    if payment is None:  # the timer has come
        out.give(Alert("quiet", state["spent"]))
        out.forget()
        return
    state["spent"] = state.get("spent", 0) + payment.amount
    if payment.country != state.setdefault("home", payment.country):
        out.give(Alert("abroad", payment.amount))
    out.timer("quiet", at=event.time + 3_600_000)
