package workflow

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
)

func TestACopyIsNoLongerOneIfAnUpgradeHasFoundItBehind(t *testing.T) {
	const stop = 10
	unread := crdt.Point{Offset: stop}
	cutAt := func(offset int64) crdt.Point {
		return crdt.Point{Offset: stop, Cutover: crdt.Cutover{Format: format.Newest, Offset: offset}}
	}
	for name, c := range map[string]struct {
		rules    uint32
		from, to crdt.Point
		want     bool
	}{
		"a job of this release":       {0, unread, unread, false},
		"before the raise":            {format.Previous, unread, unread, false},
		"no record since the upgrade": {format.Newest, unread, unread, false},
		"copied after the upgrade":    {format.Newest, cutAt(5), cutAt(5), false},
		"behind at the upgrade":       {format.Newest, cutAt(5), cutAt(3), true},
		"behind one at its stop":      {format.Newest, unread, cutAt(3), true},
	} {
		if got := cutoversDiffer(c.rules, crdt.Frontier{{}: c.from}, crdt.Frontier{{}: c.to}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
