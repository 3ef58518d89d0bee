from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime

import pytest
from deployment import Deployment, Link, until

from watershed_client import Client, CompareFailed, Entry, Error, NotFound, OutcomeUnknown, Table


def value(table: Table, key: str) -> object:
    entry = table.get(key)
    return entry and entry.value


@pytest.mark.parametrize("retried_in", ["east", "west"])
def test_a_write_whose_answer_is_lost_counts_once(deployment: Deployment, client: Client, retried_in: str) -> None:
    key, east = f"lost-{retried_in}", client.table("counter")
    with closing(Link(deployment.nodes["east"])) as link, ThreadPoolExecutor() as threads:
        with deployment.client(link.address) as writer:
            writer.table("counter").increment(key, 1)
            link.deaf = True
            write = threads.submit(writer.table("counter").increment, key, 10)
            until("the first try to be applied", lambda: value(east, key) == 11)
            assert not write.done()
            link.reconnect(deployment.nodes[retried_in])
            write.result()
            writer.table("counter").increment(key, 100)
        until("the last write", lambda: value(east, key) not in (11, 21))
        assert value(east, key) == 111


def test_threads_count_every_write_on_every_shard(client: Client) -> None:
    keys, counter = [f"k\0é{i}" for i in range(8)], client.table("updown")
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda key: counter.increment(key, -2), keys * 4))
    assert list(counter.scan()) == [Entry(key, -8) for key in keys]
    assert [entry.key for entry in counter.scan(keys[2], limit=2)] == keys[2:4]


def test_an_owned_value_is_compared_by_version_value_or_absence(client: Client) -> None:
    table = client.table("owned")
    first = table.compare_and_set("7", "free", expect=None)
    second = table.compare_and_set("7", "busy", expect=first)
    for outdated in (None, first, "free"):
        with pytest.raises(CompareFailed):
            table.compare_and_set("7", "never", expect=outdated)
    third = table.compare_and_set("7", b"", expect=b"busy")
    entry = table.get("7")
    assert entry
    assert (entry.value, entry.version) == (b"", third)
    assert first < second < third
    assert entry.expires
    assert entry.expires > datetime.now(UTC)
    table.delete("7")
    assert table.get("7") is None


def test_the_last_write_to_a_register_wins(deployment: Deployment, client: Client) -> None:
    with deployment.client("east") as other:
        for writer, text in ((client, "a"), (other, "b"), (client, "c")):
            writer.table("register").put("k", text)
            assert value(client.table("register"), "k") == text.encode()


@pytest.mark.parametrize("kind", ["set", "lww-set"])
def test_elements_are_added_and_removed(client: Client, kind: str) -> None:
    table = client.table(kind)
    for element in ("a", "", "b", "a"):
        table.add("k", element)
    table.remove("k", "a")
    table.remove("k", "")
    assert value(table, "k") == {b"b"}


def test_a_refused_write_is_not_unknown_and_leaves_no_gap(client: Client) -> None:
    table = client.table("counter")
    table.increment("refused")
    with pytest.raises(Error) as raised:
        table.increment("refused", -1)
    assert not isinstance(raised.value, OutcomeUnknown)
    table.increment("refused")
    assert value(table, "refused") == 2


def test_writes_follow_a_table_that_is_created_again(client: Client) -> None:
    table = client.table("again")
    for _ in range(2):
        client.tables.apply("again.yaml", "{name: again, type: counter}")
        assert "again" in [each.name for each in client.tables.list()]
        table.increment("k")
        assert value(table, "k") == 1
        assert client.tables.drop("again").existed
    with pytest.raises(NotFound):
        table.increment("k")


def test_a_set_with_parts_is_read_whole_by_pages_and_by_element(client: Client) -> None:
    client.tables.apply("large.yaml", text="{name: large, type: set, parts: 256, value: {max_bytes: 262144}}")
    table, elements = client.table("large"), {b"%016000d" % i for i in range(80)}  # more than a page
    for element in elements:
        table.add("k", element)
    assert sorted(table.elements("k")) == sorted(elements)
    assert table.get("k") == Entry("k", frozenset(elements))
    assert list(table.scan()) == [Entry("k", frozenset(elements))]
    assert (table.contains("k", min(elements)), table.contains("k", "other")) == (True, False)
    with pytest.raises(Error, match="holds no sets"):
        client.table("counter").contains("k", "other")
    client.tables.drop("large")
