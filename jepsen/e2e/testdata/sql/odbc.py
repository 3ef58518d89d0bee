"""Reads a job and the catalog with psqlODBC. The variables of libpq say where."""

import os
from datetime import datetime
from decimal import Decimal

import pyodbc

SOURCE = "Driver={{PostgreSQL Unicode}};Server={PGHOST};Port={PGPORT};Database=shop;Uid=ana;Pwd={PGPASSWORD};sslmode={PGSSLMODE};".format(**os.environ)


def same(rows, want):
    got = [tuple(row) for row in rows]
    assert got == want, f"{got!r}; want {want!r}"


for options in "", "UseDeclareFetch=1;Fetch=1":
    connection = pyodbc.connect(SOURCE + options)
    cursor = connection.cursor()
    nine = datetime(2026, 3, 5, 9)
    cursor.execute('SELECT window_start, city, rides, fares FROM "city-rides" WHERE city <> ? AND window_start >= ? AND rides < ? ORDER BY 2', "Bern", nine, 10)
    same(cursor, [(nine, "Oslo", 1, Decimal("5.00")), (nine, "Zürich", 2, Decimal("0.30"))])
    same([(t.table_schem, t.table_name) for t in cursor.tables(tableType="TABLE")], [("public", "city-rides"), ("public", "visits")])
    same([(c.column_name, c.type_name) for c in cursor.columns("visits")], [("key", "text"), ("value", "numeric")])
    same(cursor.primaryKeys("visits"), [])
    same(cursor.foreignKeys("visits"), [])
    same(cursor.foreignKeys(foreignTable="visits"), [])
    same(cursor.statistics("visits"), [])
    same(cursor.procedures(), [])
    connection.commit()
    connection.close()
