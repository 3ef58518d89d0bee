package tables

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
)

// Of each id a shard knows whether the table is live, was dropped, or is one that it has yet to be told of.
func TestAShardTellsLiveDroppedAndUnknownTablesApart(t *testing.T) {
	told := newShard(t, clicks, tags).state.Told
	for position, want := range map[uint64]string{1: "true false", 2: "true false", 3: "false true", 9: "false true", 10: "false false"} {
		id := tabledef.IDOf(1, position)
		_, live := told.Get(id)
		if got := fmt.Sprint(live, told.Dropped(id)); got != want {
			t.Errorf("%s: %s, want %s", id, got, want)
		}
	}
	if !told.Dropped(tabledef.ID{}) || New().Told.Dropped(tabledef.IDOf(1, 1)) {
		t.Error("no table has no id")
	}
}

func TestAnUpdateDropsOnlyTheTablesThatItNames(t *testing.T) {
	m := newShard(t, clicks, tags)
	apply(m, "", (*Step).Begin, &Begin{Actor: 1})
	apply(m, "", (*Step).Write, add(1, "x"))
	forked := Live{tabledef.IDOf(2, 1), tabledef.Def{Name: "forked", Type: tabledef.Counter, MaxBytes: 1}}

	apply(m, "", (*Step).Update, &Update{At: tabledef.IDOf(3, 1)})
	if _, live := m.state.Told.Get(tags.ID); !live || m.rows() != 1 || m.state.Told.Dropped(forked.ID) {
		t.Fatalf("an empty list has dropped something: %v, with %d rows", m.state.Told.Live(), m.rows())
	}

	apply(m, "", (*Step).Update, &Update{At: tabledef.IDOf(3, 2), Live: []Live{forked}, Dropped: []crdt.GenerationID{crdt.GenerationID(tags.ID)}})
	apply(m, "duplicate", (*Step).Update, &Update{At: tabledef.IDOf(3, 1), Live: []Live{tags}})
	apply(m, "duplicate", (*Step).Tell, &Tell{At: tabledef.IDOf(4, 1)})
	if told := Load(m.scan).Told; !told.Dropped(tags.ID) || m.rows() > 0 || len(told.Live()) != 2 {
		t.Errorf("the tables are %v, with %d rows", told.Live(), m.rows())
	}
}
