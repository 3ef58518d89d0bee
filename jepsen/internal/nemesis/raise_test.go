package nemesis

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/schedule"
)

func TestARaiseMeetsAFault(t *testing.T) {
	for _, fault := range []string{"kill", "takeover"} {
		met := schedule.Step{At: 3 * time.Second, Fault: fault, On: []string{owner}, For: 4 * time.Second}
		before, during := 0, 0
		for seed := range uint64(50) {
			s := WithRaise(rand.New(rand.NewPCG(seed, 0)), schedule.Schedule{Topology: "2x1w", Recording: "any", Steps: []schedule.Step{met}})
			if err := Check(s); err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(s.Steps, func(step schedule.Step) bool { return step.Fault == raise.Name })
			switch at, beside := s.Steps[i].At, s.Steps[i].Beside; {
			case i == 0 && at <= met.At && met.At-at < followWithin && !beside:
				before++
			case i == 1 && at <= met.At+met.For+grain && beside == (fault == "takeover"):
				during++
			default:
				t.Errorf("the raise misses the fault:\n%s", s)
			}
		}
		if before == 0 || during == 0 {
			t.Errorf("%d raises precede a %s, and %d begin during it", before, fault, during)
		}
	}
}
