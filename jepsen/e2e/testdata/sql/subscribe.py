"""Prints the changes of the view totals with psycopg 3, from a stream or from a cursor."""

import sys

import psycopg

url, way = sys.argv[1:]


def fetched(cursor):
    cursor.execute("DECLARE c CURSOR FOR SUBSCRIBE totals")
    while True:
        yield from cursor.execute("FETCH ALL c").fetchall()
        yield from cursor.execute("FETCH 10 c WITH (timeout = '100ms')").fetchall()


with psycopg.connect(url) as connection:
    cursor = connection.cursor()
    query = "SUBSCRIBE (SELECT shop, total FROM totals WHERE shop < %s)"
    for row in cursor.stream(query, [1000]) if way == "stream" else fetched(cursor):
        print(*row, sep="\t", flush=True)
