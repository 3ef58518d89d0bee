package shard

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

func TestTablesHaveABound(t *testing.T) {
	cfg := &Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1, Owner: true}
	st := newState()
	st.own = cfg.founding()
	do := func(c Command) Result {
		next, _, res, _ := apply(cfg, st, nil, st.Index+1, Encode(c), c)
		st = next
		return res
	}
	add := func(i int) Result {
		return do(&catalog.RegisterTable{Epoch: 1, Def: table.Def{Name: fmt.Sprint("t", i), Type: table.Set, MaxBytes: 1}})
	}
	for i := range catalog.MaxTables {
		if res := add(i); res.Code != Applied {
			t.Fatalf("table %d: %+v", i, res)
		}
	}
	if res := add(catalog.MaxTables); res.Code != Refused || !strings.Contains(res.Reason, "1024") {
		t.Errorf("one more: %+v", res)
	}
	if res := add(0); res.Code != Duplicate {
		t.Errorf("the same again: %+v", res)
	}
	tell := tables.NewTell(st.Catalog())
	if c, err := Decode(Encode(tell)); err != nil || len(c.(*tables.Tell).Live) != catalog.MaxTables {
		t.Fatal(err)
	}
	do(&catalog.UnregisterTable{Epoch: 1, Name: "t0"})
	if res := add(catalog.MaxTables); res.Code != Applied {
		t.Errorf("where one went: %+v", res)
	}
}
