"""Reads a job and a table with psycopg 2, psycopg 3 and SQLAlchemy. The variables of libpq say where."""

from datetime import datetime, timedelta, timezone
from decimal import Decimal

import psycopg
import psycopg2
import sqlalchemy

ONE = 'SELECT window_start, city, rides, fares, mean, tips FROM "city-rides" WHERE city = %s AND window_start >= %s AND fares > %s AND rides < %s'
NINE = datetime(2026, 3, 5, 10, tzinfo=timezone(timedelta(hours=1)))
ARGUMENTS = ("Zürich", NINE, Decimal("0.25"), 10)
ROWS = [(NINE, "Zürich", 2, Decimal("0.30"), 1.5, [1, 2])]


def same(got, want):
    assert got == want, f"{got!r}; want {want!r}"


def read(cursor, **options):
    cursor.execute(ONE, ARGUMENTS, **options)
    rows = cursor.fetchall()
    same(rows, ROWS)
    same(str(rows[0][3]), "0.30")


for driver in psycopg2, psycopg:
    connection = driver.connect("")
    cursor = connection.cursor()
    read(cursor)
    try:
        cursor.execute("DELETE FROM visits")
        raise AssertionError("a write is taken")
    except driver.errors.ReadOnlySqlTransaction:
        connection.rollback()
    cursor.execute("SELECT key, value FROM visits")
    same(cursor.fetchall(), [("home", 3)])
    connection.commit()
    connection.close()

with psycopg.connect("") as connection:
    for binary in False, True:
        read(connection.cursor(), binary=binary, prepare=True)
    connection.rollback()  # which deallocates
    with connection.pipeline():
        read(connection.cursor())
    same(list(connection.cursor().stream('SELECT city FROM "city-rides" ORDER BY 1')), [("Oslo",), ("Zürich",)])

for driver in "psycopg2", "psycopg":
    with sqlalchemy.create_engine(f"postgresql+{driver}://").connect() as connection:
        catalog = sqlalchemy.inspect(connection)
        same(catalog.get_table_names(), ["city-rides", "visits"])
        same([catalog.has_table(name) for name in ("visits", "nothing")], [True, False])
        same(connection.exec_driver_sql(ONE, ARGUMENTS).fetchall(), ROWS)
