package bounded

import (
	"strings"
	"testing"
)

func TestWithSQLNullsNoRecordIsInvalidForANull(t *testing.T) {
	for source, want := range map[string]struct {
		rows    int
		invalid int64 // without nulls: sql
	}{
		`where: "amount > 100", key: [who]`:   {2, 1},
		`where: 'who != "ann"', key: [who]`:   {2, 0},
		`key: [nothing]`:                      {1, 6},
		`key: {k: "upper(who)"}`:              {4, 1},
		`where: 'who not in ["cy"]', key: []`: {1, 0},
	} {
		source += ", aggregates: {n: count()}"
		rows, stats := rowsOfOrders(t, source, "window: {global: true}, nulls: sql")
		_, plain := rowsOfOrders(t, source, "window: {global: true}")
		if strings.Count(rows, `"n":`) != want.rows || stats.Invalid != 0 || int64(plain.Invalid) != want.invalid {
			t.Errorf("%s: %v invalid, and %v by default, with the rows\n%s", source, stats.Invalid, plain.Invalid, rows)
		}
	}
}
