package liveness

import (
	"strings"
	"testing"
	"time"
)

const ms = time.Millisecond

func TestARegionIsDownOnlyIfAllEvidenceAgrees(t *testing.T) {
	lostBy := func(s State) []Report { return []Report{{From: "w", Suspect: s}} }
	for name, c := range map[string]struct {
		Evidence
		down   bool
		reason string // its end
	}{
		"heard":                         {Evidence{Own: Heard, Reports: lostBy(Silent)}, false, ""},
		"killed":                        {Evidence{Own: Refusing, Reports: lostBy(Refusing)}, true, "refuse connections, which is confirmed by w"},
		"frozen":                        {Evidence{Own: Silent, Reports: lostBy(Silent)}, true, "usually pauses, which is confirmed by w"},
		"behind different firewalls":    {Evidence{Own: Refusing, Reports: lostBy(Silent)}, true, "confirmed by w"},
		"late here":                     {Evidence{Own: Late, Reports: lostBy(Silent)}, false, "than its link may pause"},
		"late there":                    {Evidence{Own: Silent, Reports: lostBy(Late)}, false, "w has not lost it"},
		"a stalled link":                {Evidence{Own: Silent, Reports: lostBy(Heard)}, false, "w has not lost it"},
		"a refusing link":               {Evidence{Own: Refusing, Reports: lostBy(Heard)}, false, "w has not lost it"},
		"restarting":                    {Evidence{Own: Stopping, Reports: lostBy(Refusing)}, false, "may be restarting"},
		"only the witness knows of it":  {Evidence{Own: Refusing, Reports: lostBy(Stopping)}, false, "w has not lost it"},
		"this region is cut off":        {Evidence{Own: Refusing}, false, "can be reached either"},
		"a deaf witness":                {Evidence{Own: Silent, Reports: []Report{{"w", Silent, Late}}}, false, "w does not hear this region either"},
		"a node of this one restarts":   {Evidence{Own: Silent, Reports: []Report{{"w", Silent, Stopping}}}, true, "confirmed by w"},
		"two regions, killed":           {Evidence{Own: Refusing, Alone: true}, true, "refuse connections"},
		"two regions, silence":          {Evidence{Own: Silent, Alone: true}, false, "to confirm that"},
		"third regions that agree":      {Evidence{Own: Silent, Reports: []Report{{"c", Silent, Heard}, {"c", Silent, Heard}, {"w", Silent, Heard}}}, true, "by c and w"},
		"one of their nodes dissenting": {Evidence{Own: Silent, Reports: []Report{{"c", Silent, Heard}, {"c", Heard, Heard}, {"w", Silent, Heard}}}, false, "c has not lost it"},
	} {
		if v := Judge(c.Evidence); v.Down != c.down || !strings.HasSuffix(v.Reason, c.reason) || (v.Reason == "") != (c.reason == "") {
			t.Errorf("%s: %+v, want %t and %q", name, v, c.down, c.reason)
		}
	}
}

func TestPatienceFollowsTheLink(t *testing.T) {
	for name, c := range map[string]struct {
		gaps                  []time.Duration // in ms, as are the others
		roundTrip, calm, want time.Duration
	}{
		"a sound link":    {gaps: []time.Duration{100, 199, 199}, roundTrip: 80, want: 300},
		"a distant one":   {roundTrip: 600, want: 800},
		"one pause":       {gaps: []time.Duration{2000}, want: 300},
		"several":         {gaps: []time.Duration{400, 2000, 500}, want: 750},
		"outages":         {gaps: []time.Duration{3000, 5000}, want: 300},
		"a while ago":     {gaps: []time.Duration{500, 500}, calm: 59_000, want: 750},
		"over a minute's": {gaps: []time.Duration{500, 500}, calm: 60_000, want: 300},
	} {
		now, l := time.Unix(1000, 0), link{roundTrip: c.roundTrip * ms}
		l.hear(now)
		for _, gap := range c.gaps {
			now = now.Add(gap * ms)
			l.hear(now)
		}
		if got := l.patience(now.Add(c.calm * ms)); got != c.want*ms {
			t.Errorf("%s: %v, want %v", name, got, c.want*ms)
		}
	}
}
