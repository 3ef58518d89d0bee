package bounded

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/bounded/internal/spill"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// keyGroups is into how many groups the keys are divided when their open windows don't fit into memory together.
const keyGroups = 1 << 16

// assembles reports whether a stage makes each row of several slots. Then it keeps all keys that have an open window in memory.
func assembles(stage *plan.Stage) bool {
	w := stage.Cells().Window
	return !stage.Needs().Pairs && (w.Sliced() || w.Kind == keyspace.Session)
}

// assemble makes the rows of a stage that assembles them. If the heap runs full, it begins again by groups of keys, which is slower.
// Both ways give the same rows in the same order, so the second leaves out as many as the first has given.
func (r *Run) assemble(ctx context.Context, stage *plan.Stage, span rows.Span, from rows.Stream, emit func(*rows.Row) error) error {
	store, err := r.storeOf(ctx, from)
	if err != nil {
		return err
	}
	defer store.Close()
	given := 0
	all := r.watch(ctx, store.Walk(ctx))
	all.budget.mark = r.budget.heap / 2 // beyond that, the collector takes more time than the other way
	err = rows.NewMaker(stage).Rows(span, all, all.rows(func(row *rows.Row) error {
		given++
		return emit(row)
	}))
	if !errors.Is(err, errFull) {
		return err
	}
	groups, made := spill.New(r.budget.limits), spill.New(r.budget.limits)
	defer groups.Close()
	defer made.Close()
	if err := group(ctx, len(stage.Key), store.Walk(ctx), groups); err != nil {
		return err
	}
	store.Close()
	if err := r.rowsOfGroups(ctx, stage, span, groups.Walk(ctx), made); err != nil {
		return err
	}
	groups.Close()
	var row rows.Row
	sorted := r.watch(ctx, made.Walk(ctx))
	for sorted.Next() {
		if given--; given >= 0 {
			continue
		}
		if err := readRow(&row, len(stage.Key), sorted.Slot(), sorted.Cell()); err != nil {
			return err
		}
		if err := emit(&row); err != nil {
			return err
		}
	}
	return sorted.Err()
}

// timeBytes is the size of a time at the beginning of a key.
const timeBytes = 8

// appendTimed appends a key that sorts by a time first.
func appendTimed(b []byte, time int64, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64(b, uint64(time)^1<<63), key...)
}

func cutTimed(b []byte) (time int64, key []byte) {
	return int64(binary.BigEndian.Uint64(b) ^ 1<<63), b[timeBytes:]
}

// group sorts slots by the group of their row's key, which has that many members. The group takes the place of the time.
func group(ctx context.Context, members int, from rows.Stream, into *spill.Store) error {
	var key []byte
	for from.Next() {
		slot := from.Slot()
		rest := slot.Key // a record's name or a feeding shard may follow the members
		for range members {
			var err error
			if _, rest, err = crdt.CutKey(rest); err != nil {
				return fmt.Errorf("read key: %w", err)
			}
		}
		key = appendTimed(key[:0], slot.Time, slot.Key)
		number := xxh3.Hash(slot.Key[:len(slot.Key)-len(rest)]) % keyGroups
		if err := into.Put(ctx, crdt.Slot{Time: int64(number), Key: key, Class: slot.Class}, from.Cell()); err != nil {
			return err
		}
	}
	return from.Err()
}

// rowsOfGroups makes the rows of one group after the other, and sorts them by window end, window start and key.
func (r *Run) rowsOfGroups(ctx context.Context, stage *plan.Stage, span rows.Span, groups rows.Stream, into *spill.Store) error {
	var key, cell []byte
	maker := rows.NewMaker(stage)
	all := r.watch(ctx, groups)
	keep := all.rows(func(row *rows.Row) error {
		key, cell = appendTimed(key[:0], row.Start, row.Key), appendRow(cell[:0], row)
		return into.Put(ctx, crdt.Slot{Time: row.End, Key: key}, cell)
	})
	for g := (&oneGroup{Stream: all, more: all.Next()}); g.more; {
		g.number, g.begun = all.Slot().Time, false
		if err := maker.Rows(span, g, keep); err != nil {
			return err
		}
	}
	return all.Err()
}

// oneGroup gives the slots of the group that a stream stands at, as they were before they were grouped.
type oneGroup struct {
	rows.Stream
	number      int64
	begun, more bool // more says that the stream stands at a slot
}

// Next implements rows.Stream.
func (g *oneGroup) Next() bool {
	if g.begun && g.inside() {
		g.more = g.Stream.Next()
	}
	g.begun = true
	return g.inside()
}

func (g *oneGroup) inside() bool { return g.more && g.Stream.Slot().Time == g.number }

// Slot implements rows.Stream.
func (g *oneGroup) Slot() crdt.Slot {
	slot := g.Stream.Slot()
	slot.Time, slot.Key = cutTimed(slot.Key)
	return slot
}

// appendRow appends what a row has besides its window and its encoded key: revision, time, events, the kinds of its values, and the values.
func appendRow(b []byte, row *rows.Row) []byte {
	b = binary.AppendVarint(binary.AppendUvarint(b, row.Revision), row.Time-row.End)
	b = wire.AppendList(b, row.Events, rows.Event.AppendTo)
	b = binary.AppendUvarint(b, uint64(len(row.KeyValues)+len(row.Values)))
	kinds := len(b)
	b = append(b, make([]byte, len(row.KeyValues)+len(row.Values))...)
	for _, values := range [][]crdt.Value{row.KeyValues, row.Values} {
		for _, v := range values {
			b[kinds] = byte(v.Kind())
			kinds++
			if v.Kind() == crdt.KindBig || v.Kind() == crdt.KindRaw { // no cell holds these, so they have no encoding
				v = crdt.Text(v.Text())
			}
			b = crdt.AppendValues(b, v)
		}
	}
	return b
}

// readRow sets a row whose key has that many members to what rowsOfGroups has stored.
func readRow(row *rows.Row, members int, slot crdt.Slot, cell []byte) error {
	r := wire.Reader{B: bytes.Clone(cell)} // values are immutable
	row.End, row.Revision, row.Time = slot.Time, r.Uvarint(), slot.Time+r.Varint()
	row.Start, row.Key = cutTimed(slot.Key)
	row.Events = wire.List(&r, len(cell), func() rows.Event { return rows.ReadEvent(r.Take(rows.EventSize)) }, nil)
	kinds := r.Bytes(len(cell))
	values, err := crdt.DecodeValues(row.KeyValues[:0], r.Rest())
	if len(values) != len(kinds) || len(values) < members {
		r.Fail("%d values", len(values))
	}
	if err = cmp.Or(err, r.Done()); err != nil {
		return fmt.Errorf("read a row from a temporary file: %w", err)
	}
	for i, kind := range kinds {
		switch crdt.Kind(kind) {
		case crdt.KindBig:
			values[i] = crdt.Big(values[i].Text())
		case crdt.KindRaw:
			values[i] = crdt.Raw(values[i].Text())
		}
	}
	row.KeyValues, row.Values = values[:members], values[members:]
	return nil
}
