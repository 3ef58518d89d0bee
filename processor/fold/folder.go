package fold

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

const (
	// callEvents and callBytes bound a call. A key without events counts as one event.
	callEvents = 4000
	callBytes  = 2 << 20
	// shrink is the factor by which a call shrinks after an unanswered one.
	shrink = 8
	// tries is how often a single event is tried.
	tries = 3
)

// ErrTooMany says that a step's rows exceed Folder.MaxBytes.
var ErrTooMany = errors.New("the stateful UDF emits too many rows to hold in memory while it processes one batch of events and timers")

// Work is one key's share of a step. Folding consumes Events and updates the other fields.
type Work struct {
	Key []byte // encoded
	Held
	Events   []crdt.Event // in the order of crdt.CompareEvents
	Rows     []Row
	Refusals []Refusal
}

// Folder calls the fold of a job.
type Folder struct {
	Job       *plan.Plan
	Functions Caller
	// CrashIsolator, if set, puts an unanswered event on trial; the event is refused if it is proved to crash the processor.
	// Without a CrashIsolator, Fold fails at that event.
	CrashIsolator CrashIsolator
	// MaxBytes bounds the rows that one Fold gathers; 0 for no bound.
	MaxBytes int
	// Unanswered, if set, is called for each unanswered call. Finding its cause can take many deadlines.
	Unanswered func(error)
	// Warn, if set, is told of what the fold does that is accepted, and is likely to be a mistake. It hears the same text again and again.
	Warn func(string)
}

// Fold advances keys to end: it folds their events, whose places are before end, fires their timers before end, and forgets
// keys that have had no event for too long. After an error the work reflects the last answer, and may be passed to Fold
// again.
func (f *Folder) Fold(ctx context.Context, work []*Work, end int64) error {
	size := 0
	for _, w := range work {
		for i := range w.Rows {
			size += w.Rows[i].Size()
		}
	}
	s := search{most: callEvents}
	for {
		for len(work) > 0 && f.part(work[0], 1, end) == nil {
			work = work[1:]
		}
		if len(work) == 0 {
			return nil
		}
		if f.MaxBytes > 0 && size > f.MaxBytes {
			return fmt.Errorf("%s: %w, more than %d bytes: check whether a timer sets itself again and again", f.Job.Fold.Call(), ErrTooMany, f.MaxBytes)
		}
		parts, of, events := f.call(work, s.most, end)
		narrow := of[0] == s.key && parts[0].begin() <= s.until
		if narrow {
			parts, events = []Part{parts[0].First()}, 1
		}
		replies, err := f.ask(ctx, parts)
		if err != nil {
			if !errors.Is(err, ErrNoAnswer) || ctx.Err() != nil {
				return fmt.Errorf("%s: %w", f.Job.Fold.Call(), err)
			}
			if s.narrow(of[0], &parts[0], events); !narrow || s.failed < tries {
				continue
			}
			if f.CrashIsolator != nil {
				replies, err = f.try(ctx, work, Case{Suspect: parts[0], Failed: err}, end)
			}
			if err != nil {
				return fmt.Errorf("stateful UDF %s failed %d times on %s: %w", f.Job.Fold.Call(), s.failed, f.show(&parts[0]), err)
			}
		}
		for i := range replies {
			size += of[i].take(&replies[i])
			f.warn(replies[i].Warnings...)
			f.warnOfTimers(of[i])
			s.suspects -= max(replies[i].Taken, 1)
		}
		s.failed = 0
		if s.suspects <= 0 {
			s.most = callEvents
		}
	}
}

func (f *Folder) warn(warnings ...string) {
	for _, w := range warnings {
		if f.Warn != nil {
			f.Warn(f.Job.Fold.Call() + ": " + w)
		}
	}
}

// warnOfTimers warns of a key's last timer if the key is forgotten before it.
func (f *Folder) warnOfTimers(w *Work) {
	n := len(w.Timers)
	if n > 0 && w.Timers[n-1].At >= later(w.Touched, f.Job.Fold.ForgetAfter) {
		f.warn(fmt.Sprintf("the timer %q is set beyond fold.forget_after, and is dropped with its key unless another event comes in time: "+
			"raise forget_after", w.Timers[n-1].Name))
	}
}

