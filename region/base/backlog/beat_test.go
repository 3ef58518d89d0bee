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
		"a backlog":                {Position{At: at(500), Watermark: 60_000, Records: 1e6}, 1500 * time.Millisecond},
		"at the beat":              {Position{At: at(2000), Watermark: 60_000, Records: 1e6}, 0},
		"after it":                 {Position{At: at(2100), Watermark: 60_000, Records: 1e6}, 0},
		"a short backlog":          {Position{At: at(500), Watermark: 1000, Records: 1e6}, 300 * time.Millisecond},
		"no source left":           {Position{At: at(500), Watermark: crdt.MaxTime, Records: 1e6}, 1500 * time.Millisecond},
		"it has reached the clock": {Position{At: at(500), Watermark: at(0).UnixMilli(), Records: 1e6}, 0},
		"busy and caught up":       {Position{At: at(500), Watermark: 200, Records: 1e6}, 0},
		"few records, far apart":   {Position{At: at(500), Watermark: 60_000, Records: 50_100}, 0},
		"points have gone back":    {Position{At: at(500), Watermark: 60_000, Records: 100}, 0},
	} {
		if got := c.now.UntilBeat(last); got != c.want {
			t.Errorf("%s: rows wait %v, want %v", name, got, c.want)
		}
	}
}
