package crdt

import "testing"

func TestTheFirstSortedValueOfEachRegisterGivesTheEstimate(t *testing.T) {
	schema := &Schema{Ops: []Op{OpApproxDistinct}}
	whole, one := NewCell(schema), NewCell(schema)
	first := map[string]string{}
	for i := range int64(50_000) {
		whole.Add(0, Int(i), Order{})
		one.Reset()
		one.Add(0, Int(i), Order{})
		rank := one.AppendRank(nil, 0)
		prefix, _ := SortedRegister(rank)
		if least, ok := first[string(prefix)]; !ok || string(rank) < least {
			first[string(prefix)] = string(rank)
		}
	}
	var h RegisterHistogram
	for _, rank := range first {
		_, height := SortedRegister([]byte(rank))
		h.Add(height, 1)
	}
	if h.Add(0, 1) || h.Add(maxRank+1, 1) || h.Add(1, registerCount) {
		t.Error("it takes registers that no sketch has")
	}
	if Int(h.Estimate()) != whole.Result(0) {
		t.Errorf("the estimate is %d, want %v", h.Estimate(), whole.Result(0))
	}
}
