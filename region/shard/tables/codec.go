package tables

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A command's header says whether it mentions drawn actors.
func (c *Write) Drawn() bool      { return c.Actor.Drawn() }
func (c *Forward) Drawn() bool    { return c.Actor.Drawn() }
func (c *Close) Drawn() bool      { return c.Actor.Drawn() }
func (c *Begin) Drawn() bool      { return c.Actor.Drawn() || c.Need.Drawn() }
func (c *RaiseFloor) Drawn() bool { return c.Need.Drawn() }
func (c *Adopt) Drawn() bool      { return c.Tips.Drawn() }

func (o *Op) append(b []byte) []byte {
	b = wire.AppendBytes(append(append(b, o.Table[:]...), byte(o.Type)), o.Key)
	return wire.AppendBytes(b, o.Op.Append(nil))
}

func (o *Op) read(r *catalog.Reader) {
	o.Table, o.Type, o.Key = r.Take16(), readType(r), readRowKey(r)
	op, err := table.DecodeOp(r.Bytes(maxOp))
	r.Check(err)
	o.Op = op
}

func (c *Write) AppendBody(b []byte) []byte {
	b = (&Op{c.Table, c.Type, c.Key, c.Op}).append(binary.AppendUvarint(b, uint64(c.Actor)))
	return wire.AppendNumbers(wire.AppendNumbers(b, c.Now, c.Limits.MaxAhead), c.Limits.Open, c.Limits.Gaps)
}

func (c *Write) ReadBody(r *catalog.Reader) {
	c.Actor = readActor(r)
	var o Op
	o.read(r)
	c.Table, c.Type, c.Key, c.Op = o.Table, o.Type, o.Key, o.Op
	c.Now, c.Limits.MaxAhead = readMillis(r), readMillis(r)
	c.Limits.Open, c.Limits.Gaps = int(r.UvarintTo(maxOpen)), int(r.UvarintTo(maxOpen))
}

func (c *Forward) AppendBody(b []byte) []byte {
	b = AppendTip(b, c.Actor, c.Tip)
	if b = wire.AppendBool(b, c.Op != nil); c.Op != nil {
		b = c.Op.append(b)
	}
	return b
}

func (c *Forward) ReadBody(r *catalog.Reader) {
	c.Actor, c.Tip = ReadTip(r)
	if r.Bool() {
		c.Op = &Op{}
		c.Op.read(r)
	}
}

func (c *Close) AppendBody(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.Actor)), uint64(c.Born))
}

func (c *Close) ReadBody(r *catalog.Reader) { c.Actor, c.Born = readActor(r), readMillis(r) }

func (c *Begin) AppendBody(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.Actor)), uint64(c.Floor))
	if b = wire.AppendBytes(b, c.Need.Append(nil)); c.Actor.Drawn() {
		b = binary.AppendUvarint(b, uint64(c.Closed))
	}
	return b
}

func (c *Begin) ReadBody(r *catalog.Reader) {
	c.Actor, c.Floor, c.Need = readActor(r), readMillis(r), readTips(r)
	if c.Actor.Drawn() {
		c.Closed = readMillis(r)
	}
}

func (c *RaiseFloor) AppendBody(b []byte) []byte {
	return wire.AppendBytes(binary.AppendUvarint(b, uint64(c.Floor)), c.Need.Append(nil))
}

func (c *RaiseFloor) ReadBody(r *catalog.Reader) { c.Floor, c.Need = readMillis(r), readTips(r) }

func (c *Sweep) AppendBody(b []byte) []byte { return binary.AppendUvarint(b, uint64(c.Floor)) }

func (c *Sweep) ReadBody(r *catalog.Reader) { c.Floor = readMillis(r) }

func (c *Stage) AppendBody(b []byte) []byte { return b }

func (c *Stage) ReadBody(*catalog.Reader) {}

func (c *Chunk) AppendBody(b []byte) []byte {
	b = wire.AppendList(wire.AppendNumbers(b, c.Copy, c.Number), c.Rows, func(row Row, b []byte) []byte {
		return wire.AppendBytes(wire.AppendBytes(b, row.Row), row.Value)
	})
	if b = wire.AppendBool(b, c.Sessions != nil); c.Sessions != nil {
		b = append(b, c.Sessions...)
	}
	return b
}

func (c *Chunk) ReadBody(r *catalog.Reader) {
	c.Copy, c.Number = r.Uint32(), r.Uint32()
	for i, n := 0, r.Count(maxChunkRows); i < n && r.Err == nil; i++ {
		row := Row{readRowName(r), r.Bytes(MaxJoined)}
		if i > 0 && bytes.Compare(c.Rows[i-1].Row, row.Row) >= 0 {
			r.Fail("rows out of order")
		}
		if of, ok := table.TypeOf(row.Value); !ok && r.Err == nil {
			r.Fail("a value of no type")
		} else if r.Err == nil {
			_, err := table.Decode(of, row.Value)
			r.Check(err)
		}
		c.Rows = append(c.Rows, row)
	}
	if r.Bool() {
		c.Sessions = r.Rest()
		_, err := table.DecodeSessions(c.Sessions)
		r.Check(err)
	}
}

