package crdt

import (
	"bytes"
	"testing"
)

func TestASetIsTheSameWhereverItsKeysStopAscending(t *testing.T) {
	const keys = 70
	fill := func(s *set, n int64) *set {
		for i := range n {
			s.add(ListOf(Int(i)), Order{})
		}
		return s
	}
	want := fill(new(set), keys).appendTo(nil)
	for ascending := range int64(keys) {
		s := fill(new(set), ascending)
		s.add(ListOf(Int(keys-1)), Order{})
		if got := fill(s, keys).clone().(*set).appendTo(nil); !bytes.Equal(got, want) {
			t.Errorf("after %d ascending keys: %x, want %x", ascending, got, want)
		}
	}
}
