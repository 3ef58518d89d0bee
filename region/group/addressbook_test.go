package group

import (
	"slices"
	"testing"
)

// The other nodes are those that are in the region now, not those that founded it.
func TestWhetherThereIsAnotherNode(t *testing.T) {
	b := newAddressBook()
	b.learn(map[string]string{"a": "a:1"}, nil)
	if others := b.others("a"); len(others) != 0 {
		t.Errorf("a founded the region alone: %q", others)
	}
	b.learn(map[string]string{"b": "b:1"}, nil)
	if others := b.others("a"); !slices.Equal(others, []string{"b"}) {
		t.Errorf("b has come: %q", others)
	}
	b.learn(nil, []string{"b"})
	if others := b.others("a"); len(others) != 0 {
		t.Errorf("b was removed: %q", others)
	}
}
