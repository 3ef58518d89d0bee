package deferred

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// A source that respells a key deletes one row and inserts another. Those may be in different shards, which write in any order.

// Of returns an entry with the name and the rank of a row that an outlet writes to a table.
func Of(spec emit.Spec, table, shard string, row *rows.Row) *Entry {
	e := &Entry{Table: table, Start: row.Start, End: row.End, Key: string(spec.AppendKey(nil, row.KeyValues)),
		Generation: spec.GenerationName(), Shard: shard, Epoch: spec.Epoch, Revision: row.Revision, Complete: row.Complete || row.Hidden}
	e.Name = NameOf(table, e.Start, e.End, e.Key)
	return e
}

// Outranks reports whether an entry is of a later version of its row than another.
func (e *Entry) Outranks(other *Entry) bool {
	order := cmp.Or(cmp.Compare(e.Epoch, other.Epoch), cmp.Compare(e.Revision, other.Revision))
	return e.Generation == other.Generation && (order > 0 || (order == 0 && e.Complete && !other.Complete))
}

// Displace makes the entry of a row wait until a rival, which is a key in JSON, is deleted.
func (e *Entry) Displace(spec emit.Spec, row *rows.Row, rival string) {
	e.Kind, e.Place, e.RetryAt = Displaced, NameOf(e.Table, e.Start, e.End, rival), Never
	e.Content = layoutOf(spec)
	for _, v := range row.Values { // each follows its kind, since the encoding has no raw texts and no big integers
		kind := crdt.Int(int64(v.Kind()))
		if v.Kind() == crdt.KindRaw || v.Kind() == crdt.KindBig {
			v = crdt.Text(v.Text())
		}
		e.Content = crdt.AppendValues(e.Content, kind, v)
	}
}

// layoutOf names the values of a spec's rows. A rescaled job has the same, and a changed one may not.
func layoutOf(spec emit.Spec) []byte {
	return fmt.Appendf(nil, "%q", lists.Map(spec.Stage.ValueColumns(), func(c plan.RowColumn) string { return c.Name }))
}

// held returns what a scan shows of a displaced row, unless its key is none of the job's.
func (e *Entry) held(spec emit.Spec) (_ *emit.Held, ok bool) {
	h := &emit.Held{Row: rows.Row{Start: e.Start, End: e.End, Revision: e.Revision, Complete: e.Complete}, Epoch: e.Epoch, Shard: e.Shard, Displaced: true}
	return h, e.Generation == spec.GenerationName() && stored.ReadKey(h, []byte(e.Key), spec.Stage.Key)
}

// Row returns a displaced row, unless it is none that the spec's job could have written.
func (e *Entry) Row(spec emit.Spec) (_ *rows.Row, ok bool) {
	h, ok := e.held(spec)
	encoded, sameLayout := bytes.CutPrefix(e.Content, layoutOf(spec))
	pairs, err := crdt.DecodeValues(nil, encoded)
	if !ok || !sameLayout || err != nil || len(pairs) != 2*len(spec.Stage.ValueColumns()) {
		return nil, false
	}
	for ; len(pairs) > 0; pairs = pairs[2:] {
		v := pairs[1]
		switch crdt.Kind(pairs[0].Int()) {
		case crdt.KindRaw:
			v = crdt.Raw(v.Text())
		case crdt.KindBig:
			v = crdt.Big(v.Text())
		}
		h.Values = append(h.Values, v)
	}
	return &h.Row, true
}

// Scan calls see with each of some displaced rows. So a repair retracts those that the job has lost meanwhile.
func Scan(spec emit.Spec, entries []*Entry, see func(*emit.Held) error) error {
	for _, e := range entries {
		if h, ok := e.held(spec); ok {
			if err := see(h); err != nil {
				return err
			}
		}
	}
	return nil
}
