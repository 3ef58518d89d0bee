package repair

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func must(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

func TestASorterKeepsTheHighestOfEachNameAndLeavesNoFile(t *testing.T) {
	const names = 5000
	dir := t.TempDir()
	s := NewSorter(dir, ByWindow, nil)
	defer s.Close()
	s.most = 50
	e := &Entry{Kind: Version}
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(4 * names) {
		e.Key = binary.BigEndian.AppendUint32(e.Key[:0], uint32(i/4))
		e.Revision = uint64(i % 4)
		must(t, s.Add(e))
	}
	if files, _ := os.ReadDir(dir); len(files) > 0 || s.spool.size == 0 || len(s.runs) > maxRuns {
		t.Errorf("it has %d runs in %d bytes, and the files %v", len(s.runs), s.spool.size, files)
	}
	next := uint32(0)
	must(t, s.Drain(func(e *Entry) error {
		if binary.BigEndian.Uint32(e.Key) != next || e.Revision != 3 {
			return fmt.Errorf("entry %d is %+v", next, e)
		}
		next++
		return nil
	}))
	if next != names {
		t.Errorf("it gives %d names of %d", next, names)
	}
}

func TestADamagedSpoolFails(t *testing.T) {
	s := Spool{Dir: t.TempDir()}
	defer s.Close()
	for s.file == nil {
		must(t, s.Add(&Entry{}))
	}
	_, err := s.file.WriteAt([]byte{2}, 0)
	must(t, err)
	if e, err := s.Cut().Next(); err == nil {
		t.Errorf("it reads %+v", e)
	}
}

func rules(r Rules) Rules {
	r.Epoch = 2
	r.Covers = func(*Name) bool { return true }
	r.Sent = func(*Name) bool { return false }
	return r
}

func TestAComparisonJudgesAsConsumersDo(t *testing.T) {
	of := func(kind Kind, epoch, revision, sum uint64) Entry {
		return Entry{Name{10, 20, []byte("k")}, epoch, revision, sum, kind, Final, 0, 0, nil}
	}
	with := func(e Entry, f Flags) Entry {
		e.Flags ^= f
		return e
	}
	during := func(start, end int64, e Entry) Entry {
		e.Start, e.End = start, end
		return e
	}
	own := of(Shown, 2, 5, 7)
	counts := Rules{Counts: true}
	sessions := Rules{Counts: true, Sessions: true}
	beside := Rules{Counts: true, Beside: true}
	for name, x := range map[string]struct {
		rules       Rules
		entries     []Entry
		want        []Verdict
		corrections uint64
	}{
		"equal under an earlier epoch": {counts, []Entry{own, of(Version, 1, 5, 7), of(Version, 1, 4, 6)}, nil, 0},
		"retracted":                    {counts, []Entry{own, of(Version, 1, 5, 7), of(Retraction, 1, 6, 0)}, []Verdict{Missing}, 0},
		"partial there":                {counts, []Entry{own, with(of(Version, 2, 5, 7), Final)}, []Verdict{Different}, 0},
		"partial only here":            {counts, []Entry{with(own, Final), of(Version, 1, 5, 7)}, nil, 0},
		"wrong at the same rank":       {counts, []Entry{own, of(Version, 2, 5, 8)}, []Verdict{Different}, 1},
		"two values at one rank":       {counts, []Entry{own, of(Version, 1, 5, 7), of(Version, 1, 5, 8)}, []Verdict{Different}, 0},
		"equal, and ranks too high":    {counts, []Entry{own, of(Version, 2, sinks.Correction+5, 7)}, nil, 2},
		"hidden":                       {counts, []Entry{of(Hidden, 2, 5, 0), of(Version, 1, 1, 7)}, []Verdict{Extra}, 0},
		"displaced":                    {counts, []Entry{with(own, Optional), with(of(Version, 2, 5, 0), Displaced)}, nil, 0},
		"displaced, and fits now":      {counts, []Entry{own, with(of(Version, 2, 5, 0), Displaced)}, []Verdict{Missing}, 0},
		"displaced, and gone":          {counts, []Entry{with(of(Version, 1, 5, 0), Displaced)}, []Verdict{Extra}, 0},
		"of a later owner":             {counts, []Entry{of(Version, 3, 1, 7)}, []Verdict{Extra}, 0},
		"perhaps another key":          {counts, []Entry{with(of(Version, 1, 1, 7), Guessed)}, nil, 0},
		"expired there":                {counts, []Entry{with(own, Optional)}, nil, 0},
		"presumed, and not there":      {Rules{}, []Entry{own, with(of(Version, 0, 0, 0), Presumed)}, []Verdict{Missing}, 0},
		"presumed, and expired there":  {Rules{}, []Entry{with(own, Optional), with(of(Version, 0, 0, 0), Presumed)}, []Verdict{Different}, 0},
		"presumed, and there":          {Rules{}, []Entry{own, with(of(Version, 0, 0, 0), Presumed), of(Version, 1, 5, 8)}, []Verdict{Different}, 0},
		"below the next count":         {Rules{Counts: true, Every: 3}, []Entry{own, of(Version, 2, 3, 6)}, nil, 0},
		"past the next count":          {Rules{Counts: true, Every: 2}, []Entry{own, of(Version, 2, 3, 6)}, []Verdict{Different}, 0},
		"swept":                        {Rules{}, []Entry{own, of(Version, 1, 9, 7), during(20, 11, of(Sweep, 2, 1, 0))}, []Verdict{Different}, 0},
		"beyond a sweep":               {Rules{}, []Entry{own, of(Version, 1, 9, 7), during(19, 1, of(Sweep, 2, 1, 0))}, nil, 0},
		"a target was not read":        {Rules{KnownFrom: 2}, []Entry{own, of(Version, 1, 5, 7)}, []Verdict{Different}, 0},
		"a neighbor is ahead":          {beside, []Entry{own, of(Version, 2, 6, 8), during(20, 30, of(Version, 2, 1, 8))}, nil, 0},
		"a neighbor has raised":        {beside, []Entry{own, of(Version, 2, sinks.Correction+5, 7)}, nil, 1},
		"a session has grown":          {sessions, []Entry{own, of(Version, 2, 5, 7), during(10, 15, of(Version, 2, 3, 6))}, []Verdict{Extra}, 0},
		"within an extra session":      {sessions, []Entry{own, of(Version, 1, 5, 7), during(5, 25, of(Version, 1, 3, 6))}, []Verdict{Different, Extra}, 0},
	} {
		var got []Verdict
		c := Comparison{Rules: rules(x.rules), Found: func(_ *Name, v Verdict) error {
			got = append(got, v)
			return nil
		}}
		s := NewSorter("", ByWindow, nil)
		for _, e := range x.entries {
			must(t, s.Add(&e))
		}
		must(t, errors.Join(s.Drain(c.Add), c.Flush()))
		if !slices.Equal(got, x.want) || c.Corrections != x.corrections {
			t.Errorf("%s: verdicts %v and %d corrections, want %v and %d", name, got, c.Corrections, x.want, x.corrections)
		}
	}
}

func TestARejectedRowIsCountedAndIsNoDifference(t *testing.T) {
	c := Comparison{Rules: rules(Rules{}), Found: func(*Name, Verdict) error { return errors.New("a difference") }}
	expired := Entry{Name: Name{End: 10}, Sum: 7, Kind: Shown, Flags: Optional}
	rejected := Entry{Name: Name{End: 20}, Kind: Shown, Flags: Optional}
	must(t, errors.Join(c.Add(&expired), c.Add(&rejected), c.Flush()))
	if c.Tally[Rejected] != 1 {
		t.Errorf("the tally is %v, want one rejected row", c.Tally)
	}
}

// hundredKeys is a target that counts how often it is read and closed.
type hundredKeys struct {
	emit.Opener
	emit.Target
	scans, closes atomic.Int32
}

func (h *hundredKeys) Read(context.Context, emit.Spec) (emit.Target, error) { return h, nil }
func (h *hundredKeys) Close()                                               { h.closes.Add(1) }

func (h *hundredKeys) Scan(_ context.Context, _ int64, see func(*emit.Held) error) (err error) {
	h.scans.Add(1)
	for i := int64(0); i < 100 && err == nil; i++ {
		err = see(&emit.Held{Row: rows.Row{End: 10, Key: crdt.Int(i).AppendKey(nil)}})
	}
	return err
}

func TestOneScanServesAllShardsThoughOneFails(t *testing.T) {
	j, err := job.LoadJob("job", []byte(`{name: j, sources: [{topic: t, format: json, time: {field: ts, unit: ms}, key: [k], aggregates: {n: count()}}],
  window: {tumbling: 10ms}, emit: {from: owner, sinks: [{kafka: {topic: out}}]}}`))
	must(t, err)
	synctest.Test(t, func(t *testing.T) {
		target := &hundredKeys{}
		scans := NewScans(target, "", time.Second)
		var seen atomic.Int32
		errFull := errors.New("full")
		errs := lists.Concurrently([]uint32{0, 1, 2}, func(i uint32) error {
			return scans.Read(t.Context(), emit.Spec{Stage: j.Last(), Shard: i % 2, Shards: 2, Sinks: j.Emit.Sinks}, 0, func(e *Entry) error {
				if uint32(keyspace.ShardOf(e.Key, 2)) != i {
					return errFull
				}
				seen.Add(1)
				return nil
			}, nil)
		})
		synctest.Wait()
		if !slices.Equal(errs, []error{nil, nil, errFull}) || seen.Load() != 100 || target.scans.Load() != 1 || target.closes.Load() != 1 {
			t.Errorf("%v; %d rows in %d scans, of which %d are closed", errs, seen.Load(), target.scans.Load(), target.closes.Load())
		}
	})
}

func FuzzDecodeHeld(f *testing.F) {
	f.Add((&Entry{Name{-1, 2, []byte("k")}, 3, 4, 5, Version, Final, 0, 0, nil}).Append(nil))
	f.Add((&Entry{Kind: Version, Flags: Recorded, Record: []byte("value")}).Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var again []byte
		err := DecodeHeld(b, func(e *Entry) error {
			again = e.Append(again)
			return nil
		})
		if err == nil && !slices.Equal(again, b) {
			t.Errorf("%x decodes to %x", b, again)
		}
	})
}

// An operation is one row that both sides have, the target in no order.
func BenchmarkCompare(b *testing.B) {
	s := NewSorter(b.TempDir(), ByWindow, nil)
	defer s.Close()
	e := &Entry{Epoch: 2, Sum: 1}
	for _, e.Kind = range []Kind{Version, Shown} {
		for i := range uint64(b.N) {
			e.Key = binary.BigEndian.AppendUint64(e.Key[:0], i*0x9e3779b97f4a7c15)
			must(b, s.Add(e))
		}
	}
	c := Comparison{Rules: rules(Rules{})}
	must(b, errors.Join(s.Drain(c.Add), c.Flush()))
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	b.ReportMetric(float64(m.HeapSys>>20), "MiB")
	b.ReportMetric(float64(s.spool.size)/float64(c.Tally[Equal]), "disk-B/row")
}
