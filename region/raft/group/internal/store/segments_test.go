package store

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/crashfs"
	"github.com/watershed-db/watershed/internal/lists"
)

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func logWithSegments(t *testing.T, s *LogStore) *ShardLog {
	t.Helper()
	l, err := s.Shard(1)
	succeed(t, err)
	return l
}

func wantSegments(t *testing.T, fs vfs.FS, want ...string) {
	t.Helper()
	names, err := fs.List("log")
	succeed(t, err)
	names = lists.Filter(names, func(name string) bool { return strings.HasSuffix(name, ".segment") })
	slices.Sort(names)
	if !slices.Equal(names, want) {
		t.Fatalf("segments %v, want %v", names, want)
	}
}

func unpaced(context.Context, int) error { return nil }

func TestOnlyALargeWriteMakesASegment(t *testing.T) {
	fs := vfs.NewMem()
	s := openMemLog(t, fs)
	defer s.Close()
	l := logWithSegments(t, s)
	succeed(t, l.StoreLog(sizedEntry(2, 1, minSegmentData)))
	wantSegments(t, fs)
	succeed(t, l.StoreLog(sizedEntry(3, 1, maxRoundWrite)))
	wantSegments(t, fs, "1-3.segment")
}

func TestASyncedSegmentCountsAsTheDisksProgress(t *testing.T) {
	s := openMemLog(t, vfs.NewMem())
	defer s.Close()
	succeed(t, logWithSegments(t, s).StoreLog(sizedEntry(1, 1, maxRoundWrite)))
	if s.watchdog.progress.Load() == 0 {
		t.Error("the watchdog was not told")
	}
}

func TestSegmentsGoWithTheirEntries(t *testing.T) {
	fs := crashfs.New()
	s := openMemLog(t, fs)
	defer s.Close()
	l := logWithSegments(t, s)
	for index := uint64(1); index <= 5; index++ {
		succeed(t, l.StoreLog(sizedEntry(index, 1, segmentBytes/2)))
	}
	if written := dbOf(s).Metrics().WAL.BytesIn; written > 1<<10 {
		t.Errorf("the database has got %d bytes", written)
	}
	succeed(t, l.DeleteRange(1, 1))
	wantSegments(t, fs, "1-1.segment", "1-3.segment", "1-5.segment")
	succeed(t, l.DeleteRange(2, 2))
	succeed(t, l.DeleteRange(4, 5))
	wantSegments(t, fs, "1-3.segment")

	crashed := fs.CrashClone(vfs.CrashCloneCfg{})
	wantSegments(t, crashed, "1-1.segment", "1-3.segment", "1-5.segment")
	again := openMemLog(t, crashed)
	defer again.Close()
	l = logWithSegments(t, again)
	wantSegments(t, crashed, "1-3.segment")
	succeed(t, again.VerifySegments(t.Context(), unpaced))
	succeed(t, l.DeleteRange(3, 3))
	wantSegments(t, crashed)
}

// Whatever the log holds after a crash has its data. The test of Raft's contract shows that it holds all that was acknowledged.
func TestACrashAtAnyOperationLeavesSegmentsWhole(t *testing.T) {
	mem := crashfs.New()
	rng := rand.New(rand.NewPCG(1, 2))
	var mu sync.Mutex
	var disks []*crashfs.FS
	crashes := &errorfs.Toggle{Injector: errorfs.InjectorFunc(func(errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		for _, percent := range []int{0, 50, 100} {
			disks = append(disks, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng}))
		}
		return nil
	})}
	s := openMemLog(t, errorfs.Wrap(mem, crashes))
	l := logWithSegments(t, s)
	add := func(index, term uint64) error { return l.StoreLog(sizedEntry(index, term, maxRoundWrite)) }
	crashes.On()
	succeed(t, errors.Join(add(1, 1), add(2, 1), l.DeleteRange(2, 2), add(2, 2), l.DeleteRange(2, 2), add(2, 3), l.DeleteRange(1, 1), add(3, 3)))
	crashes.Off()
	succeed(t, s.Close())
	read := 0
	for _, disk := range disks {
		s, err := openTestLog("log", disk, func(error) {})
		succeed(t, err)
		l := logWithSegments(t, s)
		for index := max(l.mu.first, 1); index <= l.mu.last; index++ {
			var got raft.Log
			succeed(t, l.GetLog(index, &got))
			if !bytes.Equal(got.Data, sizedEntry(index, got.Term, maxRoundWrite).Data) {
				t.Fatalf("entry %d of term %d begins with %.30q", index, got.Term, got.Data)
			}
			read++
		}
		succeed(t, s.Close())
	}
	if read < 100 {
		t.Errorf("only %d entries on %d disks", read, len(disks))
	}
}

func TestDamageOfASegmentIsFatal(t *testing.T) {
	for name, damage := range map[string]func(path string) error{
		"removed": os.Remove,
		"cut":     func(path string) error { return os.Truncate(path, 100) },
		"changed": func(path string) error { return os.WriteFile(path, sizedEntry(1, 2, maxRoundWrite).Data, 0o644) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var fatal error
			s, err := openTestLog(dir, nil, func(err error) { fatal = err })
			succeed(t, err)
			defer s.db.Close() // a poisoned store closes nothing
			succeed(t, logWithSegments(t, s).StoreLog(sizedEntry(1, 1, maxRoundWrite)))
			succeed(t, s.VerifySegments(t.Context(), unpaced))
			succeed(t, damage(filepath.Join(dir, "1-1.segment")))
			if err := s.VerifySegments(t.Context(), unpaced); !errors.Is(err, ErrLogDamaged) || !errors.Is(fatal, ErrLogDamaged) {
				t.Errorf("the scrub ends with %v, and the process with %v", err, fatal)
			}
		})
	}
}

func TestAReadBesideADeletionFindsNoDamage(t *testing.T) {
	s := openMemLog(t, vfs.NewMem())
	defer s.Close()
	l := logWithSegments(t, s)
	ctx, stop := context.WithCancel(t.Context())
	var reader sync.WaitGroup
	defer reader.Wait()
	defer stop()
	reader.Go(func() {
		for ctx.Err() == nil {
			if err := s.VerifySegments(ctx, unpaced); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for term := range uint64(50) {
		succeed(t, l.StoreLog(sizedEntry(1, term, maxRoundWrite)))
		succeed(t, l.DeleteRange(1, 1))
	}
}

func FuzzDecodeRecord(f *testing.F) {
	encode := func(r record) []byte {
		value := make([]byte, r.size())
		r.put(value)
		return value
	}
	f.Add(encode(record{entry: testEntry(1, 2)}))
	f.Add(encode(record{testEntry(1, 2), place{segment: 1, offset: 2, size: 3, sum: 4}}))
	f.Fuzz(func(t *testing.T, value []byte) {
		var entry, again raft.Log
		at, err := decodeRecord(value, &entry)
		if err != nil {
			return
		}
		if got, err := decodeRecord(encode(record{&entry, at}), &again); err != nil || got != at || again.Term != entry.Term {
			t.Fatalf("%+v of term %d comes back as %+v of term %d: %v", at, entry.Term, got, again.Term, err)
		}
	})
}
