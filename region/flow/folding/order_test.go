package folding

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/rows"
)

var fileByShard = strings.Replace(file, "topic: out", "topic: out, partition_by: shard", 1)

// Steps have several chunks and are larger than a usual transaction. Entries and commits fail, so the sender sees unfinished steps, and
// several finished ones at once.
func TestRowsByShardAreSentInTimeOrder(t *testing.T) {
	long.Test(t, "each row is a commit of its own, and many fail")
	t.Parallel()
	r, s, rng := newRigOf(t, fileByShard), &sink{}, rand.New(rand.NewPCG(5, 6))
	r.fails = func() bool { return rng.IntN(12) == 0 }
	r.lead(s, func(f *Folding) { f.commitBytes = 1 })
	for i := range 6 {
		r.bring("a", some(1000*i, 40, 11, 30_000)...)
		r.pass(1000*i + 999)
		r.folded(1000*i + 999)
	}
	r.pass(100_000)
	r.expect(100_000, s)
	if !slices.IsSortedFunc(s.taken(), func(a, b rows.Row) int { return cmp.Compare(a.End, b.End) }) {
		t.Error("a row follows a later one")
	}
}

func TestAStepTooLargeToSortIsSentInParts(t *testing.T) {
	t.Parallel()
	r, s := newRigOf(t, fileByShard), &sink{}
	r.lead(s, func(f *Folding) { f.commitBytes, f.orderedBytes = 1, 400_000 })
	r.bring("a", some(0, 60, 12, 40_000)...)
	r.pass(5000)
	r.expect(5000, s)
}
