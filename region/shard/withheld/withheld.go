// Package withheld reports the rows of a shard that exceed a limit, for as long as they do. DESIGN.md describes what happens to them.
package withheld

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	// noteName is that of the shard's note, from which the next leader learns where to look.
	noteName = "withheld"
	// maxEntry bounds the bytes of one stage in it.
	maxEntry = 64
)

// Replica is the leading replica of a shard.
type Replica interface {
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	TakeSuspects() map[shard.Withholder]shard.Suspects
	Propose(context.Context, shard.Command) (shard.Result, error)
}

// Watch follows the withheld rows of a shard while one replica leads it. It is not safe for concurrent use.
type Watch struct {
	replica  Replica
	stages   map[shard.Withholder]shard.Suspects
	revision uint64 // of the note that it has taken up
}

// NewWatch returns the Watch of a new leader.
func NewWatch(r Replica) *Watch {
	return &Watch{replica: r, stages: map[shard.Withholder]shard.Suspects{}}
}

// Look lists the stages that have a withheld row. After an error it lists those that it knows of, and the next call tries again.
// Its reads pay to the context's pace.Share.
func (w *Watch) Look(ctx context.Context) (list []stall.Observation, err error) {
	if note := w.replica.State().Note(noteName); note.Revision != w.revision {
		w.revision, err = note.Revision, w.decode(note.Value)
	}
	for id, found := range w.replica.TakeSuspects() {
		w.stages[id] = w.stages[id].Merge(found)
	}
	if len(w.stages) > 0 {
		err = errors.Join(err, w.recheck(ctx))
	}
	st := w.replica.State()
	for _, id := range w.ids() {
		if g, row := st.Generation(id.Generation).Stage(id.Number), w.stages[id].Row; g != nil && row != nil {
			list = append(list, stall.Observation{
				Part: stall.Part{Work: stall.Work{Generation: g.ID, Kind: stall.Withheld, Subject: g.Spec.Original().Label()}, Number: uint64(id.Number)},
				Due:  1, Stuck: true, Cause: row.Explain(g.Spec.Key),
				What: "sinks and queries lack a row, because " + row.Limit.String(),
			})
		}
	}
	return list, errors.Join(err, w.store(ctx))
}

// recheck keeps the stages that still have such a row.
func (w *Watch) recheck(ctx context.Context) (err error) {
	snap, err := w.replica.Snapshot()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	for id, x := range w.stages {
		g := snap.Generation(id.Generation).Stage(id.Number)
		if g == nil {
			delete(w.stages, id)
			continue
		}
		edges := lists.Filter(g.Plan.AllEdges(), func(e plan.Edge) bool { return e.From == id.Number })
		w.stages[id], err = snap.Recheck(g, edges, x, pace.NewMeter(ctx).Check)
		if err != nil {
			return fmt.Errorf("check whether rows of job %s still exceed a limit: %w", g.Plan.Name, err)
		}
		if w.stages[id].Row == nil {
			delete(w.stages, id)
		}
	}
	return nil
}

func (w *Watch) ids() []shard.Withholder {
	return slices.SortedFunc(maps.Keys(w.stages), func(a, b shard.Withholder) int {
		return cmp.Or(bytes.Compare(a.Generation[:], b.Generation[:]), a.Number-b.Number)
	})
}

// store writes the windows of each stage into the note, if they have changed. It has no keys.
func (w *Watch) store(ctx context.Context) error {
	var value []byte
	for _, id := range w.ids() {
		if len(value)+maxEntry <= shard.MaxNote {
			value = append(value, id.Generation[:]...)
			value = wire.AppendBytes(binary.AppendUvarint(value, uint64(id.Number)), w.stages[id].AppendTo(nil))
		}
	}
	st := w.replica.State()
	if st.Format < format.Newest || bytes.Equal(value, st.Note(noteName).Value) {
		return nil
	}
	res, err := w.replica.Propose(ctx, &shard.Note{Name: noteName, Revision: w.revision, Value: value})
	if err == nil && res.Code.Accepted() { // otherwise the next look takes up the other note
		w.revision++
	}
	return err
}

// decode adds the stages of a note.
func (w *Watch) decode(value []byte) error {
	r := wire.Reader{B: value}
	for len(r.B) > 0 && !r.Failed() {
		id := shard.Withholder{Generation: r.Take16(), Number: int(r.Uint32())}
		var noted shard.Suspects
		if err := noted.Decode(r.Take(r.Size())); err != nil {
			return err
		}
		w.stages[id] = w.stages[id].Merge(noted)
	}
	return r.Done()
}