// search narrows down which event or timer gets no answer.
type search struct {
	most     int // events in the next call
	suspects int // one of this many events may be the unanswered one
	failed   int // calls in a row of one event at most
	// Events and timers of this key are sent one by one, up to a time.
	key   *Work
	until int64
}

// narrow records an unanswered call: the key and part that it began with, and how many events it had.
func (s *search) narrow(key *Work, first *Part, events int) {
	if events > 1 {
		s.most, s.suspects = max(events/shrink, 1), events
		return
	}
	s.failed++
	if key != s.key || first.End > s.until {
		s.key, s.until = key, first.End
	}
}

// ask makes one call, and checks its answer.
func (f *Folder) ask(ctx context.Context, parts []Part) ([]Reply, error) {
	replies, err := f.Functions.CallFold(ctx, f.Job, parts)
	if err == nil {
		err = f.checkReplies(parts, replies)
	}
	if f.Unanswered != nil && errors.Is(err, ErrNoAnswer) {
		f.Unanswered(fmt.Errorf("the call to stateful UDF %s failed and is retried: %w", f.Job.Fold.Call(), err))
	}
	return replies, err
}

// call returns the next call's parts, the work that each belongs to, and how many events they count as.
func (f *Folder) call(work []*Work, most int, end int64) (parts []Part, of []*Work, events int) {
	size := 0
	for _, w := range work {
		p := f.part(w, most-events, end)
		if p == nil {
			continue
		}
		size += len(p.Key) + len(p.State) + len(p.Timers)*(MaxName+16)
		for i := range p.Events {
			if size > callBytes && i > 0 {
				p = f.part(w, i, end)
				break
			}
			size += len(p.Events[i].Values) + 8*len(f.Job.Fold.Takes) + 16
		}
		parts, of = append(parts, *p), append(of, w)
		if events += max(len(p.Events), 1); events >= most || size > callBytes {
			break
		}
	}
	return parts, of, events
}

// part returns a key's next part, with at most the given number of events, or nil if there is nothing to do. It forgets the
// key when the key expires, so a part never extends beyond that time.
func (f *Folder) part(w *Work, most int, end int64) *Part {
	keep := f.Job.Fold.ForgetAfter
	next := end - 1 // the last time before the next event is folded
	if len(w.Events) > 0 {
		next = w.Events[0].Place
	}
	if gone := later(w.Touched, keep); !w.Empty() && gone <= next {
		if w.firstTimer() < gone {
			return w.part(nil, gone)
		}
		f.warnOfTimers(w)
		w.Held = Held{}
	}
	if len(w.Events) == 0 {
		if w.firstTimer() >= end {
			return nil
		}
		return w.part(nil, end)
	}
	n := 1
	for n < min(most, len(w.Events)) && w.Events[n].Place < later(w.Events[n-1].Place, keep) {
		n++
	}
	if n < len(w.Events) {
		end = w.Events[n].Place
	}
	return w.part(w.Events[:n], min(end, later(w.Events[n-1].Place, keep)))
}

func (w *Work) part(events []crdt.Event, end int64) *Part {
	return &Part{Key: w.Key, State: w.State, Timers: w.Timers, Events: events, End: end, Touched: w.Touched}
}

// take records a checked reply, and returns the size of its rows.
func (w *Work) take(r *Reply) (size int) {
	if r.Taken > 0 {
		w.Touched, w.Events = w.Events[r.Taken-1].Place, w.Events[r.Taken:]
	}
	w.State, w.Timers, w.Refusals = r.State, r.Timers, append(w.Refusals, r.Refusals...)
	for _, row := range r.Rows {
		row.Key, row.Number = w.Key, 0
		if n := len(w.Rows); n > 0 && w.Rows[n-1].Time == row.Time {
			row.Number = w.Rows[n-1].Number + 1
		}
		w.Rows, size = append(w.Rows, row), size+row.Size()
	}
	return size
}

// show describes a part of at most one event, for messages.
func (f *Folder) show(p *Part) string {
	values, _ := f.Job.First().DecodeKey(p.Key) // the call has decoded it before
	key := rows.NewJSON(f.Job.First()).AppendKey(nil, values)
	if len(p.Events) == 0 {
		return fmt.Sprintf("the timer %q of the key %.200s", p.Timers[0].Name, key)
	}
	return fmt.Sprintf("the event at %s offset %d, of the key %.200s", p.Events[0].Source, p.Events[0].Offset, key)
}
