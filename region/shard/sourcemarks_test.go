package shard

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// marksModel is a machine with one source whose mark n is at offset 2n, and the marks that it must hold.
type marksModel struct {
	t      *rapid.T
	m      *Machine
	id     crdt.GenerationID
	source crdt.Source
	last   uint64
	held   map[uint64]bool
	pins   map[crdt.RegionID][]uint64
}

const modelRing = 8

func (x *marksModel) apply(c Command) {
	if res := x.m.Apply(x.m.State().Index+1, Encode(c)).(Result); res.Code != Applied && res.Code != Duplicate {
		x.t.Fatalf("%T: %v %s", c, res.Code, res.Reason)
	}
}

func (x *marksModel) point(n uint64) crdt.Point {
	return pointOf(x.source, "", 2*int64(n), crdt.MinTime)
}

func (x *marksModel) advance() {
	x.apply(&Advance{crdt.Advance{Generation: x.id, Origin: "a",
		Ranges: []crdt.Range{{Source: x.source, From: x.point(x.last).Mark(), To: x.point(x.last + 1)}}}})
	x.last++
	x.held[x.last] = true
	x.forget()
}

// pin keeps the unbroken marks around n, or around the next one that is held.
func (x *marksModel) pin(region crdt.RegionID, n uint64) {
	x.apply(&PinSourceMarks{x.id, region, []SourceMarkNumber{{x.source, n}}})
	for !x.held[n] {
		n++
	}
	x.pins[region] = nil
	for i := n; i < n+modelRing/2 && (x.held[i] || i > x.last); i++ {
		x.pins[region] = append(x.pins[region], i)
	}
	for i := uint64(1); i <= modelRing/2 && x.held[n-i]; i++ {
		x.pins[region] = append(x.pins[region], n-i)
	}
}

func (x *marksModel) forget() {
	maps.DeleteFunc(x.held, func(n uint64, _ bool) bool {
		return n+modelRing <= x.last && !slices.Contains(x.pins["b"], n) && !slices.Contains(x.pins["c"], n)
	})
}

func (x *marksModel) check() {
	snap, err := x.m.Snapshot()
	if err != nil {
		x.t.Fatal(err)
	}
	defer snap.Close()
	stored := 0
	from, to := keyspace.PrefixRange(name(nameMark))
	if err := snap.view.Scan(from, to, func(_, _ []byte) bool { stored++; return true }); err != nil || stored != len(x.held) {
		x.t.Fatalf("%d marks are stored, want %d: %v", stored, len(x.held), err)
	}
	g := snap.Generation(x.id)
	for offset := range 2*x.last + 2 {
		var want Near
		var number uint64
		n := offset / 2
		if x.held[n] && (offset%2 == 0 || x.held[n+1] || n == x.last) {
			want.Before, number = new(x.point(n).Mark()), n
		}
		for next := n + 1; next <= x.last && want.Before == nil; next++ {
			if x.held[next] {
				want.After, number = new(x.point(next).Mark()), next
				break
			}
		}
		got, gotNumber, err := snap.NearSourceMarks(g, x.source, int64(offset))
		if want.Before != nil {
			got.After = nil
		}
		if err != nil || !reflect.DeepEqual(got, want) || (want.Before != nil || want.After != nil) && gotNumber != number {
			x.t.Fatalf("offset %d is near %+v, want %+v: %v", offset, got, want, err)
		}
	}
	if loaded, err := load(snap.cfg, snap.view); err != nil || !reflect.DeepEqual(loaded.Generation(x.id).SourceStates("a"), g.SourceStates("a")) {
		x.t.Fatalf("the store holds other sources than the state: %v", err)
	}
}

func TestOnlyTheLatestAndThePinnedMarksAreKept(t *testing.T) {
	j := mustJob(t, jobFile("{tumbling: 10ms}"))
	rapid.Check(t, func(rt *rapid.T) {
		m := openMachine(t, Config{Self: "a", Regions: []crdt.RegionID{"a", "b", "c"}, Shards: 1, Marks: modelRing}, vfs.NewMem())
		defer closeMachine(t, m)
		x := &marksModel{t: rt, m: m, id: registry.GenerationOf(1, 1), source: sourceOf("a", 0),
			held: map[uint64]bool{0: true}, pins: map[crdt.RegionID][]uint64{}}
		x.apply(&Raise{format.PinnedMarks})
		x.apply(&AddGeneration{ID: x.id, Name: j.Name, File: j.File, Meaning: j.Meaning()})
		x.apply(&AddSources{x.id, "a", []crdt.SourcePoint{{Source: x.source, Point: x.point(0)}}})
		for range 6 {
			for range rapid.IntRange(0, modelRing+2).Draw(rt, "advances") {
				x.advance()
			}
			region := rapid.SampledFrom([]crdt.RegionID{"b", "c"}).Draw(rt, "region")
			if rapid.IntRange(0, 4).Draw(rt, "release") == 4 {
				x.apply(&PinSourceMarks{Generation: x.id, Region: region})
				delete(x.pins, region)
			} else {
				x.pin(region, rapid.Uint64Range(0, x.last).Draw(rt, "number"))
			}
			x.forget()
		}
		x.check()
	})
}
