package tables

import (
	"fmt"
	"testing"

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
