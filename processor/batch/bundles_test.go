package batch

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
)

func TestABundleEncodesAsTheCellOfItsMembers(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, spans := range []bool{false, true} {
		schema := record.JoinSchema()
		schema.Spans = spans
		bundled, plain := New(schema), New(schema)
		var got, want [][]crdt.Delta
		for _, records := range []int{1, 3000, 10, 500} {
			for range records {
				c := Contribution{Column: record.BundleColumn, At: crdt.Order{Time: random.Int64N(5), Offset: random.Int64N(3)}}
				c.Slot.Key = []byte{byte(random.IntN(40))}
				c.hash = hashOf(uint64(c.Slot.Key[0]), 0, 0)
				member, _ := record.AppendMember(nil, c.At, make([]byte, record.MaxBundled>>random.IntN(10))) // zeros take the most room
				c.Values = []crdt.Value{member}
				plain.Add(&c)
				bundled.bundle(&c.Slot, c.At.Time, member)
			}
			got = append(got, bundled.Drain())
			want = append(want, plain.Drain())
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("with spans %t, the deltas differ", spans)
		}
	}
}
