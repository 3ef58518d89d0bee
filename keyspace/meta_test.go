package keyspace

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// moveCounter counts the steps and seeks of an iterator.
type moveCounter struct {
	iterator
	moves int
}

func (c *moveCounter) Next() bool {
	c.moves++
	return c.iterator.Next()
}

func (c *moveCounter) SeekGE(key []byte) bool {
	c.moves++
	return c.iterator.SeekGE(key)
}

func TestAScanSeeksPastARangeThatAMemtableHasDeleted(t *testing.T) {
	const last = 999
	key := func(n int) []byte { return MetaKey(fmt.Appendf(nil, "%04d", n)) }
	s := must[*Store](t)(Open(testOptions(t, vfs.NewMem())))
	defer func() { check(t, s.Close()) }()
	w := &Writes{Index: 1}
	for n := range last + 1 {
		w.Put(key(n), fmt.Append(nil, n))
	}
	check(t, s.Apply(w))
	must[uint64](t)(s.awaitWritten())
	v := must[*View](t)(s.View())
	defer func() { check(t, v.Close()) }()
	it := &moveCounter{iterator: must[iterator](t)(newIterator(v.snap, key(0), key(last+1)))}
	defer func() { check(t, it.Close()) }()

	var over metaTable
	over.deleteRange(key(1), key(last))
	over.set(key(last/2), []byte("new"), false)
	var got []string
	check(t, over.scanOver(it, func(_, value []byte) bool {
		got = append(got, string(value))
		return true
	}))
	if want := []string{"0", "new", "999"}; !slices.Equal(got, want) || it.moves > len(want) {
		t.Errorf("the scan gives %q in %d moves, want %q in at most one each", got, it.moves, want)
	}
}
