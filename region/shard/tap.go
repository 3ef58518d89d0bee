package shard

import (
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// tapBytes bounds the marks that wait in a Tap.
const tapBytes = 8 << 20

// ErrMissed says that a Tap can't tell what has changed: too much has, or cells were replaced. The Tap goes on from there.
var ErrMissed = errors.New("a watch on a job's rows missed some changes, because too many rows changed at once or the shard's state was replaced. The rows must be read again")

// Tap follows a last stage that is not stored, for watchers. It is to them what marks and views are to an outlet, in memory.
// One goroutine uses it, and must close it.
type Tap struct {
	m          *Machine
	generation crdt.GenerationID
	// The rest is guarded by m.mu.
	shown  int64     // the end of the last window that the stage had at the last look
	before *Snapshot // from before the first change since then; else nil
	marks  outbox.MarkList
	memory budget.Reservation // for both
	all    bool               // any row of a virtual stage may have changed, whatever the marks say
	missed bool
}

// Tap returns one for the last stage of a generation, from now on.
func (s *Snapshot) Tap(id crdt.GenerationID) *Tap {
	m := s.machine
	m.mu.Lock()
	defer m.mu.Unlock()
	t := &Tap{m: m, generation: id, memory: budget.In(m.o.Memory), shown: lastShown(m.State().Generation(id).Result())}
	m.mu.taps = append(m.mu.taps, t)
	return t
}

func lastShown(g *StageView) int64 {
	switch {
	case g == nil:
		return crdt.MinTime
	case g.Spec.Window.Kind == keyspace.Global:
		return outbox.GlobalEnd
	case g.Plan.FlowOf(1).Ahead:
		return g.lastComputed()
	}
	return min(g.Partial, outbox.GlobalEnd-1)
}

// Close ends the Tap.
func (t *Tap) Close() error {
	t.m.mu.Lock()
	defer t.m.mu.Unlock()
	t.m.mu.taps = slices.DeleteFunc(t.m.mu.taps, func(other *Tap) bool { return other == t })
	return t.miss()
}

func (t *Tap) miss() (err error) {
	if t.before != nil {
		err = t.before.Close()
	}
	t.before, t.marks, t.all, t.missed = nil, outbox.MarkList{}, false, true
	t.memory.Release()
	return err
}

// missTaps is for a state that commands have not led to. m.mu is held.
func (m *Machine) missTaps() (err error) {
	for _, t := range m.mu.taps {
		err = errors.Join(err, t.miss())
	}
	return err
}

// note takes a command, before the store has it. m.mu is held.
func (t *Tap) note(v *invalidation) (err error) {
	g, id := v.before.Generation(t.generation), stageID{t.generation, 0}
	switch {
	case t.missed || g == nil:
	case g.Plan.Last().Virtual != nil:
		if t.noteVirtual(g, v); t.marks.Size() > tapBytes {
			return t.miss()
		}
	default:
		if v.of(id).rewound {
			return t.miss()
		}
		for deltas := range v.changes(id) {
			if t.marks.Add(g.Plan.First(), deltas, t.shown); t.marks.Size() > tapBytes {
				return t.miss()
			}
		}
	}
	if t.before == nil && (t.all || t.marks.Size() > 0) {
		t.before, err = t.m.snapshot()
	}
	if t.before != nil && !t.fits() {
		return t.miss()
	}
	return err
}

// fits counts the marks, and the memtables that the earlier view keeps alive, against the memory of reads. As for any read, the first
// sliceStep is free. A memtable that several taps keep counts for the first of them.
func (t *Tap) fits() bool {
	var views []*keyspace.View
	for _, other := range t.m.mu.taps[:slices.Index(t.m.mu.taps, t)+1] {
		if other.before != nil {
			views = append(views, other.before.view)
		}
	}
	pinned := t.m.o.Store.Pinned(views)
	return len(pinned) == len(views) && t.memory.Resize(max(pinned[len(views)-1]+int64(t.marks.Size())-sliceStep, 0))
}

// noteVirtual marks what a command changes of a virtual last stage. No marks tell what an Install, a seal or a truncate does.
func (t *Tap) noteVirtual(g *Generation, v *invalidation) {
	last := g.Plan.Last()
	for _, of := range last.MadeOf() {
		id := stageID{g.ID, of.Number}
		t.all = t.all || v.of(id).rewound
		for deltas := range v.changes(id) {
			t.all = t.all || hasSweep(deltas)
			if t.all {
				break
			}
			for mark := range marksOf(last, of, deltas) {
				t.marks.AddKey(mark)
			}
		}
	}
}

// awaitsCut reports whether the job is consistent, and between two cuts. m.mu is held.
func (t *Tap) awaitsCut() bool {
	g := t.m.State().Generation(t.generation)
	return g != nil && g.Plan.Consistent && g.ShownCut() == 0
}

// Moved reports whether Look has anything to tell.
func (t *Tap) Moved() bool {
	t.m.mu.Lock()
	defer t.m.mu.Unlock()
	if t.awaitsCut() {
		return false
	}
	return t.missed || t.before != nil || lastShown(t.m.State().Generation(t.generation).Result()) > t.shown
}

// News is the present state, with what a Tap has gathered. It must be closed.
type News struct {
	*Snapshot
	of Tap
}

// Look returns the news since the last call, or nil while a consistent job is between two cuts. It fails with ErrClosed.
func (t *Tap) Look() (*News, error) {
	t.m.mu.Lock()
	defer t.m.mu.Unlock()
	if t.awaitsCut() {
		return nil, nil
	}
	now, err := t.m.snapshot()
	if err != nil {
		return nil, err
	}
	news := &News{now, *t}
	*t = Tap{m: t.m, generation: t.generation, memory: budget.In(t.m.o.Memory), shown: lastShown(now.Generation(t.generation).Result())}
	return news, nil
}

// Close releases the views.
func (n *News) Close() error { return errors.Join(n.of.miss(), n.Snapshot.Close()) }

// Changed calls each with the rows that have changed or closed, or have become complete after a watermark, and with those that are gone
// as Hidden ones. It fails with ErrMissed.
func (n *News) Changed(g *StageView, watermark int64, each func(*rows.Row) error) error {
	t := &n.of
	if t.missed {
		return ErrMissed
	}
	if t.before != nil {
		past := Past{Snapshot: t.before, Stage: t.before.Generation(g.ID).Result(), Exact: true}
		if g.Spec.Virtual != nil {
			return n.tappedChanges(past, g, each)
		}
		pages := n.pagesOf(g, t.shown, func(marks []rows.ChangeMark) error {
			return n.Corrections(past, g, marks, func(row *rows.Row) error {
				if !row.Hidden && !row.Global() && row.End > watermark && row.Complete { // it comes with its window
					return nil
				}
				return each(row)
			})
		})
		if err := pages.ReadList(&t.marks); err != nil {
			return err
		}
	}
	if g.Spec.Window.Kind == keyspace.Global {
		return nil
	}
	if err := n.Rows(g, rows.Span{From: watermark, To: min(g.Watermark, t.shown)}, each); err != nil {
		return err
	}
	return n.Rows(g, rows.Span{From: t.shown, To: lastShown(g)}, each)
}
