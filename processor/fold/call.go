package fold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// Caller calls users' folds.
type Caller interface {
	// CallFold returns a fold's replies for the first parts, at least one. It fails with ErrNoAnswer if the same call, or a
	// smaller one, may still succeed. It is safe for concurrent use.
	CallFold(ctx context.Context, j *plan.Plan, parts []Part) ([]Reply, error)
}

// ErrNoAnswer says that the processor exited, hung or returned garbage. It implies nothing about the events.
var ErrNoAnswer = errors.New("no answer")

// Part is one key's share of a call. The function gets the events in order, each after the timers up to its place, and then
// the timers before End.
type Part struct {
	Key     []byte // encoded
	State   []byte
	Timers  []Timer
	Events  []crdt.Event
	End     int64
	Touched int64 // the place of the key's last event before these
}

func (p *Part) firstTimer() int64 { return (&Held{Timers: p.Timers, Touched: p.Touched}).firstTimer() }

// begin returns the time of the part's first timer or event.
func (p *Part) begin() int64 {
	begin := p.firstTimer()
	if len(p.Events) > 0 {
		begin = min(begin, p.Events[0].Place)
	}
	return begin
}

// First returns the smallest piece of a part that can be sent: its first event, or the earliest timers, all of one time, if
// they come before it.
func (p *Part) First() Part {
	at := p.begin()
	if p.firstTimer() == at {
		return Part{p.Key, p.State, p.Timers, nil, at + 1, p.Touched}
	}
	return Part{p.Key, p.State, p.Timers, p.Events[:min(1, len(p.Events))], at, p.Touched}
}

// Reply is the function's result for a Part. It may have stopped early: the rest comes in the next call.
type Reply struct {
	Taken    int // of the events, refused ones too
	State    []byte
	Timers   []Timer
	Rows     []Row // without Key and Number
	Refusals []Refusal
	Warnings []string // about the whole call
}

// check validates a reply and sorts its timers. overdue says whether the job's version has overdue timers.
func (r *Reply) check(p *Part, overdue bool) error {
	if r.Taken < 0 || r.Taken > len(p.Events) || len(r.State) > MaxState || len(r.Timers) > MaxTimers {
		return fmt.Errorf("an invalid result for one key, which is a bug in the UDF server. One of these numbers is out of range: %d events processed (of %d sent), a state of %d bytes (limit %d), %d timers (limit %d)",
			r.Taken, len(p.Events), len(r.State), MaxState, len(r.Timers), MaxTimers)
	}
	begin := p.begin()
	now, last := begin, p.End-1 // time has reached now, and can't have passed last
	touched := p.Touched
	if r.Taken > 0 {
		now = p.Events[r.Taken-1].Place
		last, touched = max(last, now), now
	}
	if r.Taken < len(p.Events) {
		last = p.Events[r.Taken].Place
	}
	for _, row := range r.Rows {
		if row.Time < begin || row.Time > last || len(row.Values) > maxValues {
			return fmt.Errorf("an invalid output row, which is a bug in the UDF server. The row has %d bytes and the timestamp %d; want at most %d bytes, and a timestamp from %d to %d", len(row.Values), row.Time, maxValues, begin, last)
		}
		begin = row.Time
	}
	now = max(now, begin)
	names := make(map[string]bool, len(r.Timers))
	for _, t := range r.Timers {
		if t.Name == "" || len(t.Name) > MaxName || names[t.Name] || t.At < now && !(overdue && touched == now) || t.At > LastTime {
			return fmt.Errorf("an invalid timer %.40q set for %d, which is a bug in the UDF server. A timer needs a unique name of 1 to %d bytes, and a time from %d to %d", t.Name, t.At, MaxName, now, int64(LastTime))
		}
		names[t.Name] = true
	}
	slices.SortFunc(r.Timers, func(a, b Timer) int { return cmp.Or(cmp.Compare(a.At, b.At), strings.Compare(a.Name, b.Name)) })
	return nil
}

// checkReplies validates the answer to a call.
func (f *Folder) checkReplies(parts []Part, replies []Reply) error {
	if len(replies) == 0 || len(replies) > len(parts) {
		return fmt.Errorf("%w: the UDF's response covers %d keys, but the request had %d; this is a bug in the UDF server", ErrNoAnswer, len(replies), len(parts))
	}
	for i := range replies {
		if err := replies[i].check(&parts[i], f.Job.Fold.Past > 0); err != nil {
			return fmt.Errorf("%w: the UDF's response has %w", ErrNoAnswer, err)
		}
	}
	if replies[0].Taken == 0 && slices.Equal(replies[0].Timers, parts[0].Timers) {
		return fmt.Errorf("%w: the stateful UDF made no progress: it processed no event and fired no timer; this is a bug in the UDF server", ErrNoAnswer)
	}
	return nil
}
