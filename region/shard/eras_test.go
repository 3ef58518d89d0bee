package shard

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

// erasModel is a machine whose sources move by two offsets at a time, and the eras in which each of them stood at each mark.
type erasModel struct {
	t       rapid.TB
	m       *Machine
	id      crdt.GenerationID
	sources []crdt.Source
	stood   map[crdt.Source][][]uint64
}

// modelEras is the size of the model's ring. An era has as many marks as there are sources.
const modelEras = 8

func newErasModel(t *testing.T, tb rapid.TB) *erasModel {
	j := mustJob(t, jobFile("{tumbling: 10ms}"))
	x := &erasModel{t: tb, id: catalog.GenerationOf(1, 1), stood: map[crdt.Source][][]uint64{},
		m: openMachine(t, Config{Self: "a", Regions: []crdt.RegionID{"a", "b", "c"}, Shards: 1, Marks: modelEras}, vfs.NewMem())}
	x.apply(&AddGeneration{ID: x.id, Name: j.Name, File: j.File, Meaning: j.Meaning()})
	return x
}

func (x *erasModel) eras() Ring { return x.m.State().Generation(x.id).Eras("a") }

func (x *erasModel) apply(c Command) {
	if res := x.m.Apply(x.m.State().Index+1, Encode(c)).(Result); !res.Code.Accepted() {
		x.t.Fatalf("%T: %v %s", c, res.Code, res.Reason)
	}
}

func (x *erasModel) point(s crdt.Source, n int) crdt.Point {
	return pointOf(s, "", 2*int64(n), crdt.MinTime)
}

// move applies a command that takes some sources to their next marks.
func (x *erasModel) move(c Command, moved ...crdt.Source) {
	before := x.eras().Kept
	x.apply(c)
	era := max(x.eras().Kept, 1) - 1
	for _, s := range x.sources {
		if marks := x.stood[s]; slices.Contains(moved, s) {
			x.stood[s] = append(marks, []uint64{era})
		} else if x.eras().Kept > before {
			marks[len(marks)-1] = append(marks[len(marks)-1], era)
		}
	}
}

func (x *erasModel) addSource() {
	s := sourceOf("a", int32(len(x.sources)))
	x.sources = append(x.sources, s)
	x.move(&AddSources{x.id, "a", []crdt.SourcePoint{{Source: s, Point: x.point(s, 0)}}}, s)
}

func (x *erasModel) advance(moved ...crdt.Source) {
	c := &Advance{crdt.Advance{Generation: x.id, Origin: "a"}}
	for _, s := range moved {
		n := len(x.stood[s])
		c.Ranges = append(c.Ranges, crdt.Range{Source: s, From: x.point(s, n-1).Mark(), To: x.point(s, n)})
	}
	x.move(c, moved...)
}

// toRing gives the only source a ring of its own in place of the eras, with its first mark and some more.
func (x *erasModel) toRing(more int) {
	g, s := x.m.State().Generation(x.id), x.sources[0]
	st, _ := g.SourceState(s)
	st.Point, st.Kept = x.point(s, more), uint64(more)+1
	origin := g.origins["a"].clone()
	origin.eras, origin.inEra = Ring{}, 0

	w := keyspace.Writes{Index: x.m.State().Index + 1}
	w.DeleteRange(keyspace.PrefixRange(name(nameEra)))
	w.Put(originKey(x.id, "a"), origin.appendHead(nil))
	w.Overwrite(sourceKey(x.id, s), st.append(nil))
	x.stood[s] = nil
	for n := range more + 1 {
		w.Put(keptKey(x.id, s, uint64(n)), catalog.AppendSourceMark(nil, x.point(s, n).Mark()))
		x.stood[s] = append(x.stood[s], []uint64{0})
	}
	if err := errors.Join(x.m.o.Store.Apply(&w), x.m.reload()); err != nil {
		x.t.Fatal(err)
	}
}

func (x *erasModel) read(do func(snap *Snapshot, g *Generation)) {
	snap, err := x.m.Snapshot()
	if err != nil {
		x.t.Fatal(err)
	}
	defer snap.Close()
	do(snap, snap.Generation(x.id))
}

// rows counts the stored rows with a prefix.
func (x *erasModel) rows(prefix []byte) (n int) {
	x.read(func(snap *Snapshot, _ *Generation) {
		from, to := keyspace.PrefixRange(prefix)
		if err := snap.view.Scan(from, to, func(_, _ []byte) bool { n++; return true }); err != nil {
			x.t.Fatal(err)
		}
	})
	return n
}

func (x *erasModel) keeps(era uint64) bool {
	eras := x.eras()
	return era+modelEras >= eras.Kept || slices.ContainsFunc(eras.Pins, func(p Pin) bool { return p.From <= era && era < p.To })
}

// near is what the shard must find of an offset.
func (x *erasModel) near(s crdt.Source, offset int) (want Near) {
	marks, n := x.stood[s], min(offset/2, len(x.stood[s])-1)
	for next := n + 1; next < len(marks) && want.After == nil; next++ {
		if slices.ContainsFunc(marks[next], x.keeps) {
			want.After = new(x.point(s, next).Mark())
		}
	}
	// Between two marks, the shard knows that it passed no other only if it keeps the eras of both.
	whole := x.keeps(slices.Max(marks[n])) && (n+1 == len(marks) || x.keeps(marks[n+1][0]))
	if whole || offset == 2*n && slices.ContainsFunc(marks[n], x.keeps) {
		want.Before = new(x.point(s, n).Mark())
	}
	return want
}

