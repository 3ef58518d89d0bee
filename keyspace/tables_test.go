package keyspace

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestTheBusyStoresDivideTheMemoryForMemtables(t *testing.T) {
	const total, most, stores = 256 << 10, 128 << 10, 16
	budget := NewTableBudget(total, most)
	budget.quiet = 4 << 10
	all := make([]*Store, stores)
	for i := range all {
		o := testOptions(t, vfs.NewMem())
		o.TableBytes, o.Tables, o.ingestBytes = total/stores, budget, budget.quiet
		all[i] = must[*Store](t)(Open(o))
		defer func() { check(t, all[i].Close()) }()
	}
	write := func(s *Store) int64 {
		index, _ := s.AppliedIndex()
		check(t, s.Apply(window(index+1, 0)))
		check(t, must[*View](t)(s.View()).Close()) // which freezes the memtable
		held, _ := s.Held()
		return held
	}
	s, others := all[0], all[1:]
	for write(s) < most/2 {
		if s.Written() > 0 {
			t.Fatal("a store beside quiet ones writes small memtables")
		}
	}
	for _, other := range others {
		for !other.busy.Load() {
			write(other)
		}
	}
	if held := write(s); held > Tables*total/stores {
		t.Errorf("it holds %d bytes beside busy ones", held)
	}
	for _, other := range others {
		other.takeTurn()
		other.takeTurn()
	}
	if got := s.tableBytes(); got < most*3/4 || got > most {
		t.Errorf("its memtables have %d bytes once the others are quiet again", got)
	}
}

func TestDeletedNamesDoNotFillAMemtable(t *testing.T) {
	prefix := MetaKey([]byte("marks"))
	put := func(index uint64) *Writes {
		w, names := &Writes{Index: index}, new(Names)
		for i := range 200 {
			names.Add(nil, []byte{byte(i)})
		}
		w.PutAll(prefix, names, []byte{1})
		return w
	}
	wipe := func(index uint64) *Writes {
		w := &Writes{Index: index}
		w.DeleteRange(PrefixRange(prefix))
		return w
	}
	one, older, newer := newMemtable(), newMemtable(), newMemtable()
	one.apply(put(1))
	one.apply(wipe(2))
	older.apply(put(1))
	newer.apply(wipe(2))
	merged := must[*memtable](t)(mergeMemtables([]*memtable{older, newer}, false))
	if one.bytes != newer.bytes || merged.bytes != newer.bytes || older.bytes < 200*8 {
		t.Errorf("the names take %d bytes and their deletion %d, but both together %d, or %d after a merge", older.bytes, newer.bytes, one.bytes, merged.bytes)
	}
}
