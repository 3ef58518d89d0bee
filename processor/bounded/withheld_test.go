package bounded

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/rows"
)

// countRows returns how many rows a run gives before it ends.
func countRows(t *testing.T, cfg Config) (n int, err error) {
	t.Helper()
	r, err := New(cfg)
	if err == nil {
		_, err = r.Read(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	err = r.Rows(func(*rows.Row) error { n++; return nil })
	return n, err
}

func TestARunGivesNoRowThatExceedsALimitAndFails(t *testing.T) {
	records := record(99, "small", 2, 1)
	for k := range 12 {
		records += record(k, strings.Repeat("x", 400_000+k), 1, 1)
	}
	const grouped, median = " AS x FROM e GROUP BY n", "percentile_disc(0.5) WITHIN GROUP (ORDER BY v)"
	for query, want := range map[string]struct {
		rows     int
		withheld bool
	}{
		"SELECT n, topn(v, k, 3)" + grouped:                                           {2, false},
		"SELECT n, mode() WITHIN GROUP (ORDER BY k)" + grouped:                        {2, false},
		"SELECT n, array_agg(v)" + grouped + " HAVING count(*) < 5":                   {1, false},
		"SELECT n, topn(v, k, 4)" + grouped:                                           {1, true},
		"SELECT n, bottomn(v, n, 1, 'ties')" + grouped:                                {1, true},
		"SELECT n, string_agg(v, ',')" + grouped:                                      {1, true},
		"SELECT n, topk(v, 1)" + grouped:                                              {1, true},
		"SELECT n, " + median + grouped:                                               {1, true},
		"SELECT n, count(*)" + grouped + " HAVING " + median + " > ''":                {1, true},
		"SELECT count(*) AS c FROM (SELECT n, " + median + grouped + ") WHERE x > ''": {0, true},
		"SELECT k, array_agg(v) OVER (PARTITION BY n ORDER BY k) AS x FROM e ":        {0, true},
	} {
		n, err := countRows(t, everywhere(t, inSQL(t, "", query), records))
		if n != want.rows || errors.Is(err, ErrWithheld) != want.withheld || (err != nil && !want.withheld) {
			t.Errorf("%s\ngives %d rows and the error %.200v", query, n, err)
		}
	}
}

func TestAListOfTooManyValuesIsNotNull(t *testing.T) {
	j := inSQL(t, "", "SELECT v, array_agg(k) AS x FROM e GROUP BY v")
	for values, withheld := range map[int]bool{10_000: false, 10_001: true} {
		n, err := countRows(t, everywhere(t, j, strings.Repeat(record(1, "a", 1, 1), values)))
		if (n == 0) != withheld || (err != nil) != withheld || (withheld && !strings.Contains(err.Error(), `v="a"`)) {
			t.Errorf("%d values give %d rows and the error %v", values, n, err)
		}
	}
}

func TestARowForWhichSQLFailsIsNeitherNullNorUnmatched(t *testing.T) {
	const sums = " FROM e GROUP BY k"
	records := record(1, "x", 0, 1) + record(2, "7", 2, 1)
	for query, want := range map[string]struct{ rows, leftOut int }{
		"SELECT k, 6 / sum(n) AS x" + sums:                                                         {1, 1},
		"SELECT k, coalesce(max(v)::int, 0) AS x" + sums:                                           {1, 1},
		"SELECT k, sum(n * 5e307::float) + sum(1e308::float) AS x" + sums:                          {1, 1},
		"SELECT count(*) AS c, sum(1e308::float + n) AS x FROM e ":                                 {0, 1},
		"SELECT k, 6 / sum(n) AS x" + sums + " HAVING x IS NOT NULL":                               {1, 1},
		"SELECT k, 6 / sum(n) AS x" + sums + " HAVING sum(n) <> 0 AND x > 1":                       {1, 0},
		"SELECT k, 6 / nullif(sum(n), 0) AS x" + sums:                                              {2, 0},
		"SELECT k, 6 / n AS x FROM p ":                                                             {1, 1},
		"SELECT k FROM p WHERE v::int > 9":                                                         {0, 1},
		"SELECT a.k, b.n FROM p a LEFT JOIN p b ON a.k = b.k AND 6 / (a.n + b.n) > 0":              {1, 1},
		"SELECT k FROM p a WHERE NOT EXISTS (SELECT 1 FROM p b WHERE b.k = a.k AND a.n / b.n > 1)": {1, 1},
	} {
		r, err := New(everywhere(t, inSQL(t, "", query), records))
		if err == nil {
			_, err = r.Read(t.Context())
		}
		given := 0
		if err == nil {
			err = r.Rows(func(*rows.Row) error { given++; return nil })
		}
		if left := r.LeftOut(); err != nil || given != want.rows || len(left) != want.leftOut {
			t.Errorf("%s\ngives %d rows, leaves out %+v, and has the error %v", query, given, left, err)
		}
	}
}
