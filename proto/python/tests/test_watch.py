import threading
from collections.abc import Callable
from pathlib import Path

import pytest
from deployment import Deployment, until

from watershed_client import Client, Error, Watch


def test_closing_from_another_thread_ends_a_watch(client: Client) -> None:
    closers: list[Callable[[Watch], None]] = [Watch.close, lambda _: client.close()]
    for close in closers:
        watch = client.watch("orders", key={"shop": "none"})
        threading.Timer(0.05, close, [watch]).start()
        assert list(watch) == []
        assert watch.cuts == 0
    with pytest.raises(Error, match="closed"):
        client.query("orders")


def test_a_watch_continues_when_its_node_is_killed(deployment: Deployment) -> None:
    order = '{"ts": 1772701330000, "shop": "watched", "price": 1, "pieces": 1}'
    cuts: list[Error] = []
    changed = threading.Event()

    def keep_ordering() -> None:
        while not changed.wait(0.05):
            deployment.produce("east/orders", order)

    with deployment.client("west", "east") as client, client.watch("orders", on_cut=cuts.append) as watch:
        deployment.produce("east/orders", order)
        assert next(row for row in watch if row["key"] == {"shop": "watched"})["orders"] == 1
        deployment.run("dev", "kill", "west-1", "--data", deployment.data)
        ordering = threading.Thread(target=keep_ordering)
        ordering.start()
        try:
            assert any(row["orders"] > 2 for row in watch)
        finally:
            changed.set()
            ordering.join()
            deployment.run("dev", "restart", "west-1", "--data", deployment.data)
        assert watch.cuts == len(cuts) >= 1


def test_a_watch_with_a_snapshot_has_the_rows_of_the_query_through_changes_of_the_job(
    deployment: Deployment, client: Client, tmp_path: Path
) -> None:
    file = tmp_path / "kept.sql"

    def apply(query: str) -> None:
        file.write_text(f"""CREATE SOURCE kept_sales (shop TEXT, price BIGINT) WITH (format = 'json');
            CREATE MATERIALIZED VIEW kept AS {query}""")
        deployment.run("job", "apply", file, "--replace", "--endpoint", deployment.nodes["east"])

    def follow(want: dict[str, int]) -> None:
        while rows != want:
            row = next(watch)
            if row.get("retracted"):
                del rows[str(row["key"])]
            else:
                rows[str(row["key"])] = row["total"]

    apply("SELECT shop, sum(price) AS total FROM kept_sales GROUP BY shop")
    deployment.produce("east/kept_sales", '{"shop": "a", "price": 1}', '{"shop": "b", "price": 2}')
    until("the rows", lambda: len(list(client.query("kept"))) == 2)
    rows: dict[str, int] = {}
    synced: list[int] = []
    with client.watch("kept", on_synced=lambda: synced.append(len(rows))) as watch:
        follow({"{'shop': 'a'}": 1, "{'shop': 'b'}": 2})
        apply("SELECT shop, sum(2 * price) AS total FROM kept_sales WHERE price > 1 GROUP BY shop")
        follow({"{'shop': 'b'}": 4})
        apply("SELECT price, count(*) AS total FROM kept_sales GROUP BY price")
        follow({"{'price': 1}": 1, "{'price': 2}": 1})
    assert synced[:2] == [2, 1]
    client.jobs.delete("kept")
