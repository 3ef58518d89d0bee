package feeding

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/region/base/backlog"
)

func TestTheWindowsOfABacklogShareARound(t *testing.T) {
	const shards, flushes = 2, 4
	for records, rounds := range map[int]int{1: flushes, 10_000: 1} {
		r := newRegion(t, shards, fileOf("{"+summed+"{tumbling: 1s}}", sums), usualLimits)
		r.put(0, 1000, 0, 3, 0)
		r.pass(linger)
		feeds := 0
		for minute := range int64(flushes) {
			for k := range records {
				r.put(0, (minute+1)*60_000, k%10, 1, 1)
			}
			feeds += r.pass(backlog.Period / flushes).feeds
		}
		if want := rounds * shards * shards; feeds != want || r.check() == 0 {
			t.Errorf("flushes of %d records take %d Feeds, want %d", records, feeds, want)
		}
	}
}

func TestFeedersThatHaveHeardAtAboutTheSameTimePollTogether(t *testing.T) {
	first, second := newSchedule(8, beat.Pace{}), newSchedule(8, beat.Pace{})
	now := time.Unix(1e9, 0)
	first.heard(now, true)
	second.heard(now.Add(linger), true)
	if a, b := first.pollAt(), second.pollAt(); !a.Equal(b) || !b.After(second.polled) {
		t.Errorf("they poll after %v and %v", a.Sub(now), b.Sub(now))
	}
}
