package overload

import (
	"testing"
	"time"
)

func TestOnlyRepeatedPausesGiveSlack(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		lengths           []time.Duration // in ms, as are the others
		every, calm, want time.Duration
	}{
		"two pauses":               {lengths: []time.Duration{500, 500}, every: 1000},
		"three":                    {lengths: []time.Duration{200, 300, 400}, every: 1000, want: 1200},
		"short ones":               {lengths: []time.Duration{149, 149, 149}, every: 1000},
		"rare ones":                {lengths: []time.Duration{900, 900, 900, 900}, every: 5001},
		"one, reported repeatedly": {lengths: []time.Duration{500, 500, 500}, every: 1},
		"an outlier":               {lengths: []time.Duration{200, 3000, 200}, every: 4000, want: 800},
		"long ones":                {lengths: []time.Duration{2000, 2000, 2000}, every: 3000, want: 4000},
		"an outage":                {lengths: []time.Duration{60_000, 200, 200}, every: 1000},
		"a short calm":             {lengths: []time.Duration{200, 200, 200}, every: 1000, calm: 27_000, want: 800},
		"a long calm":              {lengths: []time.Duration{200, 200, 200}, every: 1000, calm: 28_000},
	} {
		var p Pauses
		now := time.Unix(1000, 0)
		for _, length := range c.lengths {
			now = now.Add(c.every * ms)
			p.Add(now, length*ms)
		}
		if got := p.Slack(now.Add(c.calm * ms)); got != c.want*ms {
			t.Errorf("%s: the slack is %v, want %v", name, got, c.want*ms)
		}
	}
}
