package keyspace

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/watershed-db/watershed/internal/clock"
)

func TestACommandIsWrittenWithinMaxAgeAfterAnyIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testOptions(t, vfs.NewMem())
		o.TableBytes, o.MaxAge = 1<<20, 5*time.Second
		s := must[*Store](t)(Open(o))
		defer func() { check(t, s.Close()) }()
		for i, idle := range []time.Duration{0, 0, 1234 * time.Millisecond, time.Hour} {
			clock.Sleep(t.Context(), idle)
			index := uint64(i + 1)
			check(t, s.Apply(both(index)))
			clock.Sleep(t.Context(), o.MaxAge)
			synctest.Wait()
			if m := must[Metrics](t)(s.Metrics()); m.Batches != index {
				t.Fatalf("%d batches after %d commands", m.Batches, index)
			}
			if s.aged.Stop() {
				t.Fatal("the writer's timer runs although everything is written")
			}
		}
	})
}

func TestABusyStoreWritesLessOftenButNotNever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testOptions(t, vfs.NewMem())
		o.TableBytes, o.ingestBytes, o.MaxAge = 1<<20, 100, 5*time.Second
		s := must[*Store](t)(Open(o))
		defer func() { check(t, s.Close()) }()
		const writes, commands = 2, 2*(maxBusyTurns+1)*5 + 10
		for index := range uint64(commands) {
			check(t, s.Apply(both(index+1)))
			clock.Sleep(t.Context(), time.Second)
		}
		synctest.Wait()
		if got := must[Metrics](t)(s.Metrics()).Batches; got != writes {
			t.Errorf("%d writes while the store is busy, want %d", got, writes)
		}
		clock.Sleep(t.Context(), 2*o.MaxAge)
		synctest.Wait()
		if got := s.Written(); got != commands {
			t.Errorf("the store is quiet, and has written %d of %d commands", got, commands)
		}
	})
}

func TestAViewDuringAWriteAsksForNoFurtherOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resume := make(chan struct{})
		o := ingesting(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && strings.Contains(op.Path, "temporary.000000") { // the first file of an ingestion
				<-resume
			}
			return nil
		})))
		s := must[*Store](t)(Open(o))
		defer func() { check(t, s.Close()) }()
		large := window(1, 0)
		large.Put(PeerEntryKey(1), make([]byte, o.TableBytes))
		check(t, s.Apply(large))
		synctest.Wait()

		check(t, s.Apply(both(2)))
		check(t, must[*View](t)(s.View()).Close())
		close(resume)
		synctest.Wait()
		if got := s.Written(); got != 1 {
			t.Errorf("the store has written up to index %d, want only the large command", got)
		}
		clock.Sleep(t.Context(), 2*s.opts.MaxAge) // it was busy before its first turn
		synctest.Wait()
		if got := s.Written(); got != 2 {
			t.Errorf("after two turns the store has written up to index %d, want 2", got)
		}
	})
}
