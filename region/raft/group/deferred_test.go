package group

import (
	"fmt"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// fsyncs returns how often a node has synced its log.
func fsyncs(t *testing.T, g *Group) uint64 {
	registry := prometheus.NewRegistry()
	registry.MustRegister(g.host.Log().Syncs())
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families[0].GetMetric()[0].GetHistogram().GetSampleCount()
}

func TestADeferredCommandSharesTheFsyncOfTheOneThatItFollows(t *testing.T) {
	c := newCluster(t, 1, nil)
	g := c.nodes[c.leader()].group
	for range 100 { // Raft may wake up between the two
		before := fsyncs(t, g)
		d := g.Defer(t.Context(), []byte("second"))
		p := g.SubmitBatched(t.Context(), []byte("first"), d)
		second, _, err := d.Propose(nil)
		first, _, firstErr := p.Wait(t.Context())
		if err != nil || firstErr != nil || second != first+1 {
			t.Fatalf("they have the indexes %d and %d, and the errors %v and %v", first, second, firstErr, err)
		}
		if fsyncs(t, g) == before+1 {
			return
		}
	}
	t.Error("they never share one")
}

func TestADeferredCommandIsAppliedOnceWhoeverTakesItAlong(t *testing.T) {
	c := newCluster(t, 1, nil)
	leader := c.nodes[c.leader()]
	due := make(chan struct{})
	close(due)
	for round := range 30 {
		command := fmt.Sprintf("deferred %02d", round)
		d := leader.group.Defer(t.Context(), []byte(command))
		var others sync.WaitGroup
		for range round % 3 {
			others.Go(func() {
				if _, _, err := leader.group.ProposeBatched(t.Context(), []byte("other"), d); err != nil {
					t.Error(err)
				}
			})
		}
		_, _, err := d.Propose(due)
		others.Wait()
		if n := leader.toy.count(command); err != nil || n != 1 {
			t.Fatalf("round %d: it is applied %d times, with the error %v", round, n, err)
		}
	}
}
