package shard

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// examples holds a command of every kind.
func examples(tb testing.TB) []Command {
	tb.Helper()
	j, err := job.Load("example", jobFile("{tumbling: 10ms}"), nil)
	if err != nil {
		tb.Fatal(err)
	}
	id, s, t := catalog.GenerationOf(1<<16|3, 7), sourceOf("a", 0), sourceOf("a", 1)
	points := []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 4)}, {Source: t, Point: pointOf(t, "", 3, 99)}}
	marks := []SourceMark{{s, points[0].Point.Mark()}, {t, points[1].Point.Mark()}}
	deltas := []crdt.Delta{{Slot: crdt.Slot{Time: -10, Key: keyOf("k")}, Cell: cellOf(tb, j.Last(), 3, 4)},
		{Slot: crdt.Slot{Time: 10, Key: keyOf(""), Class: 2}, Cell: cellOf(tb, j.Last(), 5)}}
	advance := crdt.Advance{Generation: id, Origin: "a", Deltas: deltas,
		Ranges: []crdt.Range{{Source: s, From: points[0].Point.Mark(), To: pointOf(s, "", 9, 50)}}}
	install := crdt.Install{Generation: id, Origin: "a", Copy: 3, To: crdt.Frontier{s: points[0].Point, t: points[1].Point}, Horizon: -7}
	entry := catalog.Entry{Epoch: 1, Position: 2, Op: catalog.JobUpdated, Generation: id, Name: "n", File: []byte("f"), Meaning: [32]byte{1}}
	taggedEntry := entry
	taggedEntry.Op, taggedEntry.Tag = catalog.JobDeleted, catalog.Tag{7: 1}
	drivers := tables.Live{ID: table.IDOf(1<<16, 3), Def: table.Def{Name: "drivers", Type: table.Owned, Durability: table.Quorum, TTL: 1000, MaxBytes: 64}}
	tableEntry := catalog.Entry{Epoch: 1, Position: 3, Op: catalog.TableAdded, Generation: id, Name: "drivers", File: []byte("f"), Table: drivers.Def}
	return append([]Command{
		&AddGeneration{id, "count", []byte("file"), [32]byte{1, 2}, []job.Pinned{{Name: "expression", Version: 2}, {Name: plan.FilePin, Version: 1}}, rowid.Secret{3}},
		&UpdateGeneration{id, []byte("file"), [32]byte{3}, false, false},
		&DropGeneration{id},
		&AddSources{id, "a", points},
		&Advance{advance},
		&Horizon{id, -5},
		&Idle{id, marks, true, 0},
		&Reach{[]crdt.RegionID{"a", "b"}, []Exclusion{{id, []crdt.RegionID{"b"}}}},
		&StagingBegin{id, "a"},
		&StagingChunk{id, "a", 3, 9, deltas},
		&StagingAbandon{id, "a", 3},
		&Install{install, 2, marks, 0},
		&outbox.Batch{Generation: id, N: 4, Partial: true, To: 70},
		&outbox.Done{Generation: id, N: 4, Index: 1234, Dirty: []outbox.DirtyRow{{End: 20, Key: keyOf("k")}, {End: crdt.MaxTime, Key: keyOf("l")}}},
		&catalog.JobApply{Epoch: 1 << 16, Name: "count", File: []byte("file"), Meaning: [32]byte{4}, Pinned: job.PinsOf(j)},
		&catalog.JobDelete{Epoch: 1 << 16, Name: "count"},
		&CatalogCopy{[]catalog.Entry{entry, taggedEntry, tableEntry}},
		&SourcesDecided{id, []catalog.Decided{{SourcePoint: points[0], TopicID: "topic"}, {SourcePoint: points[1], TopicID: ""}}},
		&SourceStopped{id, s, "gone", ""},
		&Check{77, crdt.Hash{9}},
		&Raise{1},
		&Note{"placement", 3, []byte("value")},
		&catalog.RegisterTable{Epoch: 1 << 16, File: []byte("file"), Def: drivers.Def},
		&catalog.UnregisterTable{Epoch: 1 << 16, Name: "drivers"},
		&tables.Tell{At: table.IDOf(1<<16, 9), Live: []tables.Live{drivers, {ID: table.IDOf(1<<16, 9), Def: table.Def{Name: "set", Type: table.Set, MaxBytes: 1}}}},
	}, append(append(append(exampleOwn(), tableExamples()...), &catalog.ChangeRegion{Epoch: 1 << 16, Region: "c", Stage: catalog.Leaving},
		&members.Tell{At: id, Regions: []catalog.RegionStage{{Region: "b", Stage: catalog.Removed}, {Region: "c", Stage: catalog.Member}}}), append(sealExamples(),
		&outbox.Inherit{Generation: id, Epoch: 2<<16 | 1, Step: outbox.InheritDirty, Since: 9, Full: 20, Partial: 30, Shown: 40, At: points, Dirty: []outbox.DirtyRow{{End: 20, Key: keyOf("k")}}}, &outbox.Unsent{Generation: id, N: 4}, &SourceResumed{id, s}, &tables.Sweep{Floor: 1300},
		&catalog.JobApplyTagged{JobApply: catalog.JobApply{Epoch: 1 << 16, Name: "count", File: []byte("file"), Meaning: [32]byte{4}, Pinned: job.PinsOf(j)}, Tag: catalog.Tag{7}},
		&outbox.For{Outlet: "postgres db/t", Command: &outbox.Batch{Generation: id, N: 4, To: 70}},
		verdictExamples()[0], verdictExamples()[1],
		&outbox.Repair{Generation: id, Epoch: 2<<16 | 1, Step: outbox.RepairAsk, Asked: 3, Causes: outbox.NewOwner, Count: 4, Full: 5, Partial: 6, UpTo: 7, Shown: 8, Away: true},
		&Expire{id, []crdt.Slot{{Time: -5, Key: []byte{2}}, {Time: crdt.MaxTime, Key: []byte{1}}}},
		&Recall{id, []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 3)}}, []Winner{{[]byte{1}, "b", 40_000, 5, -6, -8, nil},
			{[]byte{2}, "b", 40_000, 5, -6, -8, crdt.AppendSource(nil, s)}}},
		&Hide{id, -5},
		&Trim{id, "b", [][]byte{{1}, {2, 3}}},
		&PinEras{id, "a", "b", 300, false})...)...)
}

