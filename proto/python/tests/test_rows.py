import json
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any

import pyarrow as pa
import pytest
from deployment import Deployment, until

from watershed_client import Client, Incomplete, NoAnswer, NotFound, Session

NINE = datetime(2026, 3, 5, 9, tzinfo=UTC)
MINUTE = timedelta(minutes=1)
ORDERS = [
    '{"ts": 1772701200001, "shop": "a", "price": 0.10, "pieces": 9223372036854775807, "note": "é\\u0000"}',
    '{"ts": 1772701200002, "shop": "a", "price": 0.20, "pieces": 9223372036854775807}',
    '{"ts": 1772701200003, "shop": 7, "price": 12345678901234567.89, "pieces": 2, "note": true}',
    '{"ts": 1772701260000, "shop": null, "price": 1, "pieces": 3, "note": 1.5}',
]
SINCE_NINE: dict[str, Any] = {"since": NINE, "until": NINE + 2 * MINUTE}


@pytest.fixture(scope="module", autouse=True)
def orders(deployment: Deployment) -> None:
    deployment.produce("east/orders", *ORDERS)
    with deployment.client("east") as client:
        until("the orders", lambda: sum(row["orders"] for row in client.query("orders", **SINCE_NINE)) == len(ORDERS))


def test_rows_equal_those_of_the_command_line(deployment: Deployment, client: Client) -> None:
    text = deployment.run("query", "orders", "--output", "json", "--endpoint", deployment.nodes["east"])
    printed = json.loads(text, parse_float=Decimal)["rows"]
    for row in printed:
        row["mean"] = float(row["mean"])
        row["note"] = float(row["note"]) if isinstance(row["note"], Decimal) else row["note"]
        for name in ("window_start", "window_end", "latest"):
            row[name] = datetime.fromisoformat(row[name].replace("Z", "+00:00"))
    rows = list(client.query("orders"))
    assert len(rows) >= 3
    assert rows == printed
    assert [list(row) for row in rows] == [list(row) for row in printed]


def test_values_are_exact_and_of_natural_types(client: Client) -> None:
    (row,) = client.query("orders", key={"shop": "a"})
    assert repr(row["revenue"]) == "Decimal('0.30')"
    assert row["prices"] == [Decimal("0.10"), Decimal("0.20")]
    assert row["pieces"] == 2**64 - 2
    assert row["latest"] == NINE + timedelta(milliseconds=2)
    assert row["busy"] is True
    (row,) = client.query("orders", key={"shop": 7})
    assert repr(row["mean"]) == "2.0"


def test_a_query_selects_by_key_time_and_rank(client: Client) -> None:
    def shops(**options: Any) -> list[object]:
        return [row["key"]["shop"] for row in client.query("orders", **(SINCE_NINE | options))]

    assert shops() == shops(consistency="local") == [7, "a", None]
    assert shops(key={"shop": None}) == shops(since=NINE + timedelta(microseconds=1)) == [None]
    assert shops(key={"shop": "7"}) == [7]
    assert shops(top=1, by="orders", until=NINE + MINUTE) == ["a"]
    with pytest.raises(ValueError, match="no time zone"):
        shops(since=datetime(2026, 3, 5))
    with pytest.raises(NotFound, match="nothing"):
        client.query("nothing")


def test_arrow_keeps_every_value(client: Client) -> None:
    table = client.query("orders", **SINCE_NINE).to_arrow()
    assert table.schema.field("window_start").type == table.schema.field("latest").type == pa.timestamp("ms", "UTC")
    assert table.schema.field("revenue").type == pa.decimal128(38, 2)
    rows = list(client.query("orders", **SINCE_NINE))
    for name in ("window_end", "orders", "revenue", "pieces", "mean", "latest", "prices", "busy", "revision"):
        assert table[name].to_pylist() == [row[name] for row in rows]
    assert table["shop"].to_pylist() == ["7", '"a"', None]
    empty = client.query("orders", key={"shop": "none"}).to_arrow()
    assert (len(empty), empty.column_names) == (0, table.column_names)


def test_a_complete_read_says_what_it_has_waited_for(client: Client) -> None:
    assert list(client.query("orders", complete_to=NINE - 60 * MINUTE, regions=["east"]))
    for timeout in (0.5, 5, 60):  # on a busy machine, a short time is over before the node has said it
        with pytest.raises((Incomplete, NoAnswer)) as raised:
            client.query("orders", complete_to=NINE.replace(year=2999), timeout=timeout)
        if raised.type is Incomplete:
            break
    assert "waiting for" in str(raised.value)


def test_a_session_sees_in_another_region_what_it_saw_in_the_first(deployment: Deployment) -> None:
    session = Session()
    with deployment.client("east", session=session) as east, deployment.client("west", session=session) as west:
        counts = [[row["orders"] for row in client.query("orders", **SINCE_NINE)] for client in (east, west)]
    assert counts == [[1, 2, 1]] * 2
    assert max(point.offset for point in session.least("orders")) >= len(ORDERS)
