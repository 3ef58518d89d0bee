package region

import (
	"strings"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// These regions have no workers, so the new generation has only what it copies, and what the test sends it.
func TestAChangedHavingNeedsNoLog(t *testing.T) {
	t.Parallel()
	regions := newClustersWith(t, 1, 2, func(*Options) {}, "a", "b")
	for _, c := range regions {
		c.raised()
	}
	first := regions[0].apply(0, toyJob).GetJob().GetGeneration()
	a, b := regions[0].feed(first, 0), regions[1].feed(first, 0)
	a.send(0, 500, "x", "x", "y")
	b.send(0, 500, "y", "z")
	replay, err := regions[1].beginReplay(&watershedv1.ReplayRequest{File: []byte(strings.Replace(toyJob, "n > 0", "n > 1", 1))})
	if err != nil || !replay.GetCopies() {
		t.Fatalf("%v, %v", replay, err)
	}
	second := &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: "toy-v2"}}
	for _, c := range regions {
		c.expect(0, second, []string{"1000 x n=2 s=4 r=2 false", "1000 y n=2 s=4 r=2 false"})
	}
	copy(a.id[:], replay.GetLineage().GetGenerations()[1].GetId())
	a.send(0, 600, "z") // it continues at the original's point
	for _, c := range regions {
		c.expect(0, second, []string{"1000 x n=2 s=4 r=2 false", "1000 y n=2 s=4 r=2 false", "1000 z n=2 s=4 r=2 false"})
	}
}
