package query

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
)

func TestAQueryGivesItsRows(t *testing.T) {
	for text, want := range map[string]string{
		`SELECT 1, 'a', NULL, 7 / 2`:                          "1,a,null,3",
		`SELECT generate_series(1, 1 + row_number() OVER ())`: "1; 2",
		`SELECT 1 WHERE false`:                                "",
		`SELECT count(*)`:                                     "1",
		`SELECT version(), now(), current_date, current_user, current_schema(), current_database()`: "PostgreSQL 16.0,2026-03-05T11:30:00.000Z," +
			"2026-03-05T00:00:00.000Z,ada,public,watershed",
		`SELECT current_setting('server_version_num')::int/100 as version, current_setting('none', true)`: "1600,null",

		`SELECT * FROM "best-countries" LIMIT 1`:                                                   "2026-03-05T09:00:00.000Z,CH,1,0.10,0.5,true",
		`SELECT b.*, b.shopid FROM public.best_countries b OFFSET 4`:                               "2026-03-05T11:00:00.000Z,DE,4,2.50,0.125,false,4",
		`SELECT public.best_countries."shopId" FROM best_countries WHERE country <> 'CH'`:          "2; 4",
		`SELECT shopId FROM best_countries WHERE window_start > now() - interval '1 hour'`:         "4",
		`SELECT DISTINCT country FROM best_countries ORDER BY country DESC`:                        "null; DE; CH",
		`SELECT shopId FROM best_countries ORDER BY country NULLS FIRST, total DESC LIMIT 3`:       "3; 1; 1",
		`SELECT -shopId AS total FROM best_countries ORDER BY total LIMIT 2 OFFSET 1`:              "-3; -2",
		`SELECT shopId FROM best_countries LIMIT NULL OFFSET 3`:                                    "3; 4",
		`SELECT shopId FROM best_countries ORDER BY 1 LIMIT 9223372036854775807 OFFSET 4`:          "4",
		`SELECT country, sum(total) FROM best_countries GROUP BY 1 ORDER BY 2 DESC`:                "CH,10.10; DE,2.70; null,0.05",
		`SELECT lower(b.country) c FROM best_countries b GROUP BY c HAVING count(*) > 1`:           "ch; de",
		`SELECT (b.shopId % 2) + 1, count(*) FROM best_countries b GROUP BY shopid % 2`:            "2,3; 1,2",
		`SELECT count(*), sum(total), max(country) FROM best_countries WHERE shopId > 9`:           "0,null,null",
		`SELECT count(*) FROM best_countries WHERE country = NULL`:                                 "0",
		`SELECT country FROM best_countries WHERE shopId > 9 GROUP BY country`:                     "",
		`SELECT count(DISTINCT country), count(*) FILTER (WHERE complete) FROM best_countries`:     "2,4",
		`SELECT sum(shopId) / count(*), sum(shopId * 0 + 9223372036854775807) FROM best_countries`: "2.2000000000000000,46116860184273879035",
		`SELECT max_by(country, total), first(shopId), last(shopId) FROM best_countries`:           "CH,1,4",
		`SELECT topn(shopId, total, 2), collect(country, 2), topk(country, 1) FROM best_countries`: `[1,4],["CH","DE"],[["CH",2]]`,
		`SELECT round(quantile(shopId, 0.5)), approx_distinct(country) FROM best_countries`:        "2,2",
		`SELECT DISTINCT row(country, shopId > 1) FROM best_countries ORDER BY 1`:                  `["CH",false]; ["DE",true]; [null,true]`,
	} {
		if got := answer(sales(nil), text); got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestACastOfWhatIsGroupedByCounts(t *testing.T) {
	for text, want := range map[string]string{
		`SELECT extract(hour FROM window_start)::int / 2 FROM best_countries GROUP BY extract(hour FROM window_start)`: "4; 5; 5",
		`SELECT window_start::timestamp AT TIME ZONE 'Asia/Tokyo' FROM best_countries GROUP BY window_start LIMIT 1`:   "2026-03-05T00:00:00.000Z",
	} {
		if got := answer(sales(nil), text); got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestATextInQuotesKeepsItsLineEnds(t *testing.T) {
	if got := answer(counting(1, "a\r\nb", new(int64)), "SELECT n FROM numbers WHERE label = 'a\r\nb'"); got != "0" {
		t.Errorf("got %q", got)
	}
}

func TestAWrongQuerySaysWhereAndWhy(t *testing.T) {
	for text, want := range map[string]string{
		`SELECT 1 FROM best_countrie`:                              `42P01 1:15: relation "best_countrie" does not exist (did you mean`,
		`SELECT 1 FROM other.best_countries`:                       `42P01 1:15: schema "other" does not exist`,
		`SELECT 1 FROM clean`:                                      `42809 1:15: clean is a pipe`,
		`SELECT 1 FROM best_countries FOR SYSTEM_TIME AS OF now()`: `0A000 1:52: FOR SYSTEM_TIME needs`,
		`SELECT *`:                                                 `42601 1:8: SELECT * with no tables specified`,
		`SELECT totl FROM best_countries`:                          `42703 1:8: column "totl" does not exist (did you mean`,
		`SELECT "ShopID" FROM best_countries`:                      `42703 1:8: column "ShopID" does not exist`,
		`SELECT best_countries.total FROM best_countries b`:        `42P01 1:8: missing FROM-clause entry for table "best_countries"`,
		`SELECT 1 FROM best_countries WHERE total`:                 `42804 1:36: the condition of WHERE must be boolean, not numeric`,
		`SELECT 1 FROM best_countries WHERE count(*) > 1`:          `42803 1:36: aggregate function count is not allowed here`,
		`SELECT country, count(*) FROM best_countries`:             `42803 1:8: column "country" must appear in the GROUP BY clause`,
		`SELECT count(*) FROM best_countries GROUP BY 1`:           `42803 1:8: aggregate function count is not allowed here`,
		`SELECT total FROM best_countries ORDER BY 2`:              `42P10 1:43: ORDER BY position 2 is not in select list`,
		`SELECT total x, share x FROM best_countries ORDER BY x`:   `42702 1:54: ORDER BY x is ambiguous`,
		`SELECT DISTINCT total FROM best_countries ORDER BY share`: `42P10 1:52: for SELECT DISTINCT`,
		`SELECT total FROM best_countries LIMIT shopId`:            `42P10 1:40: argument must not contain variables`,
		`SELECT 1 LIMIT -1`:                                        `2201W 1:16: LIMIT must not be negative`,
		`SELECT 1 / (shopId - 3) FROM best_countries`:              `22012 1:10: `,
		`SELECT 9223372036854775807 + shopId FROM best_countries`:  `22003 1:28: `,
		`SELECT topk(country, shopId) FROM best_countries`:         `22023 1:8: the last argument of topk reads a column`,
		`SELECT topk(country, 0) FROM best_countries`:              `22023 1:8: the length of topk is 0`,
		`SELECT quantile(share, 2) FROM best_countries`:            `22023 1:8: the fraction of quantile is 2`,
		`SELECT current_setting('none')`:                           `42704 1:8: there is no setting "none"`,
		`SELECT $1`:                                                `42P02 1:1: the query has 1 parameters, and 0 are given`,
	} {
		if got := answer(sales(nil), text); !strings.HasPrefix(got, want) {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestANameThatFitsTwoColumnsNeedsQuotes(t *testing.T) {
	source := relations{holding("t", []Column{{"userId", intType}, {"UserID", intType}}, [][]crdt.Value{{crdt.Int(1), crdt.Int(2)}}, nil)}
	if got := answer(source, `SELECT userId FROM t`); !strings.HasPrefix(got, "42702") {
		t.Errorf("without quotes: %s", got)
	}
	if got := answer(source, `SELECT "UserID" FROM t`); got != "2" {
		t.Errorf("with quotes: %s", got)
	}
}

func TestParametersGetTheirTypesAndStandWhereConstantsDo(t *testing.T) {
	text := crdt.Text
	for _, c := range []struct {
		query, types string
		args         []crdt.Value
		want         string
	}{
		{`SELECT $1, $2 + 1, $3::float8`, "text bigint double precision", []crdt.Value{text(`"\` + "\n'é"), crdt.Int(math.MinInt64), crdt.Float(1e300)},
			`"\` + "\n'é,-9223372036854775807,1e+300"},
		{`SELECT shopId FROM best_countries WHERE $1 IS NULL OR total > $1 ORDER BY 1 LIMIT $2 OFFSET $3`, "numeric bigint bigint",
			[]crdt.Value{crdt.DecimalOf(101, 3), crdt.Int(1), crdt.Int(1)}, "2"},
		{`SELECT count(*) FROM best_countries WHERE $1 IS NULL OR total > $1`, "numeric", []crdt.Value{{}}, "5"},
		{`SELECT shopId FROM best_countries WHERE window_start = $1 AND complete = $2 AND country IN ($3, $4)`, "timestamp boolean text text",
			[]crdt.Value{hour(0), crdt.Bool(true), text("DE"), {}}, "2"},
		{`SELECT shopId FROM best_countries WHERE country ~ $1 AND country LIKE $2`, "text text", []crdt.Value{text("^D"), text("_E")}, "2; 4"},
		{`SELECT date_trunc($1, now(), $2), extract(hour FROM now() AT TIME ZONE $2), date_part($3, now())`, "text text text",
			[]crdt.Value{text("day"), text("Asia/Tokyo"), text("minute")}, "2026-03-04T15:00:00.000Z,20,30"},
		{`SELECT round(sum(total), $1), topk(country, $1) FROM best_countries`, "bigint", []crdt.Value{crdt.Int(3)}, `12.850,[["CH",2],["DE",2]]`},
		{`SELECT now() AT TIME ZONE $1`, "text", []crdt.Value{text("Mars/Olympus")}, "22023 1:27: unknown time zone"},
		{`SELECT TIME '09:00:00' = $1`, "text", []crdt.Value{text("9:00")}, "true"},
		{`SELECT 1 + $1`, "bigint", []crdt.Value{text("one")}, "42804 1:12: parameter $1 is"},
	} {
		types := strings.Join(lists.Map(mustPrepare(t, sales(nil), c.query).Params, sqltype.Type.String), " ")
		got := answer(sales(nil), c.query, c.args...)
		if types != c.types || got != c.want && !(strings.Contains(c.want, ": ") && strings.HasPrefix(got, c.want)) {
			t.Errorf("%s\n got %s: %s\nwant %s: %s", c.query, types, got, c.types, c.want)
		}
	}
}

func TestAParameterKeepsTheTypeThatItIsGiven(t *testing.T) {
	q, err := prepare(sales(nil), `SELECT $1 / 2`, floatType)
	if err != nil {
		t.Fatal(err)
	}
	if rows, err := all(q, crdt.Int(7)); err != nil || rows[0][0] != crdt.Float(3.5) {
		t.Errorf("got %v, %v", rows, err)
	}
}

// The queries are what Grafana's data source for PostgreSQL sends, with $__timeFilter, $__timeGroupAlias, $__timeEpoch and
// $__unixEpochFilter expanded.
func TestGrafanasQueriesReadOnlyTheirRange(t *testing.T) {
	for _, c := range []struct {
		query, want string
		read        int
	}{
		{`SELECT floor(extract(epoch from window_start)/7200)*7200 AS "time", country AS metric, sum(total) FROM "best-countries"
			WHERE window_start BETWEEN '2026-03-05T09:30:00.123Z' AND '2026-03-05T11:00:00Z' AND country IN ('CH','DE') GROUP BY 1,2 ORDER BY 1,2`,
			"1772704800,CH,10.00; 1772704800,DE,2.50", 2},
		{`SELECT extract(epoch from window_start) as "time", share FROM best_countries
			WHERE extract(epoch from window_start) >= 1772704800 AND extract(epoch from window_start) <= 1772704800 ORDER BY 1`, "1772704800,1; 1772704800,0", 2},
		{`SELECT window_start AS "time", total FROM best_countries WHERE window_start >= '2026-03-05T11:00:00Z' ORDER BY window_start LIMIT 50 `,
			"2026-03-05T11:00:00.000Z,2.50", 1},
		{`SELECT DISTINCT country AS __text, country AS __value FROM best_countries WHERE country IS NOT NULL ORDER BY 1`, "CH,CH; DE,DE", 5},
	} {
		read := 0
		if got := answer(sales(&read), c.query); got != c.want || read != c.read {
			t.Errorf("%s\n got %s of %d rows\nwant %s of %d", c.query, got, read, c.want, c.read)
		}
	}
}

func TestAScanThatFailsIsAnErrorAndNoShortAnswer(t *testing.T) {
	for failure, want := range map[error]string{
		ErrGone: "42P01 1:22: t was deleted", ErrChanged: "0A000 1:22: t has other columns", fmt.Errorf("the node is gone"): "the node is gone",
	} {
		source := relations{{Name: "t", Scan: func(_ context.Context, s Scan) error {
			_ = s.Row(nil)
			return failure
		}}}
		if got := answer(source, `SELECT count(*) FROM t`); !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
