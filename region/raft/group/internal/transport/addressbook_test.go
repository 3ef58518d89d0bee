package transport

import (
	"slices"
	"testing"
)

// The other nodes are those that are in the region now, not those that founded it.
func TestOthersAreTheNodesThatAreInTheRegionNow(t *testing.T) {
	b := NewAddressBook()
	b.Learn(map[string]string{"a": "a:1"}, nil)
	if others := b.Others("a"); len(others) != 0 {
		t.Errorf("a founded the region alone: %q", others)
	}
	b.Learn(map[string]string{"b": "b:1"}, nil)
	if others := b.Others("a"); !slices.Equal(others, []string{"b"}) {
		t.Errorf("b has come: %q", others)
	}
	b.Learn(nil, []string{"b"})
	if others := b.Others("a"); len(others) != 0 {
		t.Errorf("b was removed: %q", others)
	}
}
