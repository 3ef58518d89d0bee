package audit

import (
	"testing"
	"time"
)

func TestVisitsStayWithinTheirShareOfTheCores(t *testing.T) {
	const reading = 20*time.Millisecond - openWork
	for name, c := range map[string]struct {
		cost  visitCost
		cores int
		want  time.Duration
	}{
		"both copies take 2%":               {visitCost{reading: reading, bytes: 1 << 20}, 2, time.Second},
		"an idle part takes 0.5%":           {visitCost{reading: reading, bytes: 1 << 20, idle: true}, 2, 4 * time.Second},
		"many cores read 4 MiB a second":    {visitCost{reading: reading, bytes: 1 << 20}, 64, time.Second / 4},
		"a frozen node owes nothing for it": {visitCost{reading: time.Hour}, 1, 25 * time.Millisecond},
	} {
		if got := c.cost.rest(c.cores).Round(time.Millisecond); got != c.want {
			t.Errorf("%s: the rest is %v, want %v", name, got, c.want)
		}
	}
}
