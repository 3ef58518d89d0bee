package emission

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// When a record arrives after its duplicate, a deduplication moves their row to an earlier time. A batch sees one row come and another
// one go, and a topic that appends each row once must not get the new one. The stage's plan.Identity tells that they are one.
//
// The former version is usually still in the view of the last batch. If it has gone before, the cursor says that rows have vanished,
// and the row is looked up in the topic (appended.go).

// recognizeMoved makes the gathered rows that seem new corrections, if the sink has got them with a later time.
func (w *writer) recognizeMoved() error {
	if w.g.Spec.Identity == nil || !looksUp(w.g) || w.past == nil || w.origin != fromMarks {
		return nil
	}
	_, shown := w.g.Outbox.Release.Times()
	var late []*rows.Row
	for i := range w.rows {
		if row := &w.rows[i]; !row.Hidden && row.Change == rows.Added && (!w.g.Delivery.Holds || row.Due <= shown) {
			late = append(late, row)
		}
	}
	if err := w.findFormerVersions(late); err != nil {
		return err
	}
	for i := range w.rows {
		if row := &w.rows[i]; row.Hidden && w.superseded != nil && w.superseded.has(new(nameOf(row))) {
			row.Change = rows.Restated // its successor reports the correction, if there is one
		}
	}
	return nil
}

// findFormerVersions is recognizeMoved for rows that the watermark had passed before they came. Only those can have a later version.
func (w *writer) findFormerVersions(late []*rows.Row) error {
	if len(late) == 0 {
		return nil
	}
	if !w.past.Exact {
		for _, row := range late {
			if err := w.lookUp(row); err != nil {
				return err
			}
		}
		return nil
	}
	id, o := w.g.Spec.Identity, &w.g.Outbox
	byIdentity := map[string][]*rows.Row{}
	var prefixes [][]byte
	first, last := late[0].End, late[0].End
	for _, row := range late {
		prefix := record.Identity(row.Key)
		byIdentity[string(prefix)], prefixes = append(byIdentity[string(prefix)], row), append(prefixes, prefix)
		first, last = min(first, row.End), max(last, row.End)
	}
	slices.SortFunc(prefixes, bytes.Compare)
	upTo := o.Partial
	if id.Within > 0 {
		upTo = min(upTo, w.g.Spec.Window.NextEnd(last+id.Within))
	}
	_, shown := o.Release.Times()
	err := w.past.RowsOfKeys(w.past.Stage, slices.CompactFunc(prefixes, bytes.Equal), outbox.SpanOf(first-1, upTo), func(old *rows.Row) error {
		if w.g.Delivery.Holds && old.Due > shown {
			return nil
		}
		for _, row := range byIdentity[string(record.Identity(old.Key))] {
			if id.Spans(row.Time, old.Time) {
				w.supersede(old, row)
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("look for the former versions of late rows: %w", err)
	}
	return nil
}

// supersede makes a row the next version of one that the sink has.
func (w *writer) supersede(old, row *rows.Row) {
	row.Change = rows.Corrected
	if bytes.Equal(crdt.AppendValues(nil, old.Values...), crdt.AppendValues(nil, row.Values...)) {
		row.Change = rows.Restated
	}
	w.cursor.Vanished = max(w.cursor.Vanished, endingBy(old.End)) // a repair will miss the new name in the topic
	w.superseded = cmp.Or(w.superseded, newNameSet(0))
	w.superseded.add(nameOf(old))
}

// identityOf returns a name that all versions of a row have.
func identityOf(stage *plan.Stage, row *rows.Row) repair.Name {
	if stage.Identity == nil {
		return nameOf(row)
	}
	return repair.Name{Key: record.Identity(row.Key)}
}

// aliasOf returns the name under which an index also lists a version: its identity, in the period of event time that has its window.
// A period is as long as plan.Identity.Within, so the versions of a row are in one period, or in neighbours.
func aliasOf(id *plan.Identity, key []byte, end int64) repair.Name {
	alias := repair.Name{Key: record.Identity(key)}
	if id.Within > 0 {
		alias.End = end / id.Within
	}
	return alias
}

// findAppended returns the version of a row that a topic has, or nil. It is valid until the next call.
func findAppended(index *repair.Index, stage *plan.Stage, row *rows.Row) (*repair.Entry, error) {
	held, err := index.Find(nameOf(row), repair.Version)
	id := stage.Identity
	if held != nil || err != nil || id == nil {
		return held, err
	}
	for _, end := range []int64{row.End, row.End + id.Within, row.End - id.Within} {
		held, err := index.Find(aliasOf(id, row.Key, end), repair.Version)
		if err != nil {
			return nil, err
		}
		// The topic tells only the window of a version. In doubt it is another row, which must not be lost.
		if held != nil && id.Spans(row.Time, held.Timestamp) && id.Spans(row.Time, stage.Window.Start(held.Timestamp)) {
			return held, nil
		}
	}
	return nil, nil
}

// aliasEntry returns what an index has of a version under its alias, or nil. The Timestamp is the end of its window.
func aliasEntry(stage *plan.Stage, version *repair.Entry) *repair.Entry {
	if stage.Identity == nil {
		return nil
	}
	return &repair.Entry{Name: aliasOf(stage.Identity, version.Key, version.End), Kind: repair.Version, Sum: version.Sum, Timestamp: version.End}
}
