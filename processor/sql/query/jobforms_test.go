package query

import (
	"context"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sql"
)

// declaring is a Source that has the functions of a text.
type declaring struct {
	relations
	text string
}

func (d declaring) FindFunction(_ context.Context, name string) (*sql.CreateFunction, error) {
	statements, err := sql.Parse(d.text)
	for _, s := range statements {
		if f := s.(*sql.CreateFunction); f.Name.Text == name {
			return f, nil
		}
	}
	return nil, err
}

// Package jepsen/compose compares these forms with PostgreSQL. This test has their edges.
func TestAQueryHasTheFormsOfJobs(t *testing.T) {
	source := declaring{sales(nil), `
		CREATE FUNCTION twice(x INT) RETURNS INT RETURN x * 2;
		CREATE FUNCTION share(x INT, y INT) RETURNS INT RETURN twice(x) / y;
		CREATE FUNCTION endless(x INT) RETURNS INT RETURN endless(x) + endless(x);
		CREATE FUNCTION stray(x INT) RETURNS INT RETURN total;
		CREATE FUNCTION served(x INT) RETURNS INT AS 'geo.served'`}
	const (
		with = `WITH e (k, n, ts) AS (SELECT k, n, TIMESTAMP '2026-01-31 23:00' + n * INTERVAL '1 minute' FROM (VALUES ('a', 0), ('a', 9), ('b', 15), ('a', 19), ('a', 70), ('b', NULL)) v (k, n)) `
		ten  = `INTERVAL '10' MINUTE`
	)
	for text, want := range map[string]string{
		`SELECT twice(twice("shopId")), twice(count(*)) FROM best_countries GROUP BY twice(twice("shopId")) ORDER BY 1 LIMIT 2`: "4,4; 8,2",
		`SELECT 1, share(1, 0)`: "22012 1:11",
		`SELECT twice(1, 2)`:    "42883 1:8: function twice does not exist for these arguments",
		`SELECT thrice(1)`:      `42883 1:8: function "thrice" does not exist`,
		`SELECT endless(1)`:     "54001 1:8",
		`SELECT served(1)`:      "0A000 1:8: a query can't call a processor's function",

		`SELECT stray(1) FROM best_countries`: `42703 1:8: column "total" does not exist`,

		with + `SELECT k, sum(n) AS s, s + 1 FROM e GROUP BY k HAVING s > 20`:                                                  "a,98,99",
		with + `SELECT k, rank() OVER (ORDER BY sum(n)) AS k2 FROM e GROUP BY k QUALIFY k2 = 2`:                                "a,2",
		with + `SELECT -n AS n FROM e QUALIFY n < 0 AND row_number() OVER (PARTITION BY k ORDER BY n) <= 2 ORDER BY 1 LIMIT 1`: "-15",

		with + `SELECT 90 / n FROM e QUALIFY n > 0 AND rank() OVER (ORDER BY n) < 3`: "10",

		with + `SELECT a.n, b.n FROM e a ASOF JOIN e b ON a.k = b.k AND b.n < a.n WHERE b.n = 0`:                             "9,0",
		with + `SELECT a.n, b.n FROM e a ASOF LEFT JOIN e b ON a.n < b.n AND b.n < a.n + 7 WHERE a.k = 'a' ORDER BY 1`:       "0,null; 9,15; 19,null; 70,null",
		with + `SELECT n, b.n FROM (VALUES ('a', 18), ('b', 3)) a (k, n) ASOF JOIN e b USING (k, n)`:                         "18,9",
		`SELECT a.n, b."shopId" FROM (VALUES (2), (4)) a (n) ASOF JOIN best_countries b ON "shopId" <= n WHERE "shopId" = 2`: "2,2",
		`SELECT 1 FROM best_countries a ASOF JOIN best_countries b ON a.country = b.country`:                                 "0A000 1:32: ASOF JOIN has 0 inequalities",

		with + `SELECT window_end::date, count(*) FROM TUMBLE(e, ts, INTERVAL '1' MONTH) GROUP BY window_start ORDER BY 1`:                                                  "2026-02-01T00:00:00.000Z,4; 2026-03-01T00:00:00.000Z,1",
		with + `SELECT minute(window_start) FROM TUMBLE(e, ts, ` + ten + `, INTERVAL '-3' MINUTE) WHERE n < 10`:                                                             "57; 7",
		with + `SELECT minute(window_start), minute(window_end) FROM HOP(e, ts, ` + ten + `, INTERVAL '25' MINUTE) WHERE n = 0`:                                             "40,5; 50,15; 0,25",
		with + `SELECT minute(TUMBLE_END(ts, ` + ten + `)), count(*) FROM e WHERE n < 20 GROUP BY TUMBLE(ts, ` + ten + `)`:                                                  "10,2; 20,2",
		with + `SELECT max(c) FROM TUMBLE((SELECT count(*) AS c FROM TUMBLE(e, ts, ` + ten + `) GROUP BY window_start), window_time, INTERVAL '1' DAY) GROUP BY window_end`: "2; 1",
		with + `SELECT k AS who, count(*) FROM SESSION(e, ts, ` + ten + `) GROUP BY window_start, who`:                                                                      "a,2; a,1; a,1; b,1",
		with + `SELECT count(*) FROM SESSION(e, ts, ` + ten + `) WHERE n <> 9 GROUP BY window_start`:                                                                        "1; 2; 1",
		with + `SELECT n, minute(window_end) FROM SESSION(TABLE e PARTITION BY k, DESCRIPTOR(ts), ` + ten + `) WHERE k = 'a' LIMIT 2`:                                       "0,19; 9,19",

		`SELECT * FROM SESSION(best_countries, window_start, ` + ten + `)`:               "0A000 1:15: SESSION has neither PARTITION BY",
		`SELECT * FROM TUMBLE(best_countries, window_start, INTERVAL '0' MINUTE)`:        "22023 1:15",
		`SELECT * FROM TUMBLE(best_countries, country, ` + ten + `)`:                     "42804 1:38: time column country must be timestamp",
		`SELECT "user.id", user_id.id FROM (SELECT 1 AS "user.id", 2 AS "user_id.id") t`: "1,2",
		`SELECT r.a, t.r.b FROM (SELECT CAST(ROW(1, 'x') AS ROW<a INT, b TEXT>) AS r) t`: "1,x",
		`SELECT b, a FROM UNNEST(ARRAY[CAST(ROW(1, 'x') AS ROW<a INT, b TEXT>)])`:        "x,1",
		`SELECT key, value FROM UNNEST(MAP['a', 1])`:                                     "a,1",
		`SELECT now() AT TIME ZONE country FROM best_countries`:                          "22000 1:14: to_zone has an unknown time zone",
	} {
		if got := answer(source, text); got != want && (!strings.Contains(want, " 1:") || !strings.HasPrefix(got, want)) {
			t.Errorf("%s\n gives %s\n  want %s", strings.TrimPrefix(text, with), got, want)
		}
	}
}
