package bounded

import (
	"testing"
)

func TestARunWithATTLGivesTheRowsOfTheEventsThatAreLeft(t *testing.T) {
	old := record(1, "a", 90, 1) + record(2, "b", 80, 39)
	left := record(1, "c", 3, 40) + record(3, "d", 4, 70) + record(1, "e", 5, 104)
	for _, query := range []string{
		"SELECT k, sum(n) AS total, count(DISTINCT v) AS kinds FROM e GROUP BY k",
		"SELECT count(*) AS pairs, max(f.n) AS most FROM e JOIN f ON e.k = f.k",
		"SELECT sum(e.n) AS total" + lookup,
		"SELECT k, n FROM (SELECT k, n, ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) AS place FROM e ) WHERE place <= 2",
	} {
		want := valuesOf(t, everywhere(t, inSQL(t, "", query), left))
		for _, anyOrder := range []bool{false, true} {
			cfg := everywhere(t, inSQL(t, "WITH (ttl = '1m')", query), old+left)
			cfg.AnyOrder = anyOrder
			if got := valuesOf(t, cfg); got != want || want == "" {
				t.Errorf("%s:\n%swant\n%s", query, got, want)
			}
		}
	}
}
