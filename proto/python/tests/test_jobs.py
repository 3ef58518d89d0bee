from pathlib import Path

import pytest
from deployment import ROOT, Deployment

from watershed_client import Client, Error, NotFound

COPY = Path(__file__).with_name("orders.yaml").read_text().replace("name: orders", "name: copy")


def test_a_job_is_applied_paused_resumed_and_deleted(client: Client) -> None:
    assert client.jobs.apply("copy.yaml", COPY).changed
    assert not client.jobs.apply("copy.yaml", COPY).changed
    assert [job.name for job in client.jobs.list()] == ["copy", "orders"]
    client.jobs.pause("copy")
    shown = client.jobs.show("copy")
    assert (shown.job.state, len(shown.shards)) == ("paused", 3)
    client.jobs.resume("copy")
    assert client.jobs.show("copy").job.state == "running"
    with client.watch("copy") as watch:
        assert client.jobs.delete("copy").existed
        with pytest.raises(NotFound):
            list(watch)


def test_a_mistake_is_named_with_its_place(client: Client) -> None:
    wrong = COPY.replace("tumbling", "tumbles")
    assert client.jobs.validate("copy.yaml", wrong).problems[0].startswith("copy.yaml:17:")
    with pytest.raises(Error, match=r"copy\.yaml:17:"):
        client.jobs.apply("copy.yaml", wrong)


def test_nodes_take_sql_and_its_translation(deployment: Deployment, client: Client) -> None:
    sql = ROOT / "examples/shop/revenue.sql"
    assert client.jobs.validate(sql).name == "revenue"
    assert not client.jobs.validate("revenue.yaml", deployment.run("sql", "--explain", sql)).problems
    with pytest.raises(Error, match=r"wrong\.sql:1:8:"):
        client.jobs.apply("wrong.sql", "CREATE NOTHING")
