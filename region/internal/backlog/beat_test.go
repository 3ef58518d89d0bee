package backlog

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

func TestOnlyTheRowsOfABacklogWaitForTheBeat(t *testing.T) {
	at := func(ms int64) time.Time { return time.UnixMilli(1e12 + ms) }
	last := Position{At: at(300), Records: 50_000}
	for name, c := range map[string]struct {
		now  Position
		want time.Duration
	}{
		"a backlog":              {Position{at(500), 60_000, 1e6}, 1500 * time.Millisecond},
		"at the beat":            {Position{at(2000), 60_000, 1e6}, 0},
		"after it":               {Position{at(2100), 60_000, 1e6}, 0},
		"a short backlog":        {Position{at(500), 1000, 1e6}, 300 * time.Millisecond},
		"no source left":         {Position{at(500), crdt.MaxTime, 1e6}, 1500 * time.Millisecond},
		"busy and caught up":     {Position{at(500), 200, 1e6}, 0},
		"few records, far apart": {Position{at(500), 60_000, 50_100}, 0},
		"points have gone back":  {Position{at(500), 60_000, 100}, 0},
	} {
		if got := c.now.UntilBeat(last); got != c.want {
			t.Errorf("%s: rows wait %v, want %v", name, got, c.want)
		}
	}
}
