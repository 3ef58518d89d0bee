package owner

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
)

// rests reports whether a region's goroutine has left its leases to the Renewer.
func (w *threeRegions) rests(region crdt.RegionID) bool {
	l := w.shards[region].current()
	if l == nil {
		return false
	}
	l.rest.Lock()
	defer l.rest.Unlock()
	return l.rest.resting
}

// startResting returns three regions that all rest, and have done so for several leases. It needs a synctest bubble.
func startResting(t *testing.T) *threeRegions {
	w := startThree(t, election.Default(), time.Hour)
	w.serves("a")
	awaitThat(t, "rest", func() bool { return w.rests("a") && w.rests("b") && w.rests("c") })
	clock.Sleep(t.Context(), 5*election.Default().Lease)
	return w
}

func TestARestingOwnerKeepsItsLeaseWithoutASingleStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startResting(t)
		before := map[crdt.RegionID]*election.State{}
		for name, s := range w.shards {
			before[name] = s.current().shown.Load()
		}
		clock.Sleep(t.Context(), 5*election.Default().Lease)
		for name, s := range w.shards {
			if s.current().shown.Load() != before[name] {
				t.Errorf("region %s has taken a step", name)
			}
		}
		if _, err := w.shards["a"].Read(); err != nil {
			t.Errorf("a read: %v", err)
		}
		if x := <-w.write1("a", putOf("k", 1), true); x.err != nil {
			t.Errorf("a write: %v", x.err)
		}
		awaitThat(t, "rest after the write", func() bool { return w.rests("a") && w.rests("b") && w.rests("c") })
	})
}

// The grants that a region has given during its rest bind it when it wakes.
func TestARestingRegionIsBoundByItsGrants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startResting(t)
		record := w.replica["c"].State().Ownership().Record
		w.shards["c"].Offer("b", election.Message{Kind: election.Claim, From: 2, To: 3, Epoch: record.Promised.Next(2),
			Number: record.Config().Number, EntryID: record.LastID()}, nil)
		synctest.Wait()
		if promised := w.replica["c"].State().Ownership().Record.Promised; promised != record.Promised {
			t.Errorf("it has promised %v while its grant to %v was valid", promised, record.Promised)
		}
	})
}

func TestRestingRegionsTakeOverOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, set := startResting(t), election.Default()
		w.setCut("a", true)
		clock.Sleep(t.Context(), set.Lease)
		if _, err := w.shards["a"].Read(); !errors.Is(err, ErrNoLease) {
			t.Errorf("a read after the lease: %v", err)
		}
		if w.shards["b"].View().Serves {
			t.Error("the successor serves too early")
		}
		clock.Sleep(t.Context(), set.ClaimAfter-set.Lease+set.Stagger/2)
		if !w.shards["b"].View().Serves {
			t.Error("the successor does not serve yet")
		}
	})
}

func TestARestingRegionGrantsOnlyWithProofOfLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, lease := startResting(t), election.Default().Lease
		w.replica["b"].unchecked.Store(true)
		w.replica["c"].deposed.Store(true)
		clock.Sleep(t.Context(), 2*lease)
		if _, err := w.shards["a"].Read(); err != nil {
			t.Errorf("a read while one region has only the slow proof: %v", err)
		}
		w.replica["b"].deposed.Store(true)
		clock.Sleep(t.Context(), lease)
		if _, err := w.shards["a"].Read(); !errors.Is(err, ErrNoLease) {
			t.Errorf("a read while no region has a proof: %v", err)
		}
	})
}

func TestARestingOwnerNoticesThatItsClockIsNotTrusted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startResting(t)
		w.clocks["a"].setTrusted(false)
		clock.Sleep(t.Context(), 2*retry)
		if w.replica["a"].stepped.Load() == 0 {
			t.Error("it keeps its leadership")
		}
	})
}
