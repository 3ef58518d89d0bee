package keyspace

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
)

func TestACopyHasASizeWhereverItsSlotsAre(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	o.TableBytes = 16 << 20
	s := must[*Store](t)(Open(o))
	defer func() { check(t, s.Close()) }()
	large, small := Copy{Generation: crdt.GenerationID{1}, Origin: "a"}, Copy{Generation: crdt.GenerationID{1}, Origin: "a", Number: 1}
	var deltas []crdt.Delta
	for i := range 5000 {
		deltas = append(deltas, crdt.Delta{Slot: crdt.Slot{Time: 1, Key: crdt.Text(fmt.Sprintf("key %05d", i)).AppendKey(nil)}, Cell: cellOf(int64(i))})
	}
	w := &Writes{Index: 1}
	w.Add(large, deltas)
	w.Add(small, deltas[:1])
	check(t, s.Apply(w))
	expect := func(where string) {
		if l, m := must[uint64](t)(s.BytesOf(large)), must[uint64](t)(s.BytesOf(small)); l < 50_000 || l > 2_000_000 || m > l/3 {
			t.Errorf("%s: %d and %d bytes", where, l, m)
		}
	}
	expect("in the store's table")
	must[uint64](t)(s.awaitWritten())
	expect("in the database's table")
	_, _, err := s.Checkpoint("copy")
	check(t, err)
	expect("in files")
}

func TestSmallValuesHaveASizeByTheirPrefix(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	o.TableBytes = 16 << 20
	s := must[*Store](t)(Open(o))
	defer func() { check(t, s.Close()) }()
	w := &Writes{Index: 1}
	for prefix, n := range map[string]int{"large": 5000, "small": 1} {
		for i := range n {
			w.Put(MetaKey(fmt.Appendf(nil, "%s %05d", prefix, i)), make([]byte, 100))
		}
	}
	check(t, s.Apply(w))
	expect := func(where string) {
		large, small := must[uint64](t)(s.BytesUnder(MetaKey([]byte("large")))), must[uint64](t)(s.BytesUnder(MetaKey([]byte("small"))))
		if large < 400_000 || large > 800_000 || small > large/5 {
			t.Errorf("%s: %d and %d bytes", where, large, small)
		}
	}
	must[uint64](t)(s.awaitWritten())
	expect("in the database's table")
	_, _, err := s.Checkpoint("copy")
	check(t, err)
	expect("in files")
}
