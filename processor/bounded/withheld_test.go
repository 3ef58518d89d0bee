package bounded

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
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
	err = r.Rows(func(*job.Row) error { n++; return nil })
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
