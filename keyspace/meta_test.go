package keyspace

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"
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

// compareGet compares what a command that is applied next would read.
func (w *twin) compareGet(t *rapid.T, s *Store) {
	for _, key := range slices.Concat(metaKeys, namedKeys) {
		value, ok, err := s.Get(key)
		if want, held := w.meta[string(key)]; err != nil || ok != held || string(value) != want {
			t.Fatalf("key %x is %q %v %v, want %q %v", key, value, ok, err, want, held)
		}
	}
}

func (w *twin) compareMeta(t *rapid.T, v *View) {
	got := map[string]string{}
	for _, kind := range []byte{rowMeta, rowOut} {
		var last []byte
		check(t, v.Scan([]byte{kind}, []byte{kind + 1}, func(key, value []byte) bool {
			if last != nil && bytes.Compare(key, last) <= 0 {
				t.Fatalf("key %x after %x", key, last)
			}
			last = bytes.Clone(key)
			got[string(key)] = string(value)
			return true
		}))
	}
	if !maps.Equal(got, w.meta) {
		t.Fatalf("small values %q, want %q", got, w.meta)
	}
	from, to := namedKeys[1], namedKeys[len(namedKeys)-1]
	check(t, v.Scan(from, to, func(key, _ []byte) bool {
		got[string(key)] += " in the range"
		return true
	}))
	for key, value := range got {
		if within := string(from) <= key && key < string(to); within != (value != w.meta[key]) {
			t.Fatalf("after a scan of %q to %q, key %q has %q", from, to, key, value)
		}
	}
	for _, key := range slices.Concat(metaKeys, namedKeys) {
		value, ok, err := v.Get(key)
		if want, held := w.meta[string(key)]; err != nil || ok != held || string(value) != want {
			t.Fatalf("key %x is %q %v %v, want %q %v", key, value, ok, err, want, held)
		}
	}
}
