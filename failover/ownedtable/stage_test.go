package ownedtable

import (
	"testing"
)

func TestOnlyAStateThatClientsMayHaveWrittenIsALoss(t *testing.T) {
	written := Head{Time: 5, Rows: 1, sum: [2]uint64{1}}
	for name, c := range map[string]struct {
		own, staged  Head
		tables, want bool
	}{
		"never written":     {Head{}, written, true, false},
		"the same rows":     {written, Head{Time: 9, Rows: 1, sum: written.sum}, true, false},
		"only folds":        {written, Head{}, false, false},
		"other rows":        {written, Head{}, true, true},
		"a row was deleted": {Head{Time: 9}, written, true, true},
		"a table is untold": {Head{Sessions: 1, sum: written.sum}, Head{}, false, true},
	} {
		var l Log
		l.head = c.own
		l.local.staged.head = c.staged
		if got := l.MayLoseWrites(c.tables); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