func (x *erasModel) check() {
	for era := range x.eras().Kept {
		prefix := eraKey(x.id, "a", era)
		if era == 0 {
			prefix = name(nameMark)
		}
		if n := x.rows(prefix); n > 0 != x.keeps(era) {
			x.t.Fatalf("era %d has %d rows in %+v", era, n, x.eras())
		}
	}
	x.read(func(snap *Snapshot, g *Generation) {
		for offset := range 2*len(x.stood[x.sources[0]]) + 1 {
			points := crdt.Frontier{}
			for i, s := range x.sources {
				points[s] = crdt.Point{Offset: int64(offset / (i + 1))}
			}
			got, err := snap.Near(g, "a", points)
			for s, p := range points {
				if want := x.near(s, int(p.Offset)); err != nil || !reflect.DeepEqual(got[s], want) {
					x.t.Fatalf("offset %d of %v is between %v and %v, want %v and %v: %v", p.Offset, s, got[s].Before, got[s].After, want.Before, want.After, err)
				}
			}
		}
		if loaded, err := load(snap.cfg, snap.view); err != nil || !reflect.DeepEqual(loaded.Generation(x.id).SourceStates("a"), g.SourceStates("a")) ||
			!reflect.DeepEqual(loaded.Generation(x.id).origins["a"].appendHead(nil), g.origins["a"].appendHead(nil)) {
			x.t.Fatalf("the store holds other sources or eras than the state: %v", err)
		}
	})
}

func TestOffsetsAreFoundInTheLatestAndThePinnedEras(t *testing.T) {
	long.Test(t, "it needs much data")
	rapid.Check(t, func(rt *rapid.T) {
		x := newErasModel(t, rt)
		defer closeMachine(t, x.m)
		x.addSource()
		x.toRing(rapid.IntRange(0, 4).Draw(rt, "marks in the ring"))
		for range 5 {
			if len(x.sources) < 3 && rapid.Bool().Draw(rt, "another source") {
				x.addSource()
			}
			for range rapid.IntRange(0, 2*modelEras).Draw(rt, "advances") {
				x.advance(x.sources[:rapid.IntRange(1, len(x.sources)).Draw(rt, "moved")]...)
			}
			x.apply(&PinEras{x.id, "a", rapid.SampledFrom([]crdt.RegionID{"b", "c"}).Draw(rt, "region"),
				rapid.Uint64Range(0, x.eras().Kept).Draw(rt, "era"), rapid.IntRange(0, 4).Draw(rt, "remove") == 4})
		}
		x.check()
	})
}

func TestARegionStandsInTheEraOfItsSlowestSource(t *testing.T) {
	x := newErasModel(t, t)
	defer closeMachine(t, x.m)
	x.addSource() // era 1
	x.advance(x.sources...)
	x.addSource() // in era 2
	for range 3 {
		x.advance(x.sources...) // eras 3 to 5
	}
	a, b := x.sources[0], x.sources[1]
	for want, points := range map[uint64]crdt.Frontier{
		0: {},
		2: {a: x.point(a, 4)}, // it may have taken the other source without saying so
		3: {a: x.point(a, 4), b: x.point(b, 1)},
		5: {a: x.point(a, 4), b: x.point(b, 9)},
	} {
		x.read(func(snap *Snapshot, g *Generation) {
			if era, err := snap.EraOf(g, "a", points); era != want || err != nil {
				t.Errorf("era %d, want %d: %v", era, want, err)
			}
		})
	}
}

// Marks of a history that was thrown away must not confirm another region's points.
func TestErasGoWithTheirPointsAndWithTheirGeneration(t *testing.T) {
	for _, discard := range []bool{true, false} {
		x := newErasModel(t, t)
		x.addSource()
		x.advance(x.sources...)
		before := x.rows(name(nameEra))
		if discard {
			x.apply(&seals.Tell{At: catalog.GenerationOf(1, 9), Seals: []catalog.Seal{{Log: x.sources[0]}}})
		} else {
			x.apply(&DropGeneration{ID: x.id})
		}
		if left := x.rows(name(nameEra)); before == 0 || left > 0 {
			t.Errorf("%d of %d rows are left; discarded: %t", left, before, discard)
		}
		closeMachine(t, x.m)
	}
}

func FuzzMarkRow(f *testing.F) {
	var row sourceMarkRow
	row.add(sourceOf("a", 0), crdt.Mark{Offset: 1})
	row.add(sourceOf("a", 7), crdt.Mark{Offset: 2, Answers: crdt.Hash{1}})
	f.Add(row.bytes)
	f.Fuzz(func(t *testing.T, b []byte) {
		var again sourceMarkRow
		var first, second []SourceMark
		if readSourceMarkRow(b, func(s crdt.Source, m crdt.Mark) { again.add(s, m); first = append(first, SourceMark{s, m}) }) != nil {
			return
		}
		err := readSourceMarkRow(again.bytes, func(s crdt.Source, m crdt.Mark) { second = append(second, SourceMark{s, m}) })
		if err != nil || !slices.Equal(first, second) {
			t.Fatalf("%v comes back as %v: %v", first, second, err)
		}
	})
}
