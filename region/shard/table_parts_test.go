package shard

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

func partedSet(parts int) tables.Live {
	return tables.Live{ID: simTable(0), Def: tabledef.Def{Name: "large", Type: tabledef.Set, MaxBytes: 1 << 16, Parts: parts}}
}

// addition adds the element number n, from 0, to the set of key k.
func addition(to tables.Live, n int) *tables.Write {
	o := increment(uint64(n + 1))
	o.Kind, o.Amount, o.Data = table.Insert, 0, fmt.Appendf(nil, "user-%07d", n)
	return &tables.Write{Actor: 1, Table: to.ID, Type: table.TypeSet, Key: to.Def.RowKey(keyOf("k"), o.Data), Op: o, Now: 1000,
		Limits: table.Limits{Open: 1, Gaps: 1}}
}

func TestCommandsWithPartsDecode(t *testing.T) {
	large := partedSet(tabledef.MaxParts)
	w := addition(large, 0)
	row := tables.RowName(w.Table, w.Key)
	entry := catalog.Entry{Epoch: 1, Position: 1, Op: catalog.TableAdded, Name: large.Def.Name, File: []byte("file"), Table: large.Def}
	for _, c := range []Command{
		w, tables.Forwarded(w, 1, table.Tip{Position: 2}),
		&tables.Chunk{Rows: []tables.Row{{Row: row, Value: table.New(table.TypeSet, 5).Append(nil)}}},
		&tables.Merge{From: []byte{0}, To: row, Keys: [][]byte{row}},
		&tables.Tell{At: large.ID, Live: []tables.Live{large}},
		&catalog.RegisterTable{File: entry.File, Def: large.Def},
		&CatalogCopy{Entries: []catalog.Entry{entry}},
	} {
		if got, err := Decode(Encode(c)); err != nil || !reflect.DeepEqual(got, c) {
			t.Errorf("%T came back as %+v, %v", c, got, err)
		}
	}
}

// A copy may have only so many chunks, so small rows must fill them.
func TestTheChunksOfACopyOfTablesAreCutBySize(t *testing.T) {
	const keys = 200
	fatal := func(err error) { t.Error(err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m, err := Open(Options{Config: twoRegions(), Store: store, Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	defer closeMachine(t, m)
	set := partedSet(0)
	m.Apply(1, Encode(&tables.Tell{At: set.ID, Live: []tables.Live{set}}))
	m.Apply(2, Encode(&tables.Begin{Actor: 1}))
	for n := range keys {
		w := addition(set, n)
		w.Key = keyOf(fmt.Sprint(n))
		m.Apply(m.AppliedIndex()+1, Encode(w))
	}
	snap, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()
	var sizes []int
	err = snap.Tables().Rows(1<<20, func(part []tables.Row) error {
		sizes = append(sizes, len(part))
		return nil
	})
	if err != nil || !reflect.DeepEqual(sizes, []int{keys}) {
		t.Errorf("%d small rows come in chunks of %v: %v", keys, sizes, err)
	}
}

// BenchmarkSetAddition adds elements of 12 bytes to a set that has some already.
func BenchmarkSetAddition(b *testing.B) {
	for _, x := range []struct{ parts, members int }{{4096, 1000}, {4096, 100_000}, {4096, 1_000_000}, {tabledef.MaxParts, 1_000_000}} {
		b.Run(fmt.Sprint(x.members, "-members-in-", x.parts, "-parts"), func(b *testing.B) {
			fatal := func(err error) { b.Error(err) }
			store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
			if err != nil {
				b.Fatal(err)
			}
			m, err := Open(Options{Config: twoRegions(), Store: store, Fatal: fatal})
			if err != nil {
				b.Fatal(err)
			}
			defer closeMachine(b, m)
			large, index := partedSet(x.parts), uint64(0)
			must := func(c Command) {
				index++
				if res := m.Apply(index, Encode(c)).(Result); res.Code != Applied {
					b.Fatalf("%T: %+v", c, res)
				}
			}
			must(&tables.Tell{At: large.ID, Live: []tables.Live{large}})
			must(&tables.Begin{Actor: 1})
			n := 0
			for ; n < x.members; n++ {
				must(addition(large, n))
			}
			b.ReportAllocs()
			for b.Loop() {
				must(addition(large, n))
				n++
			}
		})
	}
}
