package store

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// Reads stand under the deadlines too.
func TestHungReadEndsTheProcess(t *testing.T) {
	fatal := make(chan error, 1)
	g := NewWatchdog(10*time.Millisecond, 30*time.Millisecond, func(err error) { fatal <- err })
	release := make(chan struct{})
	done := make(chan error)
	go func() {
		done <- g.read("read vote", func() error { <-release; return nil })
	}()
	if err := <-fatal; !errors.Is(err, ErrStalled) || !g.Stalled() {
		t.Fatalf("got %v, stalled %v", err, g.Stalled())
	}
	close(release)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if g.Stalled() {
		t.Fatal("a call that has returned counts as stalled")
	}
	if err := g.do("store vote", func() error { t.Error("written after a hang"); return nil }); !errors.Is(err, ErrStalled) {
		t.Fatal(err)
	}
}

// What the machines' stores ask of the disk stands under the hard deadline alone.
func TestHungStoreEndsTheProcess(t *testing.T) {
	fatal := make(chan error, 1)
	g := NewWatchdog(time.Millisecond, 50*time.Millisecond, func(err error) { fatal <- err })
	var hangs atomic.Bool
	release := make(chan struct{})
	fs := g.WatchFS(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if hangs.Load() && isSync(op.Kind) {
			<-release
		}
		return nil
	})))
	file, err := fs.Create("000001.sst", vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	if err := file.Sync(); err != nil {
		t.Fatal(err)
	}
	hangs.Store(true)
	synced := make(chan error)
	go func() { synced <- file.Sync() }()
	if err := <-fatal; !errors.Is(err, ErrStalled) || !strings.Contains(err.Error(), "sync 000001.sst") || g.Stalled() {
		t.Fatalf("got %v, stalled %v", err, g.Stalled())
	}
	close(release)
	if err := errors.Join(<-synced, file.Close()); err != nil {
		t.Fatal(err)
	}
}

// Raft panics over what it hears, which would end the process without a word.
func TestNobodyHearsOfAFailureBeforeFatalReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failing, said := make(chan struct{}), false
		g := NewWatchdog(patience, patience, func(error) {
			close(failing)
			synctest.Wait() // until all calls wait, or have returned
			said = true
		})
		for _, call := range []func() error{
			g.err,
			func() error { return g.fail(errors.New("another")) },
			func() error { return g.do("write", func() error { return nil }) },
			func() error { return g.read("read", func() error { return nil }) },
		} {
			go func() {
				<-failing
				if err := call(); err == nil || !said {
					t.Errorf("returned %v, fatal has returned: %v", err, said)
				}
			}()
		}
		g.fail(errors.New("first"))
	})
}

// Two groups write to one log, and the second to hear of a full disk hears it by a panic.
func TestAPanicOverTheDiskIsAFailedWrite(t *testing.T) {
	full := errors.New("no space left on device")
	var said error
	g := NewWatchdog(patience, patience, func(err error) { said = err })
	if err := g.do("write", func() error { panic(full) }); !errors.Is(err, full) || !errors.Is(said, full) {
		t.Errorf("returned %v, and said %v", err, said)
	}
}
