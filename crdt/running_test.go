package crdt

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestARunningCellCountsAsACellDoes(t *testing.T) {
	schema := &Schema{Ops: []Op{OpDistinct, OpCount}}
	random := rand.New(rand.NewPCG(1, 2))
	running, whole := NewRunning(schema), NewCell(schema)
	for range 200 {
		more := NewCell(schema)
		for range random.IntN(1 << random.IntN(10)) {
			v := Int(random.Int64N(20_000) - 100)
			if random.IntN(20) == 0 {
				v = Text(strings.Repeat("a", random.IntN(3*blockBytes)))
			}
			more.Add(0, v, Order{})
			more.Add(1, v, Order{})
		}
		whole.Merge(more)
		if err := running.MergeEncoded(more.AppendTo(nil)); err != nil {
			t.Fatal(err)
		}
		total := running.Total()
		rest, err := DecodeCell(total.Cell)
		if err != nil || Int(total.Counts[0]) != whole.Result(0) || rest.Result(1) != whole.Result(1) {
			t.Fatalf("%+v, %v; want %v of %v", total, err, whole.Result(0), whole.Result(1))
		}
	}
}
