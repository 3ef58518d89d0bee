package emission

import (
	"fmt"
	"time"

	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// lost is the sessions of a batch that are not sent, because retention may have removed their first records.
type lost struct {
	sessions int
	key      []byte // of the last one
	end      int64
}

func (l *lost) add(key []byte, end int64) { *l = lost{l.sessions + 1, key, end} }

// sessions writes a batch of session windows. Dirty rows go first, so that merged sessions are retracted before their replacement
// arrives.
func (w *writer) sessions(snap *shard.Snapshot, dirty []outbox.DirtyRow, from, full int64) error {
	o := w.g.Outbox
	if err := w.correctSessions(snap, dirty, from, full); err != nil {
		return err
	}
	if from > o.Open.To {
		return nil
	}
	span := rows.Span{From: from, To: o.Open.To, Hidden: true, Lost: w.lost.add}
	began, written := time.Now(), w.writing
	err := w.scan(snap, span, func(row *rows.Row) error {
		switch {
		case row.Hidden && row.End > o.Partial && row.Start < o.Theirs:
			return w.retract(row) // a part of it may have been sent, with bounds that nobody knows any more
		case row.Hidden && w.retractAll:
			return w.retract(row)
		case row.Hidden, row.Complete && row.End > full:
			return nil
		}
		return w.add(row)
	})
	if err != nil {
		return fmt.Errorf("write the session windows up to %d to the sink: %w", o.Open.To, err)
	}
	w.scanning = time.Since(began) - (w.writing - written)
	return nil
}

// correctSessions sends the sessions that some dirty rows name.
func (w *writer) correctSessions(snap *shard.Snapshot, dirty []outbox.DirtyRow, from, full int64) error {
	o := &w.g.Outbox
	for _, m := range dirty {
		scanned := m.End > from && m.End <= o.Open.To
		if scanned && m.End > o.Partial && !w.exposed {
			continue // nobody has seen a row with these bounds
		}
		if err := w.session(snap, m, scanned, full); err != nil {
			return fmt.Errorf("write changed rows of the session window that ends at %d to the sink: %w", m.End, err)
		}
	}
	return nil
}

// session sends the session that a dirty row names. If that has grown or merged since, it is retracted, with the revision of what it has become.
func (w *writer) session(snap *shard.Snapshot, m outbox.DirtyRow, scanned bool, full int64) error {
	key, start, ok := m.Session()
	if !ok {
		return fmt.Errorf("%w: corrupt job state: a row that waits to be written to the sink has the stored key %x, which does not identify a session window. The row can't be written; report this as a bug", shard.ErrInvalid, m.Key)
	}
	span := rows.Span{Hidden: true, Lost: func(key []byte, end int64) {
		if end == m.End && !scanned { // else another dirty row, or a scan, counts it
			w.lost.add(key, end)
		}
	}}
	return snap.SessionOver(w.g.StageView, key, m.End, span, func(row *rows.Row) error {
		switch {
		case row.Start != start || row.End != m.End:
			row.Start, row.End = start, m.End
			return w.retract(row)
		case row.Hidden:
			return w.retract(row)
		case scanned || row.Complete && row.End > full:
			return nil
		}
		return w.add(row)
	})
}

// reportLost reports the sessions that a batch has left out.
func (r *runner) reportLost(g *shard.OutletView, l lost) {
	r.e.c.Metrics.lost.WithLabelValues(g.Plan.Name).Add(float64(l.sessions))
	key, _ := g.Spec.DecodeKey(l.key) // rows were made of such keys
	r.logger.Warn("sessions are not sent, because retention may have removed their first records: raise max_session", "job", g.Name,
		"sessions", l.sessions, "key", phrases.ForLog(r.logger, string(rows.NewJSON(g.Spec).AppendKey(nil, key))), "end", time.UnixMilli(l.end).UTC())
}
