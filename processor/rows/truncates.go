package rows

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/processor/record"
)

// TRUNCATE: a change of Debezium that deletes all rows of a table.
//
// State: each version has its Place in the database's log. A truncate is a sweep (sweeps.go), with a slot on every shard for each table and
// source. That slot keeps the source's last truncate. A lookup has a slot for each time instead, as it has for versions.
//
// Invariant: a version reads as its delete if it precedes a truncate of its table. In a lookup it does so from the truncate's time on.
//
// Example: one table in the partitions 0 and 1.
//
//	input                       output
//	0: row 1 at position 10     +(1)
//	0: row 3 at position 40     +(3)
//	1: truncate at position 30  -(1)
//	0: row 2 at position 20     none: a connector that restarts writes it again

// Place says where a change of Debezium is in its database's log. What its envelope does not tell is 0.
type Place struct {
	// Table is a hash of the names of the connector, the database and the table. One topic may have the changes of several tables.
	Table uint64
	// Position is the LSN, or the place in MySQL's binary log. A truncate locks its table, so this orders it among all changes of that.
	Position uint64
	// Clocks say when the database made the change, when the connector read it, and when it was written to the topic.
	Clocks [3]int64
	// ranked says that it is that of a captured table; see PlaceOfRank.
	ranked bool
}

// PlaceOfRank returns the place of a captured table's record. No clock has a part in it: a sweep deletes the rows of lower ranks, and
// the higher rank wins between sources.
func PlaceOfRank(r captured.Rank) Place {
	return Place{Position: r.Epoch, Clocks: [3]int64{int64(r.Number), int64(r.Number), int64(r.Number)}, ranked: true}
}

// Rank is the reverse of PlaceOfRank.
func (p Place) Rank() captured.Rank {
	return captured.Rank{Epoch: p.Position, Number: uint64(p.Clocks[0])}
}

func isRanked(c *record.Cell) bool {
	return hasPlace(c) && c.Source[len(c.Source)-1] == rankedIncarnation
}

// compareRanks orders two versions of a captured table, and returns 0 for any others.
func compareRanks(c, other *record.Cell) int {
	if !isRanked(c) || !isRanked(other) {
		return 0
	}
	own, _ := placeOf(c)
	theirs, _ := placeOf(other)
	return own.Rank().Compare(theirs.Rank())
}

// precedes reports whether a change is older than a truncate. Positions decide, unless all clocks contradict them: then they are of two
// logs, as after a failover of MySQL or a restore from a dump. One clock alone may have stepped back, or date a change that was repeated.
func (p Place) precedes(truncate Place) bool {
	if p.ranked {
		return p.Rank().Compare(truncate.Rank()) < 0
	}
	byPosition := 0
	if p.Position != 0 {
		byPosition = cmp.Compare(p.Position, truncate.Position)
	}
	byClocks, contradicting, known := 0, 0, 0
	for i, own := range p.Clocks {
		if own == 0 || truncate.Clocks[i] == 0 {
			continue
		}
		order := cmp.Compare(own, truncate.Clocks[i])
		byClocks = cmp.Or(byClocks, order)
		known++
		if order == -byPosition {
			contradicting++
		}
	}
	if byPosition == 0 || (known > 1 && contradicting == known) {
		return byClocks <= 0
	}
	return byPosition < 0
}

// These mark the Source of a cell that has a Place.
const placedIncarnation, rankedIncarnation = 1, 2

// AppendSource appends the Source of the cell of a version or a truncate, which an input has at an offset. The place stands for the topic,
// and follows the offset as in Revision.AppendOrderedSource. So it outranks a version of its time that has none.
func (p Place) AppendSource(b []byte, input int, offset int64) []byte {
	var space [orderSize + 8 + 4*binary.MaxVarintLen64]byte
	topic := binary.BigEndian.AppendUint64(space[:1], ^uint64(offset))
	topic = binary.AppendUvarint(binary.BigEndian.AppendUint64(topic, p.Table), p.Position)
	last := int64(0)
	for _, time := range p.Clocks {
		topic, last = binary.AppendVarint(topic, time-last), time
	}
	b = wire.AppendBytes(binary.AppendUvarint(b, uint64(input)), "-")
	if p.ranked {
		return append(wire.AppendBytes(b, topic), 0, rankedIncarnation)
	}
	return append(wire.AppendBytes(b, topic), 0, placedIncarnation)
}

func hasPlace(c *record.Cell) bool {
	if !c.IsVersion() || len(c.Source) <= len(anySource) {
		return false
	}
	mark := c.Source[len(c.Source)-1]
	return mark == placedIncarnation || mark == rankedIncarnation
}

