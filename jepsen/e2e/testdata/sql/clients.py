"""Reads a job and a table with psycopg 2, psycopg 3, asyncpg and SQLAlchemy. The variables of libpq say where."""

import asyncio
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import asyncpg
import psycopg
import psycopg2
import sqlalchemy

ONE = 'SELECT window_start, city, rides, fares, mean, tips FROM "city-rides" WHERE city = %s AND window_start >= %s AND fares > %s AND rides < %s'
NINE = datetime(2026, 3, 5, 10, tzinfo=timezone(timedelta(hours=1)))
ARGUMENTS = ("Zürich", NINE, Decimal("0.25"), 10)
ROWS = [(NINE, "Zürich", 2, Decimal("0.30"), 1.5, [1, 2])]
LISTS = (
    """SELECT array_agg(city), array_agg(rides), max(window_end - window_start), min(window_start::date) FROM "city-rides"
    WHERE city = ANY(%s) AND rides = ANY(%s) AND window_start < window_end - %s::interval""",
    (["Zürich", "Oslo"], [2, 3], timedelta(minutes=5)),
)
LISTED = [(["Zürich"], [2], timedelta(hours=1), date(2026, 3, 5))]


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
    cursor.execute(*LISTS)
    same(cursor.fetchall(), LISTED)
    cursor.execute("SET TIME ZONE 'Pacific/Honolulu'")
    cursor.execute('SELECT min(window_start), min(window_start)::date FROM "city-rides"')
    same([str(value) for value in cursor.fetchone()], ["2026-03-04 23:00:00-10:00", "2026-03-04"])
    with connection.cursor("named") as named:
        read(named)
    connection.commit()
    connection.close()

with psycopg.connect("") as connection:
    for binary in False, True:
        read(connection.cursor(), binary=binary, prepare=True)
        same(connection.execute(*LISTS, binary=binary).fetchall(), LISTED)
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
        same(catalog.get_schema_names(), ["information_schema", "public"])
        same(catalog.get_temp_table_names() + catalog.get_view_names() + catalog.get_sequence_names(), [])
        tables = sqlalchemy.MetaData()
        tables.reflect(connection)
        rides = tables.tables["city-rides"]
        same([str(c.type) for c in rides.c][1:7], ["TIMESTAMP", "TEXT", "BIGINT", "NUMERIC", "DOUBLE PRECISION", "JSONB"])
        streamed = connection.execution_options(stream_results=True).execute(sqlalchemy.select(rides.c.city).order_by(rides.c.city))
        same(streamed.all(), [("Oslo",), ("Zürich",)])


async def read_through_a_pool():
    async with asyncpg.create_pool(min_size=1, max_size=1) as pool:
        for _ in range(2):
            same([tuple(row) for row in await pool.fetch(LISTS[0] % ("$1", "$2", "$3"), *LISTS[1])], LISTED)
        async with pool.acquire() as connection, connection.transaction():
            cursor = await connection.cursor('SELECT city FROM "city-rides" ORDER BY 1')
            same(await cursor.forward(1), 1)
            same((await cursor.fetchrow())["city"], "Zürich")


asyncio.run(read_through_a_pool())
