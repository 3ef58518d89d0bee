package owner

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/shard"
)

// restart starts region a once more, in a deployment of these regions. Its state is empty, as when all of it is in the log.
func restart(t *testing.T, w *threeRegions, regions ...crdt.RegionID) *Shard {
	fatal := func(err error) { t.Error(err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	config := *w.replica["a"].Config()
	config.Regions = regions
	m, err := shard.Open(shard.Options{Config: config, Store: store, Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	o := w.shards["a"].o
	o.Replica = &solo{Machine: m}
	s := New(o)
	var running sync.WaitGroup
	running.Go(func() { s.Run(t.Context()) })
	t.Cleanup(func() { running.Wait(); _ = m.Close() })
	return s
}

// An owner is started behind a cut from disks that may be old. It takes no write and no entry of the registry, and says why.
func TestAStartedOwnerTakesNothingWithoutAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startThree(t, election.Default(), time.Hour)
		w.serves("a")
		w.setCut("a", true)
		ctx := t.Context()
		s := restart(t, w, w.names...)
		refused := func(err error) bool {
			return errors.Is(err, election.ErrChecking) && errors.Is(err, group.ErrUnavailable)
		}
		if err := s.MayEnter(ctx); !refused(err) {
			t.Errorf("an entry of the registry: %v", err)
		}
		within, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := s.Write(within, putOf("k", 1), true); !refused(err) || s.View().Last.Position != 1 {
			t.Errorf("a write: %v, and the log ends at %v", err, s.View().Last)
		}
	})
}

// A voter tells a started owner of a later epoch. Until the successor reaches it, its record says that it owns the shard, and an
// entry would get the id of one that it has forgotten.
func TestAnOvertakenOwnerAddsNoEntryToTheRegistry(t *testing.T) {
	for _, regions := range [][]crdt.RegionID{{"a", "b"}, {"a", "b", "c"}} {
		synctest.Test(t, func(t *testing.T) {
			w := startThree(t, election.Default(), time.Hour)
			w.setCut("a", true)
			s := restart(t, w, regions...)
			synctest.Wait()
			for counter := range uint64(election.MaxLeap) { // one of these is the epoch that it has asked about
				s.Offer("b", election.Message{Kind: election.PreVote, From: 2, To: 1, Epoch: election.EpochOf(2+counter, 1),
					Promised: election.EpochOf(2, 2)}, nil)
			}
			synctest.Wait()
			if phase := s.current().shown.Load().Phase(); phase == election.Owning || !s.o.Replica.State().Owns() {
				t.Fatalf("it is not overtaken, or its record says so: %v", phase)
			}
			if err := s.MayEnter(t.Context()); !errors.Is(err, group.ErrUnavailable) {
				t.Errorf("of %d regions: %v", len(regions), err)
			}
		})
	}
}

// Of two regions the owner accepts jobs during a cut. Their ids can't be those of entries that it has forgotten.
func TestAnUnconfirmedOwnerEntersUnderAProvisionalEpoch(t *testing.T) {
	for inForce, provisional := range map[uint32]bool{format.Provisional - 1: false, format.Provisional: true} {
		synctest.Test(t, func(t *testing.T) {
			w := startThree(t, election.Default(), time.Hour)
			w.setCut("a", true)
			s := restart(t, w, "a", "b")
			s.o.Replica.Submit(t.Context(), nil, shard.Encode(&shard.Raise{Format: inForce}))
			if err := s.MayEnter(t.Context()); err != nil {
				t.Fatal(err)
			}
			own, got := s.o.Replica.State().Epoch(), election.Epoch(s.EntryEpoch())
			if got < own || (got > own) != provisional || got.Counter() != own.Counter() {
				t.Errorf("in format %d the owner of %v enters under %v", inForce, own, got)
			}
		})
	}
}

func TestAnUnconfirmedOwnerEntersNothingWhileASinkShowsThatItIsOutdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startThree(t, election.Default(), time.Hour)
		w.setCut("a", true)
		s := restart(t, w, "a", "b")
		synctest.Wait()
		outdated := errors.New("a newer epoch")
		s.o.CheckSinks = func(context.Context) error { return outdated }
		if err := s.MayEnter(t.Context()); !errors.Is(err, outdated) || !errors.Is(err, group.ErrUnavailable) {
			t.Errorf("with a newer epoch in a sink: %v", err)
		}
		outdated = nil
		if err := s.MayEnter(t.Context()); err != nil {
			t.Errorf("without one: %v", err)
		}
	})
}
