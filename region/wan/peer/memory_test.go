package peer_test

import (
	"testing"

	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

func TestPulledEntriesCountAsMemoryUntilTheyAreApplied(t *testing.T) {
	memory := new(budgettest.Memory)
	w := peertest.New(t, peertest.Options{Memory: memory}, "a", "b")
	j, a := begin(t, w), peertest.Source("a", 0)
	for i := int64(0); memory.Peak() == 0 && i < 100; i++ { // the first ones may come as a copy of the state
		w.Region("a").Must(j.Step(a, "x", i, i+1, "k"))
		w.Region("b").AwaitOffset(j, a, i+1)
	}
	w.Await("the entries are released", func() bool { return memory.Peak() > 0 && memory.Used() == 0 })
}
