package shard

import (
	"errors"
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt/table"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// tableExamples holds a command of every kind on tables.
func tableExamples() []Command {
	session := table.SessionID{Born: 1000, Nonce: 7}
	o := table.Op{ID: table.ID{Session: session, Sequence: 3}, Kind: table.Insert, Data: []byte("e"),
		Observed: []table.ID{{Session: session, Sequence: 1}}}
	op := tables.Op{Table: tabledef.ID(catalog.GenerationOf(1, 2)), Type: table.TypeSet, Key: keyOf("k"), Op: o}
	sessions := new(table.Sessions)
	sessions.Add(o.ID)
	set := table.New(table.TypeSet, 5)
	set.Apply(&o)
	tips := table.Tips{1: {Position: 4, Closed: 5}, 300: {Position: 1}}
	row := tables.RowName(op.Table, op.Key)
	return []Command{
		&tables.Write{Actor: 1, Table: op.Table, Type: op.Type, Key: op.Key, Op: o, Now: 2000, Limits: table.Limits{MaxAhead: 100, Open: 5, Gaps: 6}},
		&tables.Forward{Actor: 2, Tip: table.Tip{Position: 9, Closed: 4}, Op: &op},
		&tables.Close{Actor: 2, Born: 1500},
		&tables.Begin{Actor: 2, Floor: 1100, Need: tips, Closed: 0},
		&tables.RaiseFloor{Floor: 1200, Need: tips},
		&tables.Stage{},
		&tables.Chunk{Copy: 2, Number: 1, Rows: []tables.Row{{Row: row, Value: set.Append(nil)}}, Sessions: sessions.Append(nil)},
		&tables.Adopt{Copy: 2, Chunks: 3, Floor: 1100, Tips: tips},
		&tables.Merge{Copy: 2, From: []byte{0}, To: row, End: true, Keys: [][]byte{row}},
		&tables.Abandon{Copy: 2},
	}
}

// Commands that speak of drawn actors come back too, and are of the format that has them.
func TestCommandsWithRandomActorIDsDecodeAndNameTheirFormat(t *testing.T) {
	drawn := table.ActorOf(2, 1<<63)
	tips := table.Tips{1: {Position: 4, Closed: 5}, drawn: {Position: 1, Closed: 2, Latest: 3}}
	op := tables.Op{Table: tabledef.ID(catalog.GenerationOf(1, 2)), Type: table.TypeCounter, Key: keyOf("k"), Op: increment(1)}
	for _, c := range []Command{
		&tables.Write{Actor: drawn, Table: op.Table, Type: op.Type, Key: op.Key, Op: op.Op, Now: 2000, Limits: table.Limits{MaxAhead: 100, Open: 5, Gaps: 6}},
		&tables.Forward{Actor: drawn, Tip: table.Tip{Position: 9, Closed: 4, Latest: 7}, Op: &op},
		&tables.Close{Actor: drawn, Born: 1500},
		&tables.Begin{Actor: drawn, Floor: 1100, Need: tips, Closed: 1200},
		&tables.RaiseFloor{Floor: 1200, Need: tips},
		&tables.Adopt{Copy: 2, Chunks: 3, Floor: 1100, Tips: tips},
	} {
		raw := Encode(c)
		got, err := Decode(raw)
		if err != nil || !reflect.DeepEqual(got, c) || raw[1] != 2 || KindOf(raw) != kind(c) {
			t.Errorf("%T of format %d came back as %+v, %v", c, raw[1], got, err)
		}
		if raw[1] = 1; second(Decode(raw)) == nil {
			t.Errorf("%T is taken for one of format 1", c)
		}
	}
}

// increment is an increment of a session by one.
func increment(sequence uint64) table.Op {
	return table.Op{ID: table.ID{Session: table.SessionID{Born: 1000, Nonce: 7}, Sequence: sequence}, Kind: table.Increment, Amount: 1}
}

func TestDecodeRefusesMalformedTableCommands(t *testing.T) {
	id := tabledef.ID(catalog.GenerationOf(1, 1))
	for name, raw := range map[string][]byte{
		"a row without a table":   Encode(&tables.Chunk{Rows: []tables.Row{{Row: []byte("k"), Value: table.New(table.TypeSet, 0).Append(nil)}}}),
		"a row of no type":        Encode(&tables.Chunk{Rows: []tables.Row{{Row: tables.RowName(id, keyOf("k")), Value: []byte("value")}}}),
		"a key that is two":       Encode(&tables.Forward{Actor: 1, Tip: table.Tip{}, Op: &tables.Op{Table: id, Type: table.TypeCounter, Key: append(keyOf("k"), keyOf("l")...), Op: increment(1)}}),
		"an operation of no type": Encode(&tables.Forward{Actor: 1, Tip: table.Tip{}, Op: &tables.Op{Table: id, Type: 77, Key: keyOf("k"), Op: increment(1)}}),
		"keys to merge in disorder": Encode(&tables.Merge{To: tables.RowName(id, keyOf("l")),
			Keys: [][]byte{tables.RowName(id, keyOf("l")), tables.RowName(id, keyOf("k"))}}),
		"keys to merge beyond the last": Encode(&tables.Merge{To: tables.RowName(id, keyOf("k")), Keys: [][]byte{tables.RowName(id, keyOf("l"))}}),
		"parts that are no sessions":    Encode(&tables.Chunk{Sessions: []byte("sessions")}),
	} {
		if c, err := Decode(raw); !errors.Is(err, ErrCommand) {
			t.Errorf("%s: %+v, %v", name, c, err)
		}
	}
}
