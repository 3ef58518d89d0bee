package peer_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

func TestWhatAPeerHoldsIsDueUntilTheShardHasIt(t *testing.T) {
	t.Parallel()
	w := peertest.New(t, peertest.Options{}, "a", "b")
	j, source, b := begin(t, w), peertest.Source("a", 0), w.Region("b")
	isDue := func(what string, match func(stall.Observation) bool) {
		t.Helper()
		w.Await(what, func() bool {
			return slices.ContainsFunc(b.Shard.Due(), func(s stall.Observation) bool {
				return s.Work == stall.Work{Generation: j.ID, Kind: stall.Peer, Subject: "a"} && match(s)
			})
		})
	}
	w.Region("a").Must(j.Step(source, "x", 0, 3, "k"))
	b.AwaitOffset(j, source, 3)
	w.Await("nothing is due", func() bool { return len(b.Shard.Due()) == 0 })

	w.Between("a", "b", (*peertest.Proxy).Silence)
	isDue("the report of a silent peer is due", func(s stall.Observation) bool { return s.Due == stall.Endless })

	// The two now hold different histories of the source, so b can never take the rest.
	b.Must(j.Step(source, "x", 3, 4, "k"))
	other := j.Step(source, "y", 3, 9, "k")
	other.Ranges[0].From = peertest.Point(source, "x", 3).Mark()
	w.Region("a").Must(other)
	w.Between("a", "b", (*peertest.Proxy).Heal)
	isDue("the rest is due, with a cause", func(s stall.Observation) bool {
		return s.Source == source && s.Done == 4 && s.Due == 9 && s.Fails && !strings.Contains(s.Cause, "stream ended")
	})
}
