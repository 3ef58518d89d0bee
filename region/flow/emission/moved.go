package emission

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// When a record arrives after its duplicate, a deduplication moves their row to an earlier time. A batch sees one row come and another
// one go, and a topic that appends each row once must not get the new one. The stage's plan.Identity tells that they are one.
// A match of a pattern moves too, in either direction (matches.go).
//
// The former version is usually still in the view of the last batch. If it has gone before, the cursor says that rows have vanished,
// and the row is looked up in the topic (appended.go). So it is if another generation may have appended it (contested.go).

// recognizeLate makes the gathered rows that seem new corrections, if the sink has got them under another name, or from a sibling.
// Only rows that the watermark had passed before they came can be so, and those that follow a match which the batch has found gone.
func (w *writer) recognizeLate() error {
	if !looksUp(w.g) || w.past == nil || (w.g.Spec.Identity == nil && !w.g.Outbox.Share.ByTime()) {
		return nil
	}
	if w.origin != fromMarks {
		return w.findFormerVersions(w.afterVanished())
	}
	_, shown := w.g.Outbox.Release.Times()
	var late []*rows.Row
	for i := range w.rows {
		row := &w.rows[i]
		if !row.Hidden && row.Change == rows.Added && (!w.g.Delivery.Holds || row.Due <= shown) && w.g.Outbox.Share.Appends(dueOf(w.g, row), true) {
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
	return w.settleContested(late)
}

// findFormerVersions is recognizeLate for the versions that this generation has appended with another time.
func (w *writer) findFormerVersions(late []*rows.Row) error {
	id, o := w.g.Spec.Identity, &w.g.Outbox
	if len(late) == 0 || id == nil {
		return nil
	}
	if !w.past.Exact {
		for _, row := range late {
			if _, err := w.lookUp(row); err != nil {
				return err
			}
		}
		return nil
	}
	byIdentity, matches := map[string][]*rows.Row{}, map[uint64]*rows.Row{}
	var prefixes [][]byte
	first, last := int64(outbox.GlobalEnd), int64(crdt.MinTime)
	for _, row := range late {
		prefix := record.Identity(row.Key)
		byIdentity[string(prefix)], prefixes = append(byIdentity[string(prefix)], row), append(prefixes, prefix)
		first, last = min(first, driftedEnd(w.g.Spec, row.End, -1)), max(last, lastEndOf(w.g.Spec, row))
		matches[matchID(nameOf(row))] = row
	}
	slices.SortFunc(prefixes, bytes.Compare)
	_, shown := o.Release.Times()
	stored := *w.past.Stage
	stored.Carried = nil // a change cache knows only whole keys
	err := w.past.RowsOfKeys(&stored, slices.CompactFunc(prefixes, bytes.Equal), outbox.SpanOf(first-1, min(o.Partial, last)), func(old *rows.Row) error {
		if (w.g.Delivery.Holds && old.Due > shown) || !o.Share.Serves(old.End) || !o.Share.Appends(dueOf(w.g, old), false) {
			return nil
		}
		if _, isMatch := record.TracedMatch(old.Key); isMatch {
			next, ok, err := w.successorOf(nameOf(old))
			if row := matches[next]; ok && row != nil {
				w.supersede(old, row)
			}
			return err
		}
		for _, row := range byIdentity[string(record.Identity(old.Key))] {
			if id.Spans(record.TracedTime(row.Key), record.TracedTime(old.Key)) {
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

// latestAfter returns the greatest time that a former version of a row can have had, given one of the row's own.
func latestAfter(stage *plan.Stage, row *rows.Row, time int64) int64 {
	switch id := stage.Identity; {
	case id == nil:
		return time
	case record.TracedTime(row.Key) == 0:
		return crdt.MaxTime
	default:
		return min(time, crdt.MaxTime-id.Within()-id.Drift) + id.Within() + id.Drift
	}
}

// lastEndOf returns the end of the last window that can have had a version of a row.
func lastEndOf(stage *plan.Stage, row *rows.Row) int64 {
	latest := latestAfter(stage, row, row.End)
	if latest == crdt.MaxTime || stage.Window.Kind == keyspace.Global {
		return crdt.MaxTime
	}
	return stage.Window.NextEnd(latest - 1)
}

// supersede makes a row the next version of one that the sink has.
func (w *writer) supersede(old, row *rows.Row) {
	row.Change = rows.Corrected
	if bytes.Equal(crdt.AppendValues(nil, old.Values...), crdt.AppendValues(nil, row.Values...)) {
		row.Change = rows.Restated
	}
	w.cursor.Vanished = max(w.cursor.Vanished, endingBy(max(old.End, row.End))) // a repair will miss the new name in the topic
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

// aliasOf returns the name under which an index also lists a version: its identity, in the period that has the time of its trace.
// A period is as long as plan.Identity.Within, so the versions of a row are in one period, or in neighbours.
func aliasOf(id *plan.Identity, key []byte) repair.Name {
	return repair.Name{Key: record.Identity(key), End: record.TracedTime(key) / max(id.Within(), 1)}
}

// findAppended returns the version of a row that a topic has, or nil. It is valid until the next call.
func (w *writer) findAppended(index *repair.Index, row *rows.Row) (*repair.Entry, error) {
	held, err := index.Find(nameOf(row), repair.Version)
	id := w.g.Spec.Identity
	if held != nil || err != nil || id == nil {
		return held, err
	}
	if stretch, isMatch := record.TracedMatch(row.Key); isMatch {
		return w.findFormerMatch(index, row, stretch)
	}
	for _, periods := range [...]int64{0, 1, -1} {
		alias := aliasOf(id, row.Key)
		alias.End += periods
		held, err := index.Find(alias, repair.Version)
		if err != nil || (held != nil && id.Spans(record.TracedTime(row.Key), held.Timestamp)) {
			return held, err
		}
	}
	return nil, nil
}

// aliasEntry returns what an index has of a version under its alias, or nil. The Timestamp is the time of its trace, or the end
// of a match's window.
func aliasEntry(stage *plan.Stage, version *repair.Entry) *repair.Entry {
	if stage.Identity == nil {
		return nil
	}
	if stretch, isMatch := record.TracedMatch(version.Key); isMatch {
		alias := aliasOfMatch(version.Key, stretch.Last)
		alias.Key = append(alias.Key, version.Key...)
		return &repair.Entry{Name: alias, Kind: repair.Version, Sum: version.Sum, Timestamp: version.End}
	}
	return &repair.Entry{Name: aliasOf(stage.Identity, version.Key), Kind: repair.Version, Sum: version.Sum, Timestamp: record.TracedTime(version.Key)}
}
