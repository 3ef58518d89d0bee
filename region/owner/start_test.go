package owner

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/group"
	"github.com/watershed-db/watershed/region/shard"
)

// An owner is started behind a cut from disks that may be old. It takes no write and no entry of the registry, and says why.
func TestAStartedOwnerTakesNothingWithoutAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startThree(t, election.Default(), time.Hour)
		w.serves("a")
		w.setCut("a", true)
		fatal := func(err error) { t.Error(err) }
		store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
		if err != nil {
			t.Fatal(err)
		}
		m, err := shard.Open(shard.Options{Config: *w.replica["a"].Config(), Store: store, Fatal: fatal})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		m.Apply(1, shard.Encode(&shard.Check{}))
		o := w.shards["a"].o
		o.Replica = &solo{Machine: m}
		s := New(o)
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() { s.Run(ctx) })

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