// placeOf is the reverse of Place.AppendSource, for a cell that has a place.
func placeOf(c *record.Cell) (p Place, input int) {
	source := wire.Reader{B: c.Source}
	input = int(source.Uvarint())
	source.Take(source.Size()) // the region
	r := wire.Reader{B: source.Take(source.Size())}
	if head := r.Take(orderSize + 8); !r.Failed() {
		p.Table = binary.BigEndian.Uint64(head[orderSize:])
	}
	p.Position, p.ranked = r.Uvarint(), isRanked(c)
	last := int64(0)
	for i := range p.Clocks {
		last += r.Varint()
		p.Clocks[i] = last
	}
	return p, input
}

// MovePlace gives a version or a truncate to another input. A version without a place has its input only in its slot's key.
func MovePlace(c *record.Cell, input int) {
	if hasPlace(c) {
		p, _ := placeOf(c)
		c.Source = p.AppendSource(nil, input, OffsetOf(c))
	}
}

// TruncateKey names the slot of a truncate.
type TruncateKey struct {
	Input int
	Table uint64 // as in its Place
	Class uint16 // the VersionClass of its source
	Since int64  // the time from which it holds in a lookup; else crdt.MinTime
}

// truncatePrefix tells truncates from the sweeps of other jobs, whose keys begin with a number.
var truncatePrefix = crdt.Text("t").AppendKey(nil)

// AppendTo appends the key of the slot.
func (k TruncateKey) AppendTo(key []byte) []byte {
	key = append(key, truncatePrefix...)
	for _, n := range [...]int64{int64(k.Input), int64(k.Table), int64(k.Class), k.Since} {
		key = crdt.Int(n).AppendKey(key)
	}
	return key
}

// TruncateIn returns the key of a slot without its stage's prefix, if that has a truncate.
func TruncateIn(slot crdt.Slot) (k TruncateKey, ok bool) {
	var members [4]crdt.Value
	key, ok := bytes.CutPrefix(slot.Key, truncatePrefix)
	if slot.Time != SweepsTime || !ok || cutKey(members[:], key) != nil {
		return k, false
	}
	return TruncateKey{int(members[0].Int()), uint64(members[1].Int()), uint16(members[2].Int()), members[3].Int()}, true
}

type truncate struct {
	Place
	input int
	since int64
	time  int64  // as that of a version
	class uint16 // as in TruncateKey
}

// follows reports whether a truncate is later than a version that has no place. In its own source it was read after all of those.
func (t *truncate) follows(c *record.Cell, class uint16) bool {
	return ^c.Time < t.time || (^c.Time == t.time && class&^Override == t.class)
}

// truncates has those of a stage by their tables.
type truncates map[uint64][]truncate

func (s *Sweeps) addTruncate(key TruncateKey, cell []byte) error {
	var c record.Cell
	if err := c.Read(cell); err != nil {
		return fmt.Errorf("read a truncate: %w", err)
	}
	if s.truncates == nil {
		s.truncates = truncates{}
	}
	place, _ := placeOf(&c)
	s.truncates[key.Table] = append(s.truncates[key.Table], truncate{place, key.Input, key.Since, ^c.Time, key.Class})
	return nil
}

// of returns the truncates that may concern a table. A change that names no table may be of any.
func (ts truncates) of(table uint64) (list []truncate) {
	if table != 0 && len(ts[0]) == 0 {
		return ts[table]
	}
	for other, some := range ts {
		if table == 0 || other == 0 || other == table {
			list = append(list, some...)
		}
	}
	return list
}

// voidFrom returns the time of the first truncate that deletes the row of a version, or crdt.MaxTime. input and class are those of its slot.
func (ts truncates) voidFrom(c *record.Cell, input int, class uint16) int64 {
	from := int64(crdt.MaxTime)
	if len(ts) == 0 || !c.IsVersion() {
		return from
	}
	var place Place
	placed := hasPlace(c)
	if placed {
		place, input = placeOf(c)
	}
	for _, t := range ts.of(place.Table) {
		if t.input == input && t.since < from && ((placed && place.precedes(t.Place)) || (!placed && t.follows(c, class))) {
			from = t.since
		}
	}
	return from
}

// concern reports whether a version has a row of a truncated table. Even one that is newer than these truncates may have changed: a
// connector that repeats an early truncate replaces a later one for a moment.
func (ts truncates) concern(c *record.Cell) bool {
	if len(ts) == 0 || !c.IsVersion() || Deletes(c) {
		return false
	}
	if !hasPlace(c) { // it may be of any table
		return true
	}
	place, input := placeOf(c)
	return slices.ContainsFunc(ts.of(place.Table), func(t truncate) bool { return t.input == input })
}

// FirstTruncate returns the earliest time from which one of a lookup's truncates holds, or crdt.MaxTime. s may be nil.
func (s *Sweeps) FirstTruncate() int64 {
	first := int64(crdt.MaxTime)
	if s != nil {
		for _, t := range s.truncates.of(0) {
			first = min(first, t.since)
		}
	}
	return first
}