// readRowName reads the name of a row.
func readRowName(r *catalog.Reader) []byte {
	b := r.Bytes(maxRowName)
	switch {
	case r.Err != nil:
	case len(b) < 16:
		r.Fail("the name of a row has %d bytes", len(b))
	default:
		r.Check(checkRowKey(b[16:]))
	}
	return b
}

func (c *Adopt) AppendBody(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.Copy)), uint64(c.Chunks))
	return wire.AppendBytes(binary.AppendUvarint(b, uint64(c.Floor)), c.Tips.Append(nil))
}

func (c *Adopt) ReadBody(r *catalog.Reader) {
	c.Copy, c.Chunks, c.Floor, c.Tips = r.Uint32(), uint32(r.UvarintTo(maxParts)), readMillis(r), readTips(r)
}

func (c *Merge) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(wire.AppendBytes(binary.AppendUvarint(b, uint64(c.Copy)), c.From), c.To)
	return wire.AppendParts(wire.AppendBool(b, c.End), c.Keys)
}

func (c *Merge) ReadBody(r *catalog.Reader) {
	c.Copy, c.From, c.To, c.End = r.Uint32(), r.Bytes(maxRowName+1), r.Bytes(maxRowName), r.Bool()
	last := c.From
	for i, n := 0, r.Count(maxChunkRows); i < n && r.Err == nil; i++ {
		row := readRowName(r)
		if c := bytes.Compare(last, row); c > 0 || i > 0 && c == 0 {
			r.Fail("keys out of order")
		}
		c.Keys, last = append(c.Keys, row), row
	}
	if bytes.Compare(last, c.To) > 0 && !(c.End && len(c.Keys) == 0) {
		r.Fail("keys beyond the last")
	}
}

func (c *Abandon) AppendBody(b []byte) []byte { return binary.AppendUvarint(b, uint64(c.Copy)) }

func (c *Abandon) ReadBody(r *catalog.Reader) { c.Copy = r.Uint32() }

func readActor(r *catalog.Reader) table.Actor { return table.Actor(r.Uvarint()) }

// maxMillis is the latest time that births and stamps may have.
const maxMillis = 1<<48 - 1

func readMillis(r *catalog.Reader) int64 { return int64(r.UvarintTo(maxMillis)) }

// AppendTip appends an actor and one of its tips.
func AppendTip(b []byte, a table.Actor, m table.Tip) []byte {
	return m.AppendOf(a, binary.AppendUvarint(b, uint64(a)))
}

// ReadTip decodes what AppendTip wrote.
func ReadTip(r *catalog.Reader) (table.Actor, table.Tip) {
	a, m := readActor(r), table.Tip{Position: r.Uvarint(), Closed: readMillis(r)}
	if a.Drawn() {
		m.Latest = readMillis(r)
	}
	return a, m
}

// maxTips bounds encoded Tips: all actors that there can be.
const maxTips = 1 << 21

func readTips(r *catalog.Reader) table.Tips {
	m, err := table.DecodeTips(r.Bytes(maxTips))
	r.Check(err)
	return m
}

func readType(r *catalog.Reader) table.Type {
	t := table.Type(r.Byte())
	if t < table.TypeCounter || t > table.TypeLWWSet {
		r.Fail("table of type %d", t)
	}
	return t
}

// readRowKey reads the encoded key of a row: one value, and maybe a part.
func readRowKey(r *catalog.Reader) []byte {
	b := r.Bytes(keyspace.MaxUserKey)
	r.Check(checkRowKey(b))
	return b
}

func checkRowKey(b []byte) error {
	key, _, _ := tabledef.CutPart(b)
	_, rest, err := crdt.CutKey(key)
	if err != nil || len(rest) > 0 {
		return fmt.Errorf("malformed table key %x: the bytes are corrupt, and do not decode to exactly one value. If this repeats, report a bug", b)
	}
	return nil
}

// Check returns an error if the key in a command is malformed, or belongs to another shard. shards is how many there are.
func Check(command any, shard keyspace.ShardID, shards int) error {
	of := func(id tabledef.ID, key []byte) error {
		if err := checkRowKey(key); err != nil {
			return err
		}
		if at := tabledef.ShardOf(id, key, shards); at != shard {
			return fmt.Errorf("internal error: key %x of table %s belongs to shard %d, but was sent to shard %d", key, id, at, shard)
		}
		return nil
	}
	switch c := command.(type) {
	case *Write:
		return of(c.Table, c.Key)
	case *Forward:
		if c.Op != nil {
			return of(c.Op.Table, c.Op.Key)
		}
	case *Chunk:
		for _, row := range c.Rows {
			if err := of(tabledef.ID(row.Row[:16]), row.Row[16:]); err != nil {
				return err
			}
		}
	}
	return nil
}
