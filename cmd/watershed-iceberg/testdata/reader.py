"""Answers queries about Iceberg tables: reader.py pyiceberg|duckdb [CATALOG S3-ENDPOINT].

Each line of the input is a table's name and a query that calls it t. Each answer has rows of texts, as in the CSV of `watershed query`.
"""

import json
import os
import re
import sys
from importlib.resources import files

import duckdb

db = duckdb.connect(config={"autoinstall_known_extensions": False})
db.execute("SET TimeZone = 'UTC'")
reader, *servers = sys.argv[1:]
key, secret = os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]

if reader == "duckdb":
    for name in ("avro", "httpfs", "iceberg"):  # DuckDB checks their signatures
        db.execute(f"LOAD '{files(f'duckdb_extension_{name}')}/extensions/v{duckdb.__version__}/{name}.duckdb_extension'")
    host = servers[1].removeprefix("http://")
    db.execute(f"CREATE SECRET (TYPE s3, KEY_ID '{key}', SECRET '{secret}', ENDPOINT '{host}', URL_STYLE 'path', USE_SSL false)")
    db.execute(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT '{servers[0]}', AUTHORIZATION_TYPE 'none', ACCESS_DELEGATION_MODE 'none')")


def load(table: str) -> None:
    """Makes t the table as it is now."""
    if reader == "duckdb":
        db.execute(f"CREATE OR REPLACE VIEW t AS FROM lake.{table}")
        return
    from pyiceberg.catalog.rest import RestCatalog

    store = {"s3.endpoint": servers[1], "s3.region": "us-east-1", "s3.access-key-id": key, "s3.secret-access-key": secret}
    db.register("t", RestCatalog("lake", uri=servers[0], **store).load_table(table).scan().to_arrow())


def text(value: str | None) -> str:
    return re.sub(r"^(\S+) (\S+)\+00$", r"\1T\2Z", value or "").removesuffix(".0")


for line in sys.stdin:
    table, query = json.loads(line)
    try:
        if table:
            load(table)
        rows = db.execute(f"SELECT COLUMNS(*)::text FROM ({query})").fetchall()
        print(json.dumps({"rows": [[text(v) for v in row] for row in rows]}), flush=True)
    except Exception as error:  # the test retries, or reports it
        print(json.dumps({"error": repr(error)}), flush=True)
