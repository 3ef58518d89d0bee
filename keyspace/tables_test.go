package keyspace

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestTheStoresThatAreOpenDivideTheMemoryForMemtables(t *testing.T) {
	const total, most, stores = 256 << 10, 128 << 10, 16
	budget := NewTableBudget(total, most)
	open := func() *Store {
		o := testOptions(t, vfs.NewMem())
		o.TableBytes, o.Tables = total/stores, budget
		return must[*Store](t)(Open(o))
	}
	s, index := open(), uint64(0)
	defer func() { check(t, s.Close()) }()
	write := func() int64 {
		index++
		check(t, s.Apply(window(index, 0)))
		check(t, must[*View](t)(s.View()).Close()) // which freezes the memtable
		held, _ := s.Held()
		return held
	}
	for write() < most/2 {
		if s.Written() > 0 {
			t.Fatal("a store that is alone writes small memtables")
		}
	}
	var others []*Store
	for range stores - 1 {
		others = append(others, open())
	}
	if held := write(); held > Tables*total/stores {
		t.Errorf("it holds %d bytes beside the others", held)
	}
	for _, other := range others {
		check(t, other.Close())
	}
	if got := s.tableBytes(); got != most {
		t.Errorf("its memtables have %d bytes once it is alone again", got)
	}
}
