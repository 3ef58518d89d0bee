package record

import (
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
)

// Schema returns that of the cells which keep a record: `first(row(...))`. spans is for sessions.
func Schema(spans bool) *crdt.Schema { return &crdt.Schema{Ops: []crdt.Op{crdt.OpFirst}, Spans: spans} }

// JoinSchema returns that of a join's cells. Each keeps either a record, or the members of a bundle.
func JoinSchema() *crdt.Schema { return &crdt.Schema{Ops: []crdt.Op{crdt.OpFirst, crdt.OpDistinct}} }

// Bytes of such cells, as crdt.Cell.AppendTo writes them.
const (
	cellVersion = 1
	withSpans   = 1    // below the number of columns
	emptyColumn = 0x80 // beside its op
)

// Cell is a cell of Schema or JoinSchema. It is written and read here, since a crdt.Cell would allocate three times for each record.
type Cell struct {
	Copies uint64 // how many records the slot has got
	// Of the first of them:
	Values       []byte // what is kept, as crdt.AppendValues writes it
	Time, Offset int64
	Source       []byte // as crdt.AppendSource writes it
	// Members is what a bundle has in place of these. Only Read sets it.
	Members []byte
	// Since is the greatest own time of the versions in a table's slot. It is the end of the cell's span, if the schema has spans.
	Since int64
	// Patch is nil, or the header of a version's crdt.Patch.
	Patch []byte
}

// IsVersion reports whether the cell holds a version of a table's row. Their order is inverted, and no record's offset is negative.
func (c *Cell) IsVersion() bool { return c.Offset < 0 }

// AppendTo appends the bytes that a crdt.Cell of that content has.
func (c *Cell) AppendTo(b []byte, s *crdt.Schema) []byte {
	b = binary.AppendUvarint(append(b, cellVersion, byte(len(s.Ops))<<1|wire.Flag(s.Spans, withSpans)), c.Copies)
	if s.Spans {
		span := c.Time
		if c.IsVersion() {
			span = c.Since
		}
		b = append(binary.AppendVarint(b, span), 0)
	}
	b = binary.AppendUvarint(append(b, byte(crdt.OpFirst), byte(crdt.KindList)), uint64(len(c.Patch)+len(c.Values)))
	b = append(append(b, c.Patch...), c.Values...)
	b = append(binary.AppendVarint(binary.AppendVarint(b, c.Time), c.Offset), c.Source...)
	if len(s.Ops) > BundleColumn {
		b = append(b, byte(crdt.OpDistinct)|emptyColumn)
	}
	return b
}

// AddCopy merges an encoded Cell of one copy into another in place. It reports false unless only their counts differ, and the sum fits.
func AddCopy(cell, single []byte) bool {
	const copiesAt, mostInAByte = 2, 0x7f
	if cell[copiesAt] >= mostInAByte || string(cell[copiesAt+1:]) != string(single[copiesAt+1:]) {
		return false
	}
	cell[copiesAt]++
	return true
}

// Read sets c to an encoded cell, whose bytes it then shares. It fails with crdt.ErrEncoding.
func (c *Cell) Read(cell []byte) error {
	r := wire.Reader{B: cell}
	version, head := r.Byte(), r.Byte()
	*c = Cell{Copies: r.Uvarint()}
	var last int64
	if head&withSpans != 0 && c.Copies > 0 {
		last = r.Varint() + int64(r.Uvarint())
	}
	switch columns, op, next := int(head>>1), r.Byte(), r.Byte(); {
	case version == cellVersion && columns == 2 && op == byte(crdt.OpFirst)|emptyColumn && next == byte(crdt.OpDistinct) && len(r.B) > 0:
		c.Members = r.Rest()
	case version == cellVersion && (columns == 1 || columns == 2) && op == byte(crdt.OpFirst) && next == byte(crdt.KindList):
		c.Values = r.Take(r.Size())
		c.Time, c.Offset = r.Varint(), r.Varint()
		c.Source = r.Take(max(len(r.B)-(columns-1), 0))
		if c.IsVersion() {
			c.Since = last
			c.Patch, c.Values = crdt.CutPatch(c.Values)
		}
	default:
		r.Fail("it keeps no record")
	}
	if r.Failed() {
		return fmt.Errorf("cell: %w", r.Err)
	}
	return nil
}

// AppendValues appends the kept values to dst. They share the cell's bytes. It fails with crdt.ErrEncoding.
func (c *Cell) AppendValues(dst []crdt.Value) ([]crdt.Value, error) {
	return crdt.DecodeValues(dst, c.Values)
}

// ReadPatch sets p to the cell's version. It shares the cell's bytes, and fails with crdt.ErrEncoding.
func (c *Cell) ReadPatch(p *crdt.Patch) error {
	p.Time, p.Offset = c.Time, c.Offset
	return p.Read(c.Patch, c.Values)
}

// SetPatch gives the cell the items and gaps of p, in new memory.
func (c *Cell) SetPatch(p *crdt.Patch) {
	c.Patch, c.Values = p.AppendHeader(nil), crdt.AppendValues(nil, p.Values()...)
}

// Sources gives the Order of cells, and decodes each source once. Its zero value is ready.
type Sources struct {
	known map[string]*crdt.Source
}

// Order returns the place of a cell's record. It does not share the cell's bytes. It fails with crdt.ErrEncoding.
func (s *Sources) Order(c *Cell) (crdt.Order, error) {
	source := s.known[string(c.Source)]
	if source == nil {
		decoded, err := crdt.DecodeSource(c.Source)
		if err != nil {
			return crdt.Order{}, err
		}
		if s.known == nil {
			s.known = map[string]*crdt.Source{}
		}
		source, s.known[string(c.Source)] = &decoded, &decoded
	}
	return crdt.Order{Time: c.Time, Source: source, Offset: c.Offset}, nil
}

// A row that a stage is fed has no source. If the stage needs the row's Due, that ends what stands in the place of the source's topic.
// The partition and the incarnation follow it, in a byte each.
const dueSize, afterTopic = 8, 2

// AppendDue appends a row's Due to what stands for its topic.
func AppendDue(topic []byte, due int64) []byte {
	return binary.BigEndian.AppendUint64(topic, uint64(due))
}

// Due returns what AppendDue has written into the source of the cell.
func (c *Cell) Due() int64 {
	if len(c.Source) < dueSize+afterTopic {
		return crdt.MinTime
	}
	return int64(binary.BigEndian.Uint64(c.Source[len(c.Source)-dueSize-afterTopic:]))
}
