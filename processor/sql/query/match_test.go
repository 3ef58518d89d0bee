package query

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func patternTopics(t *testing.T) *topics {
	d, records := &topics{dir: t.TempDir(), rejected: map[string][]string{}}, newWriter(3).rows(120)
	for i, record := range records {
		record[0] = Time(1_772_366_400_000 + int64(i*37%len(records))*1000)
	}
	d.add(t, "sales", records)
	return d
}

func TestAPatternHasTheSameMatchesInAQueryAndInAView(t *testing.T) {
	d := patternTopics(t)
	for _, clause := range []string{
		`MEASURES first(a.total) AS f, last(b.total) AS l, b.began AS t PATTERN (a+ b+) DEFINE a AS total < prev(total), b AS total > prev(total)`,
		`MEASURES count(*) AS n, count(a.total) AS m, sum(a.total) AS s, avg(total) AS mean, max(began) AS t, count(DISTINCT "shopId") AS shops
			PATTERN (a{2,} b) WITHIN INTERVAL '30' SECOND DEFINE a AS count(a.*) < 4`,
		`MEASURES match_rowtime() AS t, sum("shopId") FILTER (WHERE done) AS s, last(a.share, 1) AS earlier AFTER MATCH SKIP TO NEXT ROW
			PATTERN (a x*? b) WITHIN INTERVAL '20' SECOND INCLUSIVE DEFINE b AS b.total > a.total`,
		`MEASURES array_agg("shopId") AS shops, string_agg(country, '/') AS names, variance(share) AS spread AFTER MATCH SKIP TO FIRST b
			PATTERN (a (b | c){2,3}) DEFINE b AS done`,
	} {
		text := "SELECT * FROM sales MATCH_RECOGNIZE (PARTITION BY country ORDER BY began " + clause + ") m"
		if !d.compare(t, text, "UTC") {
			_, err := rowsIn(t, d, text)
			t.Errorf("%s is rejected: %v %v", text, err, d.rejected)
		} else if rows, _ := rowsIn(t, d, text); len(rows) < 3 {
			t.Errorf("%s has only the rows %v", text, rows)
		}
	}
}

func rowsIn(t *testing.T, d *topics, text string) (rows []string, _ error) {
	q, err := prepare(d.source, text)
	if err != nil {
		return nil, err
	}
	err = q.run(t.Context(), session, nil, func(row []crdt.Value) error {
		rows = append(rows, string(crdt.ListOf(row...).AppendJSON(nil)))
		return nil
	})
	return rows, err
}

func TestAQueryFindsAPatternInAnyRowsAndOrder(t *testing.T) {
	d := patternTopics(t)
	const numbers = "SELECT * FROM (SELECT i, i % 2 AS k FROM generate_series(1, 90) i) t MATCH_RECOGNIZE "
	for clause, want := range map[string]string{
		"(ORDER BY i DESC MEASURES first(i) AS f, count(*) AS n PATTERN (a+) DEFINE a AS i % 40 > 36)":    "[[79,3] [39,3]] <nil>",
		"(ORDER BY i MEASURES i AS i PATTERN (a) DEFINE a AS 1 / (i - 1) > 0)":                            "[] 1:140: div by zero",
		"(ORDER BY i MEASURES i AS i PATTERN (a) WITHIN INTERVAL '1' DAY)":                                "WITHIN can't measure type",
		"(ORDER BY i MEASURES i AS i PATTERN (a) DEFINE a AS i IN (SELECT 1))":                            "a subquery is not supported",
		"(PARTITION BY k ORDER BY i PATTERN (a* b* c* d) DEFINE d AS sum(a.i) + sum(b.i) + sum(c.i) < 0)": "in the partition (0), the attempt to match",
	} {
		rows, err := rowsIn(t, d, numbers+clause)
		if got := fmt.Sprint(rows, " ", err); !strings.Contains(got, want) {
			t.Errorf("%s gives %s, and not %s", clause, got, want)
		}
	}
}
