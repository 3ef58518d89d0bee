package edits

import (
	"context"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

// A job with join.ttl and a primary key lives in three periods, each of which expires the one before. It is changed in the second.
// Queries must show only the current period. The sink must keep the first as the first query wrote it, and the second as the last one did.

const (
	// frozenTTL is such a job's join.ttl in seconds. It is longer than a period, so no row freezes within one.
	frozenTTL  = 600
	periodsGap = time.Hour
	// partner is the column with the id of the event that an event is joined with.
	partner = "partner"
)

// frozenRows are those of the first period.
type frozenRows struct {
	query query
	rows  []row
	end   int // the first id of the second period
}

func (f frozenRows) covers(r row) bool { return isBefore(r, f.end) }

func isBefore(r row, id int) bool {
	own, ok := r["id"].(float64)
	return ok && own < float64(id)
}

// lastPartner returns the id of the last earlier event that matches one, or nil.
func (q query) lastPartner(event *record, records []*record) any {
	for _, r := range slices.Backward(records) {
		if r.time.Before(event.time) && q.isMatch(event, r) {
			return r.fields["id"]
		}
	}
	return nil
}

// endFirstPeriod freezes all rows so far, if the job is of that kind.
func (t *trial) endFirstPeriod(ctx context.Context) error {
	if !t.serving.freezes {
		return nil
	}
	t.frozen = frozenRows{query: t.serving, rows: t.expected().rows, end: len(t.records)}
	return t.nextPeriod(ctx)
}

// nextPeriod lets all events expire. It then adds others, whose rows reach the sink after anything that expiry has sent there.
func (t *trial) nextPeriod(ctx context.Context) error {
	t.firstStored, t.now = len(t.records), t.now.Add(periodsGap)
	t.closeWindows()
	if err := t.checkQueries(ctx); err != nil {
		return err
	}
	t.traffic(60, 0, oldAccounts)
	return t.checkQueries(ctx)
}

// expectedInQueries leaves out the rows that have expired.
func (t *trial) expectedInQueries() expectation {
	want := t.expected()
	want.rows = lists.Filter(want.rows, func(r row) bool { return !isBefore(r, t.firstStored) })
	return want
}

// expectedInSink has the frozen rows unchanged. A sink that was added later never gets them.
func (t *trial) expectedInSink() expectation {
	want := t.expected()
	want.rows = slices.DeleteFunc(want.rows, t.frozen.covers)
	if t.serving.sink == t.frozen.query.sink {
		want.rows, want.frozen = append(want.rows, t.frozen.rows...), t.frozen
	}
	return want
}