func TestOnlyAnUpdateWithAFixedEpochNeedsItsFormat(t *testing.T) {
	for fixed, want := range map[bool]byte{false: 1, true: 17} {
		c := &UpdateGeneration{File: []byte("file"), FixedEpoch: fixed}
		raw := Encode(c)
		if got, err := Decode(raw); err != nil || !reflect.DeepEqual(got, c) || raw[1] != want {
			t.Errorf("%+v has format %d, and came back as %+v, %v", c, raw[1], got, err)
		}
	}
}

func TestEveryEncodedCommandDecodesToItself(t *testing.T) {
	list := examples(t)
	for k := KindAddGeneration; k < kindEnd; k++ {
		if blank(k) == nil { // its number is reserved
			continue
		}
		c := list[0]
		list = list[1:]
		raw := Encode(c)
		if KindOf(raw) != k || kind(c) != k {
			t.Errorf("%T: kind %d, want %d", c, KindOf(raw), k)
		}
		got, err := Decode(raw)
		if err != nil {
			t.Errorf("%T: %v", c, err)
			continue
		}
		if !reflect.DeepEqual(got, c) {
			t.Errorf("%T came back as\n%+v, was\n%+v", c, got, c)
		}
		for i := range raw {
			if _, err := Decode(raw[:i]); err == nil && i < len(raw) {
				t.Errorf("%T: %d of its %d bytes are taken for a command", c, i, len(raw))
			}
		}
		if _, err := Decode(append(bytes.Clone(raw), 0)); !errors.Is(err, ErrCommand) {
			t.Errorf("%T with a byte behind it: %v", c, err)
		}
	}
	if blank(kindEnd+1) != nil {
		t.Error("a kind of command without an example")
	}
}

func TestAnExpiryIsNotSentToOtherRegions(t *testing.T) {
	plain := examples(t)[KindAdvance-KindAddGeneration].(*Advance)
	c := *plain
	for _, c.Expiry = range []*crdt.Expiry{{Horizon: crdt.MinTime}, {Horizon: 10, Records: []uint64{300}}} {
		raw := Encode(&c)
		if got, err := Decode(raw); err != nil || !reflect.DeepEqual(got, &c) {
			t.Errorf("%+v came back as %+v, %v", c, got, err)
		}
		if !bytes.Equal(ForPeers(raw), Encode(plain)) || !bytes.Equal(ForPeers(Encode(plain)), Encode(plain)) {
			t.Errorf("other regions get %x, want %x", ForPeers(raw), Encode(plain))
		}
		if _, err := Decode(AdvanceCommand(raw[commandHead:])); !errors.Is(err, ErrCommand) {
			t.Errorf("as a command of the first format: %v", err)
		}
	}
	c.Expiry.Records = []uint64{1, 2}
	if _, err := Decode(Encode(&c)); !errors.Is(err, ErrCommand) {
		t.Errorf("more counts than sources: %v", err)
	}
}

