package emission

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

// keyedLookup has two tables of one topic. A row of the first refers to the second by v, and a record of another side deletes it.
const keyedLookup = `stages: {
	x: {sources: [{` + sided + `, table: true, envelope: upsert, where: "side != 2"}], select: {v: v}},
	y: {sources: [{as: a, stage: x, where: "k < 100", key: {k: v}}, {as: b, ` + sided + `, table: true, envelope: upsert, where: "side == 1"}],
		join: {type: inner}, window: {global: true}, select: {id: a.k, n: b.v}}},
	sources: [{stage: y, key: {k: id}, aggregates: {n: last(n)}}], window: {global: true}`

// lookupBench returns a sink of keyedLookup with an expression for n, and what writes a record to its topic.
func lookupBench(t *testing.T, n string) (*stagedBench, func(time int64, side, k, v int) *shard.Advance) {
	file := computedFile("consistent: false, " + strings.Replace(keyedLookup, "n: b.v", "n: "+n, 1))
	begun, err := job.Begin("counts", []byte(file), plan.Stored{})
	if err != nil || begun.Last().Virtual == nil {
		t.Fatalf("the result is stored, or: %v", err)
	}
	b := stagedBenchOf(newMachinePinned(t, file, job.PinsOf(begun)))
	next := newWorker(t, b.id, b.j, "a")
	b.feed(b.id)
	return b, next
}

func TestASinkOfALookupGetsEachChangeOnce(t *testing.T) {
	b, next := lookupBench(t, "b.v")
	var got []string
	put := func(side, k, v int) {
		b.must(next(int64(len(got)), side, k, v))
		got = append(got, b.values())
	}
	put(1, 100, 5) // a partner
	put(0, 1, 100) // and its rows
	put(0, 2, 100)
	put(0, 3, 101) // one that has none
	put(0, 2, 100) // the same again
	put(1, 100, 6)
	put(0, 2, 101)
	b.fail = errors.New("the sink is down")
	put(1, 101, 7)
	b.fail = nil
	b.forget()
	put(2, 1, 0)
	want := []string{"", "5", "5", "", "", "6 6", "gone", "7 7", "gone 7 7 gone"}
	if !slices.Equal(got, want) {
		t.Errorf("the sink gets %q, want %q", got, want)
	}
}

func TestAChangedValueOfADrivingRowIsSentOnlyIfTheResultShowsIt(t *testing.T) {
	for n, want := range map[string][]string{
		"a.v":            {"100", "101", "", "102", "gone", "100"},
		"int(a.v / 102)": {"0", "", "", "1", "gone", "0"},
	} {
		b, next := lookupBench(t, n)
		for partner := range 3 {
			b.must(next(0, 1, 100+partner, 5))
		}
		var got []string
		for i, foreignKey := range []int{100, 101, 101, 102, 103, 100} {
			b.must(next(int64(1+i), 0, 1, foreignKey))
			got = append(got, b.values())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: the sink gets %q, want %q", n, got, want)
		}
	}
}

func TestASinkOfALookupGetsTheSameRowsFromMemoryAsFromTheStore(t *testing.T) {
	carried, nextOfCarried := lookupBench(t, "b.v")
	stored, nextOfStored := lookupBench(t, "b.v")
	random, sent := rand.New(rand.NewPCG(1, 2)), 0
	for batch := range int64(150) {
		for range 1 + random.IntN(4) {
			side, k, v := 2*(random.IntN(8)/7), random.IntN(12), 100+random.IntN(5)
			if random.IntN(4) == 0 {
				side, k = 1+random.IntN(6)/5, 100+random.IntN(5)
			}
			carried.must(nextOfCarried(batch, side, k, v))
			stored.must(nextOfStored(batch, side, k, v))
		}
		stored.dropChangeCache()
		got, want := carried.send(), stored.send()
		if sent += len(got); !slices.Equal(got, want) {
			t.Fatalf("batch %d has %q from memory, and %q from the store", batch, got, want)
		}
	}
	if sent < 100 {
		t.Errorf("the sink has got only %d rows", sent)
	}
}
