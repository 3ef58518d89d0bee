package crdt

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestSetsCountAsACellDoesAndNeverChange(t *testing.T) {
	schema := &Schema{Ops: []Op{OpDistinct, OpCount, OpDistinct}, Spans: true}
	random := rand.New(rand.NewPCG(1, 2))
	sets, whole := Sets{}, NewCell(schema)
	for time := range int64(100) {
		more, others := NewCell(schema), NewCell(schema)
		for range random.IntN(1 << random.IntN(9)) {
			v := Int(random.Int64N(3000))
			for _, c := range []*Cell{more, others} {
				c.Touch(time)
				c.Add(1, v, Order{})
			}
			more.Add(2*random.IntN(2), v, Order{})
		}
		whole.Merge(more)
		union, rest, err := sets.With(more.AppendTo(nil))
		if err != nil || !bytes.Equal(rest, others.AppendTo(nil)) {
			t.Fatalf("the rest is %x, %v", rest, err)
		}
		for _, s := range []Sets{sets, union} {
			total, err := s.TotalWith(more.AppendTo(nil))
			if err != nil || Int(total.Counts[0]) != whole.Result(0) || Int(total.Counts[2]) != whole.Result(2) || !bytes.Equal(total.Cell, rest) {
				t.Fatalf("%+v, %v; want %v and %v", total, err, whole.Result(0), whole.Result(2))
			}
		}
		sets = union
	}
}