func TestDecodeRefusesMalformedCommands(t *testing.T) {
	id := catalog.GenerationOf(1, 1)
	s := sourceOf("a", 0)
	p := crdt.SourcePoint{Source: s, Point: crdt.FirstPoint(s, 0)}
	for name, raw := range map[string][]byte{
		"nothing":             nil,
		"a kind alone":        {byte(KindHorizon)},
		"an unknown kind":     {200, 1},
		"an unknown format":   {byte(KindHorizon), Format + 1},
		"no format":           {byte(KindHorizon), 0},
		"a source twice":      Encode(&AddSources{id, "a", []crdt.SourcePoint{p, p}}),
		"regions in disorder": Encode(&Reach{Unreachable: []crdt.RegionID{"b", "a"}}),
		"pins in disorder":    Encode(&catalog.JobApply{Pinned: []job.Pinned{{Name: "b"}, {Name: "a"}}}),
		"a file too long":     Encode(&catalog.JobApply{File: make([]byte, catalog.MaxFile+1)}),
		"a name too long":     Encode(&catalog.JobDelete{Name: strings.Repeat("x", catalog.MaxName+1)}),
		"an entry of no kind": Encode(&CatalogCopy{[]catalog.Entry{{Position: 1}}}),
		"a table of no type":  Encode(&catalog.RegisterTable{Def: table.Def{Name: "a", MaxBytes: 1}}),
		"a table twice": Encode(&tables.Tell{At: table.IDOf(1, 9), Live: []tables.Live{{ID: table.IDOf(1, 3), Def: table.Def{Name: "a", Type: table.Set, MaxBytes: 1}},
			{ID: table.IDOf(1, 3), Def: table.Def{Name: "b", Type: table.Set, MaxBytes: 1}}}}),
		"a table of later":   Encode(&tables.Tell{At: table.IDOf(1, 2), Live: []tables.Live{{ID: table.IDOf(1, 3), Def: table.Def{Name: "a", Type: table.Set, MaxBytes: 1}}}}),
		"a payload too many": Encode(&ownedlog.Change{Command: election.Command{Kind: election.Promise, Epoch: 9}, Entries: [][]byte{{1}}}),
		"a payload too large": Encode(&ownedlog.Change{Command: election.Command{Kind: election.Append, Write: election.Write{Epoch: 9, Last: 1}},
			Entries: [][]byte{make([]byte, ownedtable.MaxEntry+1)}}),
		"payloads too large": Encode(&ownedlog.Change{Command: election.Command{Kind: election.Append, Write: election.Write{Epoch: 9, Last: 9}},
			Entries: slices.Repeat([][]byte{make([]byte, ownedtable.MaxEntry)}, 9)}),
		"not a change of the owned log": append(Encode(&ownedlog.Change{})[:3], 2, 9, 9, 0),
		"member 0":                      Encode(&ownedlog.Rejoin{}),
		"a count beyond the end": append(Encode(&DropGeneration{id})[:2],
			append(append([]byte{}, id[:]...), 1, 'a', 0xff, 0xff, 3)...),
		"a chunk that moves points": append(append(Encode(&StagingChunk{})[:2], 1, 1), Encode(examples(t)[KindAdvance-1])[2:]...),
	} {
		if c, err := Decode(raw); !errors.Is(err, ErrCommand) {
			t.Errorf("%s: %+v, %v", name, c, err)
		}
	}
}

func FuzzCommand(f *testing.F) {
	for _, c := range append(append(examples(f), feedExamples(f)...), bareFeeds(), feedsWithSlots(f)) {
		f.Add(Encode(c))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		c, err := Decode(raw)
		if err != nil {
			if !errors.Is(err, ErrCommand) {
				t.Fatalf("an error of another kind: %v", err)
			}
			return
		}
		if again := Encode(c); !bytes.Equal(again, raw) {
			t.Fatalf("%T of %x is encoded as %x", c, raw, again)
		}
	})
}

func FuzzEntry(f *testing.F) {
	f.Add(catalog.Entry{Epoch: 1, Position: 1, Op: catalog.TableDropped, Name: "a", Table: table.Def{Name: "a", Type: table.Set, MaxBytes: 9}}.AppendTo(nil))
	f.Add(catalog.Entry{Epoch: 1, Position: 1, Op: catalog.JobAdded, Name: "n", File: []byte("f")}.AppendTo(nil))
	f.Fuzz(func(t *testing.T, raw []byte) {
		e, err := catalog.DecodeEntry(raw)
		if err == nil && !bytes.Equal(e.AppendTo(nil), raw) {
			t.Fatalf("%+v of %x is encoded as %x", e, raw, e.AppendTo(nil))
		}
	})
}
