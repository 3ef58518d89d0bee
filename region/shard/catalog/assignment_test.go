package catalog

import (
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

var eventsLog = crdt.Source{Region: "us-east", Topic: "events", Partition: 70}

// rowOf returns the key of the second row of a record, as input 2 of a union names it.
func rowOf(offset int64) []byte {
	name := record.AppendRank(record.AppendPlace(record.AppendHead(nil, 1, 5), &eventsLog, offset), 1)
	return record.AppendName(nil, record.AppendUnited(nil, 2, name))
}

func TestAnAssignmentEqualsATableOfAllRowsThroughRandomEdits(t *testing.T) {
	const offsets, ends = 30, 5
	names := plan.Provenance{"12": eventsLog.Topic}
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 1))
		a := AllTo(crdt.GenerationID{})
		var table [offsets][ends]crdt.GenerationID
		var read int64
		for range 8 {
			before, to := a, GenerationOf(1, rng.Uint64N(3))
			from, after := int64(0), int64(-1)
			if rng.IntN(3) > 0 {
				read += rng.Int64N(4)
				from = read
				a = a.CutOver(Cutover{Generation: to, Offsets: Offsets{{eventsLog, read}}})
			} else {
				after = rng.Int64N(ends)
				a = a.Switched(after, to)
			}
			gain := before.FirstGain(a, to)
			for i := range int64(offsets * ends) {
				offset, end := i/ends, i%ends
				owner := &table[offset][end]
				moves := offset >= from && end > after && *owner != to
				if moves {
					*owner = to
				}
				if a.OfRow(names, end, rowOf(offset)) != *owner || a.WindowsOf(*owner).At(end) != *owner || (moves && end <= gain) {
					t.Fatalf("seed %d: offset %d in window %d belongs to %x; the first gain is after %d in %+v", seed, offset, end, *owner, gain, a)
				}
			}
		}
	}
}

func TestARowOfAnotherGenerationIsNotTakenForThatOfAnotherTopic(t *testing.T) {
	old, next := GenerationOf(1, 1), GenerationOf(1, 2)
	a := AllTo(old).CutOver(Cutover{Generation: next, Offsets: Offsets{{eventsLog, 10}}})
	names := plan.Provenance{"12": "added"}
	if a.OfRow(names, 1, rowOf(9)) != next || a.OfForeignRow(names, 1, rowOf(9)) == next || a.OfForeignRow(names, 1, rowOf(10)) != next {
		t.Error("a repair would retract the old generation's row, or leave one of its own")
	}
}

func TestTheCutoversOfDeletedGenerationsBecomeOne(t *testing.T) {
	a := AllTo(GenerationOf(1, 0))
	for n := range uint64(5) {
		a = a.CutOver(Cutover{Generation: GenerationOf(1, n+1), Offsets: Offsets{{eventsLog, int64(n)}}}).without(GenerationOf(1, n))
	}
	if len(a.Cutovers) != 1 || a.Cutovers[0].Offsets[0].Offset != 4 {
		t.Errorf("%+v", a)
	}
}
