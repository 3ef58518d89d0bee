package shard

import (
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

func sealExamples() []Command {
	s := sourceOf("a", 0)
	seal := catalog.Seal{Log: s, First: 7, TopicID: "topic", Whole: 2, Silent: []crdt.RegionID{"b", "c"}, Ends: []catalog.SealedAt{{Generation: catalog.GenerationOf(1, 1), SourcePoint: crdt.SourcePoint{Source: s, Point: pointOf(s, "", 3, 99)}}}}
	other := seal
	other.Log.Partition, other.Ends, other.Silent, other.First = 1, nil, nil, catalog.Undecided
	return []Command{&catalog.SealLog{Epoch: 1 << 16, Seal: seal}, &seals.Freeze{Log: s}, &seals.Tell{At: catalog.GenerationOf(1, 9), Seals: []catalog.Seal{seal, other}}}
}

// sealCommand reads the line of a command on seals; nil for another one:
//
//	hold origin partition
//	seal origin partition first G=point...
//	tell-seals at origin partition first G=point... [; ...]
func sealCommand(verb string, a *args) Command {
	switch verb {
	case "hold":
		return &seals.Freeze{Log: a.source(a.next(), a.next())}
	case "seal":
		return &catalog.SealLog{Epoch: 1, Seal: a.seal()}
	case "tell-seals":
		return &seals.Tell{At: catalog.GenerationOf(1, uint64(a.int(a.next()))), Seals: []catalog.Seal{a.seal()}}
	}
	return nil
}

func (a *args) seal() catalog.Seal {
	s := catalog.Seal{Log: a.source(a.next(), a.next()), First: a.int(a.next()), TopicID: "another"}
	for n := 1; n < 9; n++ {
		if at, ok := a.named["g"+strconv.Itoa(n)]; ok {
			s.Ends = append(s.Ends, catalog.SealedAt{Generation: catalog.GenerationOf(1, uint64(n)), SourcePoint: crdt.SourcePoint{Source: s.Log, Point: a.position(s.Log, at)}})
		}
	}
	return s
}

// sourceIn reads "partition[.incarnation]".
func sourceIn(a *args, origin, text string) crdt.Source {
	partition, incarnation, later := strings.Cut(text, ".")
	s := sourceOf(origin, int32(a.int(partition)))
	if later {
		s.Incarnation = uint32(a.int(incarnation))
	}
	return s
}

// A log that goes on as another incarnation holds back what is settled only while something of it is to come.
func TestASealedLogHoldsBackSettlingOnlyWhileRecordsAreToCome(t *testing.T) {
	old := sourceOf("a", 0)
	next := old
	next.Incarnation = 1
	g := &Generation{Plan: mustJob(t, jobFile("{tumbling: 10ms}")), origins: map[crdt.RegionID]*originState{"a": {}}}
	g.sourcesOf("a").put(SourceState{Source: old, Point: pointOf(old, "", 3, 30)}, place{})
	g.sourcesOf("a").put(SourceState{Source: next, Point: pointOf(next, "", 2, 90)}, place{})
	at := g.Points()
	if got := g.First().Settled(80, at); got != 80 {
		t.Errorf("with all of the old log it is %d", got)
	}
	for _, offset := range []int64{2, 4} { // some has come since, or was thrown away
		at[old] = pointOf(old, "", offset, 30)
		if got := g.First().Settled(80, at); got != crdt.MinTime {
			t.Errorf("with %d records of the old log, of which 3 are here, it is %d", offset, got)
		}
	}
}

// Replicas that are told of many seals at once write the same in the same order: their chains are compared.
func TestSealsAreTakenInOrder(t *testing.T) {
	told := &seals.Tell{At: catalog.GenerationOf(1, 9)}
	play := func() string {
		m := openMachine(t, twoRegions(), vfs.NewMem())
		defer closeMachine(t, m)
		for i := range told.Seals {
			m.Apply(uint64(i)+1, Encode(&seals.Freeze{Log: told.Seals[i].Log}))
		}
		m.Apply(m.AppliedIndex()+1, Encode(told))
		return image(t, m)
	}
	for p := range int32(20) {
		told.Seals = append(told.Seals, catalog.Seal{Log: sourceOf("a", p)})
	}
	if one, other := play(), play(); one != other {
		t.Errorf("two replicas differ:\n%s\n%s", one, other)
	}
}
