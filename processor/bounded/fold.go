package bounded

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/bounded/internal/spill"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// stepEvents is about how many events are folded in one step of a run.
const stepEvents = 50_000

// maxFoldWarnings bounds the warnings about what a fold does. They may name a timer or a member of the state for each key.
const maxFoldWarnings = 8

// Folded is the result of a job's fold over everything that was read.
type Folded struct {
	// Refused counts the events for which the fold raised an error. They are invalid.
	Refused LeftOut
	// Warnings tell of what is likely to be a mistake, of timers that raised an error, and of those that were still set when the inputs ended.
	Warnings []string

	job    *plan.Plan
	rows   *spill.Store // by time, and by key, number and the order of their making
	made   uint64
	timers struct {
		refused, set int
		first        fold.Refusal
	}
}

// Fold folds everything that was read, instead of Rows. Time ends with the latest event, filtered ones included: later
// timers don't fire, as they would not in a region until more comes.
func (r *Run) Fold(ctx context.Context, functions fold.Caller) (*Folded, error) {
	out, err := r.fold(ctx, functions)
	return out, r.explain(r.cfg.Stage, err)
}

func (r *Run) fold(ctx context.Context, functions fold.Caller) (*Folded, error) {
	j := r.cfg.Job
	out := &Folded{job: j, rows: spill.New(r.budget.limits), Refused: LeftOut{Outcome: crdt.Invalid.String()}}
	folder, held := &fold.Folder{Job: j, Functions: functions, Warn: out.warn, MaxBytes: int(r.budget.heap / 4)}, make(map[string]fold.Held)
	all := r.progress()
	step := &fold.Step{From: fold.Start(), To: all}
	cut := func(end int64) error {
		work := step.Work()
		for _, w := range work {
			w.Held = held[string(w.Key)]
		}
		if err := folder.Fold(ctx, work, end); err != nil {
			return err
		}
		for _, w := range work {
			if held[string(w.Key)] = w.Held; w.Empty() {
				delete(held, string(w.Key))
			}
			if err := out.keep(ctx, w.Rows); err != nil {
				return err
			}
			out.take(r, w)
		}
		step = &fold.Step{From: fold.Start(), To: all}
		return nil
	}
	slots, time := r.watch(ctx, r.shard.Slots()), crdt.MinTime
	for slots.Next() {
		if slots.Slot().Time > time && step.Events >= stepEvents {
			if err := cut(time); err != nil { // the timers of other keys fire with their next event, or at the end
				return nil, err
			}
		}
		time = slots.Slot().Time
		if err := step.Add(slots.Slot().Key, slots.Cell()); err != nil {
			return nil, err
		}
	}
	if err := slots.Err(); err != nil {
		return nil, err
	}
	for key := range held {
		step.Due([]byte(key))
	}
	if err := cut(all.End); err != nil {
		return nil, err
	}
	for h := range maps.Values(held) {
		out.timers.set += len(h.Timers)
	}
	out.finish()
	return out, nil
}

// progress returns the progress that includes all events that were read.
func (r *Run) progress() fold.Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	end := crdt.MinTime
	for s, p := range r.mu.points {
		if newest := p.Newest(r.sources[s.Input].Bound); newest > crdt.MinTime {
			end = max(end, newest+1)
		}
	}
	return fold.Start().To(r.mu.points, end)
}

// keep stores a key's rows of a step.
func (f *Folded) keep(ctx context.Context, rows []fold.Row) error {
	var key, cell []byte
	for _, row := range rows {
		f.made++
		key = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(append(key[:0], row.Key...), row.Number), f.made)
		cell = row.Append(cell[:0])
		if err := f.rows.Put(ctx, crdt.Slot{Time: row.Time, Key: key}, cell); err != nil {
			return err
		}
	}
	return nil
}

// take counts what the fold has refused of a key in a step.
func (f *Folded) take(r *Run, w *fold.Work) {
	for _, x := range w.Refusals {
		if x.Event == nil {
			f.timers.refused++
			if f.timers.refused == 1 {
				f.timers.first = x
			}
			continue
		}
		f.Refused.Events++
		if f.Refused.Events > 1 {
			continue
		}
		f.Refused.Reason = fmt.Sprintf("%s refused record %d: %s", f.job.Fold.Call(), x.Event.Offset+1, x.Reason)
		for i := range r.parts {
			if slices.Contains(r.parts[i].sources, *x.Event.Source) {
				f.Refused.File = r.parts[i].File
			}
		}
	}
}

func (f *Folded) warn(what string) {
	if len(f.Warnings) < maxFoldWarnings && !slices.Contains(f.Warnings, what) {
		f.Warnings = append(f.Warnings, what)
	}
}

func (f *Folded) finish() {
	if n := f.timers.refused; n > 0 {
		f.Warnings = append(f.Warnings, fmt.Sprintf("timers for which %s raised an error: %d, such as %s", f.job.Fold.Call(), n, f.timers.first))
	}
	if n := f.timers.set; n > 0 {
		f.Warnings = append(f.Warnings, fmt.Sprintf("timers that are set for after the last event, and did not fire: %d; a later event moves time on, "+
			"also one that where filters", n))
	}
}

// Rows calls emit for each row, by time, key and number. It returns emit's error unchanged.
func (f *Folded) Rows(emit func(*rows.Row) error) error {
	if f.rows == nil {
		return nil
	}
	all := f.rows.Walk(context.Background())
	for all.Next() {
		r := wire.Reader{B: bytes.Clone(all.Cell())} // values are immutable
		made := fold.ReadRow(&r)
		row, err := made.Decode(f.job)
		if err = cmp.Or(r.Done(), err); err == nil {
			err = emit(&row)
		}
		if err != nil {
			return err
		}
	}
	return all.Err()
}
