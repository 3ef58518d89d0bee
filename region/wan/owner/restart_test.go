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
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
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

// An owner is started behind a cut from disks that may be old. It takes no write, and says why.
func TestAStartedOwnerTakesNoWriteWithoutAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startThree(t, election.Default(), time.Hour)
		w.serves("a")
		w.setCut("a", true)
		ctx := t.Context()
		s := restart(t, w, w.names...)
		refused := func(err error) bool {
			return errors.Is(err, election.ErrChecking) && errors.Is(err, group.ErrUnavailable)
		}
		within, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if _, err := s.Write(within, putOf("k", 1), true); !refused(err) || s.View().Last.Position != 1 {
			t.Errorf("a write: %v, and the log ends at %v", err, s.View().Last)
		}
	})
}
