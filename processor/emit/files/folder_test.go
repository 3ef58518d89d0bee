package files

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// freezing is a store whose process stands still in the middle of a Replace, while meanwhile runs.
type freezing struct {
	store
	meanwhile func()
}

func (f *freezing) Replace(ctx context.Context, key string, body []byte, old objects.Tag, ready func() error) (objects.Tag, error) {
	return f.store.Replace(ctx, key, body, old, func() error {
		err := ready()
		f.meanwhile()
		return err
	})
}

func TestTheNextLeaderGoesOnWhileANodeIsFrozenInACommit(t *testing.T) {
	l, spec := at(t, t.TempDir()), emittest.Spec(t, counts, sink(""))
	s := &freezing{folder(l.url), func() {}}
	frozen := newOutlet(s, spec, l.rejects)
	l.must(errors.Join(frozen.open(t.Context()), frozen.Write(t.Context(), []rows.Row{count(0, 1)})))
	s.meanwhile = func() { l.must(emittest.Send(t, l.opener(), spec, "next", count(0, 1))) }
	if err := frozen.Commit(t.Context(), "frozen"); !errors.Is(err, emit.ErrFenced) {
		t.Errorf("the frozen node continues with %v", err)
	}
	if all := l.all(); len(l.rows(all, "parquet")) != 1 || len(matching(all, "out/_watershed/heads/*/*")) > 0 {
		t.Errorf("the rows are %+v, among %d files", l.rows(all, "parquet"), len(all))
	}
}

// The last moment to freeze is after the comparison, just before the rename.
func TestAWriterThatHasComparedCannotUndoALaterOne(t *testing.T) {
	l := at(t, t.TempDir())
	f := folder(l.url)
	l.must(f.ensure(f.drafts("head")))
	draft, err := f.draft("head", []byte("frozen"))
	l.must(errors.Join(err, f.clear("head", draft, "")))
	_, err = f.Replace(t.Context(), "head", []byte("next"), "", alwaysReady)
	l.must(err)
	if err := os.Rename(draft, f.path("head")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the frozen writer's rename: %v", err)
	}
}

func TestWritersAtOnceLoseNoChange(t *testing.T) {
	const writers, each = 4, 10
	f := folder(t.TempDir())
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for done := 0; done < each; {
				body, tag, _ := f.Get(t.Context(), "head", maxHead)
				if _, err := f.Replace(t.Context(), "head", fmt.Append(body, w), tag, alwaysReady); err == nil {
					done++
				} else if !errors.Is(err, objects.ErrExists) {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	body, _, _ := f.Get(t.Context(), "head", maxHead)
	for w := range writers {
		if strings.Count(string(body), strconv.Itoa(w)) != each {
			t.Fatalf("the changes are %s", body)
		}
	}
}

// Older builds replace a file under an exclusive lock, and know no drafts.
func TestAnOlderBuildIsWaitedForAndKeptOut(t *testing.T) {
	l := at(t, t.TempDir())
	f := folder(l.url)
	older, err := os.Create(f.path("head.lock"))
	l.must(err)
	defer older.Close()
	lock := func() error { return unix.Flock(int(older.Fd()), unix.LOCK_EX|unix.LOCK_NB) }
	_, err = f.Replace(t.Context(), "head", []byte("1"), "", func() error {
		if lock() == nil {
			return errors.New("an older build gets the lock during a write")
		}
		return nil
	})
	l.must(errors.Join(err, lock()))
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.Replace(impatient, "head", []byte("2"), tagOf([]byte("1")), alwaysReady); err == nil || !strings.Contains(err.Error(), "older build") {
		t.Errorf("while an older build has the lock: %v", err)
	}
}
