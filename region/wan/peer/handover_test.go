package peer_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// A region that another one takes over from tells it what it has sent, however much has changed since.
func TestAFormerOwnerTellsItsSuccessorWhatItHasSent(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	memory := new(budgettest.Memory)
	w := peertest.New(t, peertest.Options{Memory: memory}, "a", "b")
	j := begin(t, w, "emit: {from: owner, sinks: [{kafka: {topic: out}}]}")
	owner, next := w.Region("a"), w.Region("b")
	epoch := uint64(election.EpochOf(2, 2))
	ask := func(of uint64, at crdt.Frontier) (*shard.Handover, error) {
		return next.Shard.Handover(context.Background(), "a", j.ID, "kafka", of, at)
	}
	owner.Must(j.Step(peertest.Source("a", 0), "x", 0, 40, "k"))
	next.Must(j.Step(peertest.Source("b", 0), "x", 0, 40, "k"))
	owner.AwaitOffset(j, peertest.Source("b", 0), 40)
	owner.Must(&outbox.Batch{Generation: j.ID, N: 1, To: 3000})
	owner.Must(&outbox.Done{Generation: j.ID, N: 1, Index: owner.Replica.State().Index})
	if a, err := ask(epoch, nil); !errors.Is(err, shard.ErrHandoverLater) {
		t.Errorf("it is still the owner, and tells %+v, %v", a, err)
	}
	owner.Must(&ownedlog.Change{Command: election.Command{Kind: election.Promise, Epoch: election.Epoch(epoch)}})
	if a, err := ask(uint64(election.EpochOf(1, 2)), nil); !errors.Is(err, shard.ErrNoHandover) {
		t.Errorf("another epoch took over, and it tells %+v, %v", a, err)
	}
	a, err := ask(epoch, nil)
	if err != nil || a.Full != 3000 || a.Partial != 3000 || len(a.Dirty) > 0 || a.Points[peertest.Source("b", 0)].Offset != 40 {
		t.Fatalf("%+v, %v", a, err)
	}
	const changed = 3000
	at := a.Points
	for i := int64(40); i < 40+changed; i++ { // records of the first window, with long keys
		s := peertest.Source("a", 0)
		c := j.Step(s, "x", 0, 1, fmt.Sprintf("%0200d", i))
		c.Ranges[0] = crdt.Range{Source: s, From: at[s].Mark(), To: at[s].After(i, crdt.Hash{1}, 9000, crdt.Counted)}
		at[s] = c.Ranges[0].To
		owner.Must(c)
	}
	if a, err = ask(epoch, at); err != nil || len(a.Dirty) != changed {
		t.Fatalf("%d rows of %d have changed: %v", len(a.Dirty), changed, err)
	}
	w.Await("the dirty rows were counted", func() bool { return memory.Peak() >= changed*200 && memory.Used() == 0 })
	s := peertest.Source("b", 0)
	at[s] = at[s].After(40, crdt.Hash{1}, 9000, crdt.Counted)
	if _, err = ask(epoch, at); !errors.Is(err, shard.ErrHandoverLater) {
		t.Errorf("it is behind, and tells %v", err)
	}
	w.Await("how far it has sent is known", func() bool { return next.Shard.Shown(next.Replica.State().Generation(j.ID)) == 3000 })
}
