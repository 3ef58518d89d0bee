package outbox

import (
	"encoding/binary"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// RevisionStep is what each correction adds to the revisions that a sink gets. No row has that many records.
const RevisionStep = sinks.Correction

// Corrections is what the outbox of a shared sink knows of the rows of its siblings, the other generations that write to the sink. It
// changes hands with the cursors.
type Corrections struct {
	// Count is how often the timeline has changed below what was planned.
	Count uint64
	// Contested holds the windows in which the sink may have a sibling's rows. The generation retracts those that it lacks.
	Contested Stretch
	// Doubt is the epoch that began without a handover, as long as a lost owner may have sent rows of keys that only it knows; else 0.
	// An outbox that Sweeps has one also if the sink is its own.
	Doubt uint64
}

// Stretch is the windows that end after one time, up to another.
type Stretch struct{ After, UpTo int64 }

// Empty reports whether it has no windows.
func (s Stretch) Empty() bool { return s.UpTo <= s.After }

// With returns the least Stretch that holds both.
func (s Stretch) With(o Stretch) Stretch {
	switch {
	case o.Empty():
		return s
	case s.Empty():
		return o
	}
	return Stretch{min(s.After, o.After), max(s.UpTo, o.UpTo)}
}

// Reach returns the greatest end that a row of a job may have now, if it was sent within the Stretch. Sessions grow.
func (s Stretch) Reach(stage *plan.Stage) int64 {
	switch stage.Window.Kind {
	case keyspace.Global:
		return crdt.MaxTime
	case keyspace.Session:
		return min(s.UpTo, crdt.MaxTime-stage.Plan.MaxSession) + stage.Plan.MaxSession
	}
	return s.UpTo
}

// Retracted returns the window end up to which the outbox needs no rows of a sibling with a job any more. The sibling's horizon waits for it.
func (o *State) Retracted(sibling *plan.Stage) int64 {
	if o.From != "" {
		return crdt.MinTime
	}
	done := o.Contested.After
	if o.Doubt == 0 {
		done = max(done, o.Full)
	}
	if o.PendingRepair.Lacks() {
		done = min(done, max(o.Contested.After, o.PendingRepair.After))
	}
	if done = o.Share.Skip(done); o.Contested.Empty() || done >= o.Contested.Reach(sibling) {
		return crdt.MaxTime
	}
	return done
}

// Edit is what a change of a timeline means for one outbox of a sink.
type Edit struct {
	After int64 // windows that end after it may have changed hands; crdt.MaxTime for none
	Count uint64
	Shown int64 // up to which siblings may have sent rows
	// From and Doubt are those of any outbox of the sink that has one.
	From  crdt.RegionID
	Doubt uint64
	// Causes and Away are those of all outboxes of the sink: a pending repair goes with its windows.
	Causes Causes
	Away   bool
}

// Follow gives the outbox another Share.
func (s *Step) Follow(share *Share, e Edit) {
	skip := s.PendingRepair.Skipped()
	count := s.Count
	s.Share = share
	s.Count = max(s.Count, e.Count)
	if e.After == crdt.MaxTime {
		s.followRepairs(Edit{After: e.After}, skip, s.Count)
		return
	}
	contested := Stretch{e.After, e.Shown}
	switch {
	case !Sweeps(s.Stage):
		s.Contested = s.Contested.With(contested)
	case s.Emits: // sweeps void the siblings' rows
		s.Shown = max(s.Shown, e.Shown)
	}
	s.Doubt = max(s.Doubt, e.Doubt)
	// An outbox that waits for a handover does not know its Shown. So all of them ask again: the former owner follows the same edit.
	if e.From != "" && s.Emits {
		s.From, s.Since = e.From, 0
	}
	if s.Planned() > e.After {
		s.rewindAbove(e.After)
	}
	s.followRepairs(e, skip, count)
}

// rewindAbove is like Rewind, but keeps the dirty rows that the cursors still cover.
func (s *Step) rewindAbove(t int64) {
	if s.Stage.Computed != nil && s.Open != nil && s.Pending > 0 && s.Oldest <= t {
		s.overflow(below(s.Oldest)) // the sink may or may not get the open batch, and no mark names its rows
		return
	}
	s.retreat(t)
	if s.Oldest > s.Partial { // else readers leave out the marks beyond the cursors
		s.wipeMarks(true)
		s.Note()
	}
	if s.Dirty() == 0 {
		return
	}
	_, end := keyspace.PrefixRange(s.key(s.Generation))
	s.Clear(s.dirtyKey(s.Generation, s.Partial+1, ""), end)
	for k := range s.dirty.index {
		if k.end > s.Partial {
			s.dirty.delete(k)
		}
	}
	s.Note()
}

// doubt notes that nobody can tell which generations have sent the windows up to shown.
func (s *Step) doubt(shown int64) {
	if s.Share != nil {
		s.Contested = s.Contested.With(Stretch{crdt.MinTime, shown})
		s.Doubt, s.Rescan = uint64(s.Epoch), 0
	}
}

// returned asks for the last search for siblings' rows after a takeover. Windows above the cursors get theirs when they are sent.
func (s *Step) returned(shown int64) {
	s.Contested = s.Contested.With(Stretch{crdt.MinTime, shown})
	if s.Planned() == crdt.MinTime {
		s.Doubt = 0
		return
	}
	s.Rescan = s.Index
}

func (c Corrections) append(b []byte) []byte {
	b = binary.AppendVarint(binary.AppendVarint(binary.AppendUvarint(b, c.Count), c.Contested.After), c.Contested.UpTo)
	return binary.AppendUvarint(b, c.Doubt)
}

func readCorrections(r *catalog.Reader) Corrections {
	return Corrections{r.Uvarint(), Stretch{r.Varint(), r.Varint()}, r.Uvarint()}
}
