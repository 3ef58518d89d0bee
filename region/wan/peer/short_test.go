package peer_test

import (
	"context"
	"testing"
	"time"

	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// No Advance and no state crosses the link here, so only a summary can show the other history.
func TestTwoHistoriesAtOneOffsetAreNoticedAfterShortSummaries(t *testing.T) {
	w := peertest.New(t, peertest.Options{Timing: peer.Timing{Forward: time.Hour, Patience: time.Hour, Whole: 300 * time.Millisecond}}, "a", "b")
	j, source, a, b := begin(t, w), peertest.Source("a", 0), w.Region("a"), w.Region("b")
	w.Await("both sources in b's summary", func() bool { told := a.Shard.Peers()[0].Told[j.ID]; return told != nil && told.Points.Len() == 2 })
	b.Must(j.Step(source, "y", 0, 5, "k"))
	a.Must(j.Step(source, "x", 0, 5, "k"))
	w.Await("the source to be stopped", func() bool { return len(a.Shard.Peers()[0].Stopped) == 1 })
}

func TestAShortSummaryStopsNoSource(t *testing.T) {
	w := peertest.New(t, peertest.Options{Timing: peer.Timing{Forward: time.Hour, Whole: time.Hour}}, "a", "b")
	j, source, a, b := begin(t, w), peertest.Source("a", 0), w.Region("a"), w.Region("b")
	w.AwaitAlike(j)
	for i := range int64(3) {
		a.Must(j.Step(source, "x", i, i+1, "k"))
		for _, r := range w.Regions {
			w.Await("the offset in a summary", func() bool {
				told := r.Shard.Peers()[0].Told[j.ID]
				return told != nil && told.Points.Frontier()[source].Offset == i+1
			})
			since := time.Now()
			w.Await("a comparison", func() bool { return r.Shard.Peers()[0].Level.After(since) })
		}
	}
	if here, there := a.Shard.Peers()[0].Stopped, b.Shard.Peers()[0].Stopped; len(here)+len(there) > 0 {
		t.Errorf("stopped: %v and %v", here, there)
	}
}

func TestOnlyAPullerThatAsksGetsShortSummariesAndPackedRanges(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a", "b")
	j, source, a := begin(t, w), peertest.Source("a", 0), w.Region("a")
	w.AwaitAlike(j)
	for i, asks := range []bool{false, true} {
		ctx, cancel := context.WithTimeout(t.Context(), peertest.Patience)
		defer cancel()
		stream, err := client(t, a).Pull(ctx)
		if err == nil {
			err = stream.Send(&peerv1.PullRequest{Hello: hello(), Credit: peer.Window, Cursor: a.Replica.State().Index, TakesShort: asks})
		}
		var standings []*peerv1.Standing
		var entries []*peerv1.Entry
		for err == nil && (len(standings) < 2 || len(entries) == 0) {
			var m *peerv1.PullResponse
			if m, err = stream.Recv(); len(standings) == 0 && len(m.GetStandings()) > 0 {
				a.Must(j.Step(source, "x", int64(i), int64(i+1), "k"))
			}
			standings, entries = append(standings, m.GetStandings()...), append(entries, m.GetEntries()...)
		}
		if err != nil {
			t.Fatal(err)
		}
		if short, packed := standings[1].Moves != nil, entries[0].Ranges != nil; short != asks || packed != asks {
			t.Errorf("asked: %t, short: %t, packed: %t", asks, short, packed)
		}
	}
}
