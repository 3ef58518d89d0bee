package query

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
)

func TestEachRelationIsScannedOnceAndOnlyWhereItCanMatter(t *testing.T) {
	const s = " best_countries "
	for text, want := range map[string]int{
		"SELECT 1 FROM" + s + "a JOIN" + s + "b USING (country) WHERE country = 'CH'":                                                     2 + 2,
		"SELECT 1 FROM" + s + "a LEFT JOIN" + s + "b ON a.window_start = b.window_start WHERE a.window_start > now() - INTERVAL '1 hour'": 1 + 1,
		"SELECT 1 FROM" + s + "WHERE window_start = (SELECT max(window_start) FROM" + s + ")":                                             5 + 1,
		"SELECT (SELECT count(*) FROM" + s + "WHERE total < a.total) FROM" + s + "a":                                                      5 + 5,
		"SELECT 1 FROM" + s + "a, LATERAL (SELECT 1 FROM" + s + "WHERE country = a.country LIMIT 1) b":                                    5 + 5,
		"WITH w AS (SELECT * FROM" + s + ") SELECT 1 FROM w, w v":                                                                         5,
		"WITH w AS (SELECT * FROM" + s + "UNION ALL SELECT * FROM" + s + ") SELECT 1 FROM w WHERE shopid = ANY ('{2,9}')":                 1 + 1,
		"SELECT EXISTS (SELECT 1 FROM" + s + ")":                                                                                          1,
		"SELECT * FROM" + s + "WHERE 1 = 0":                                                                                               0,
	} {
		read := 0
		if _, err := all(mustPrepare(t, sales(&read), text)); err != nil || read != want {
			t.Errorf("%s read %d rows, want %d: %v", text, read, want, err)
		}
	}
}

func TestAJoinHoldsTheSideThatFitsAndOnlyTheColumnsThatAreUsed(t *testing.T) {
	for text, want := range map[string]string{
		`SELECT count(*) FROM numbers a JOIN numbers b USING (n)`:                           "100",
		`SELECT n, label IS NULL FROM (VALUES (1), (-1)) v (n) LEFT JOIN numbers USING (n)`: "1,false; -1,true",
	} {
		if got := answer(wide(), text); got != want {
			t.Errorf("%s gave %.80s", text, got)
		}
	}
}

func TestAllThatHoldsRowsFailsBeyond64MiB(t *testing.T) {
	for _, text := range []string{
		`SELECT a.label < b.label FROM numbers a, numbers b LIMIT 1`, `SELECT count(label) OVER () FROM numbers`,
		`WITH w AS (SELECT * FROM numbers) SELECT 1 FROM w, w v`, `SELECT 1, '' EXCEPT SELECT * FROM numbers`,
		`SELECT (1, '') IN (SELECT * FROM numbers)`, `SELECT string_agg(label, '') FROM numbers`, `SELECT DISTINCT ON (n) label FROM numbers`,
	} {
		if got := answer(wide(), text); !strings.Contains(got, "the query needs more than 64 MiB") || processBytes.Load() != 0 {
			t.Errorf("%s gave %.80s, and %d bytes are counted", text, got, processBytes.Load())
		}
	}
}

func TestACrossJoinOfLargeRelationsEndsWithAnError(t *testing.T) {
	long.Test(t, "it makes twenty million pairs")
	got := answer(counting(5000, "", new(int64)), `SELECT a.n FROM numbers a, numbers b OFFSET 25000000`)
	if !strings.HasPrefix(got, "54000 1:28: the query goes through more than 20 million pairs") {
		t.Errorf("got %s", got)
	}
}

// The meter asks the context whenever it may sleep. So a query that ends with its context also keeps to the readers' share.
func TestWorkBetweenScansEndsWithItsQuery(t *testing.T) {
	for _, text := range []string{
		`SELECT count(*) FROM generate_series(1, 100) a, generate_series(1, 100) b, generate_series(1, 100) c`,
		`WITH RECURSIVE f (n) AS (SELECT 1 UNION ALL SELECT n FROM f) SELECT count(*) FROM f`,
		`SELECT array_agg(n) OVER (ORDER BY n) FROM generate_series(1, 300) n`,
	} {
		if err := errorOfQuery(&impatient{t.Context(), 1000}, text); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
