package catalog

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
)

// A view that reads a running one begins as a copy of that job's state. Until every region is past the copy's cutover, its Lineage
// names the Upstream, and no command deletes that generation. Afterwards the two jobs have nothing to do with each other: to the copy,
// its original is as good as deleted.

// upstreamVersion is the first byte of a Lineage with an Upstream. That follows the fields of changesVersion: such a job was never rescaled.
const upstreamVersion = 5

// Copying reports whether the job still needs a generation of another job.
func (l Lineage) Copying() bool { return l.Upstream != crdt.GenerationID{} }

// OriginalOf returns the generation from which one may still take state, or the zero id. It may be deleted.
func (l Lineage) OriginalOf(id crdt.GenerationID) crdt.GenerationID {
	g, _ := l.Generation(id)
	if g.Number == 1 { // only another job can have given it state
		return l.Upstream
	}
	return g.CopyOf
}

// HasOriginal reports whether a generation is the copy of one that the catalog keeps for it.
func (l Lineage) HasOriginal(id crdt.GenerationID) bool {
	original := l.OriginalOf(id)
	_, own := l.Generation(original)
	return own || (l.Copying() && original == l.Upstream)
}

// OriginalOf is Lineage.OriginalOf for any generation.
func (r *Catalog) OriginalOf(id crdt.GenerationID) crdt.GenerationID {
	return r.lineages[r.jobOf[id]].OriginalOf(id)
}

// LiveEntry returns the entry of a generation, unless that is deleted.
func (r *Catalog) LiveEntry(id crdt.GenerationID) (Entry, bool) {
	if at := r.PositionOf(id); at > 0 && r.live[r.entries[at-1].Name].Generation == id {
		return r.live[r.entries[at-1].Name], true
	}
	return Entry{}, false
}

// CopyFrom makes the new job of a command begin with state of another job. first has the CopyOf and the Start that go with h.
func (c *JobBegin) CopyFrom(first Generation, h Inheritance) {
	own := &c.Lineage.Generations[0]
	own.CopyOf, own.Start = first.CopyOf, first.Start
	c.Lineage.Upstream, c.Lineage.Inheritances = first.CopyOf, []Inheritance{h}
}

// followUpstream puts a new job on the shards of the generation that it copies, since a slot never leaves its shard.
func (r *Catalog) followUpstream(e *Entry) error {
	upstream, live := r.LiveEntry(e.Lineage.Upstream)
	if !live || r.LineageOf(upstream).Serving().ID != upstream.Generation {
		return errors.New("the view that it reads was changed or deleted meanwhile: apply it again")
	}
	e.Pinned = job.WithShards(e.Pinned, job.PinnedShards(upstream.Pinned))
	return nil
}

// CheckUnread fails if another job is still copying one of a job's generations, or a copy of it.
func (r *Catalog) CheckUnread(name string, generations []Generation) error {
	for _, reader := range sortedLineages(r.lineages) {
		if !reader.Copying() || reader.Job == name {
			continue
		}
		for id := reader.Upstream; id != (crdt.GenerationID{}); id = r.OriginalOf(id) {
			if _, needed := (Lineage{Generations: generations}).Generation(id); needed {
				return fmt.Errorf("job %s is still copying the state of %s, which needs every region: wait until `watershed job show %[1]s` "+
					"no longer says so, or delete %[1]s first", reader.Job, name)
			}
		}
	}
	return nil
}

// checkUpstream says what is wrong with the Upstream of a Lineage.
func (l Lineage) checkUpstream() error {
	switch {
	case !l.Copying():
	case l.Rescale != nil:
		return errors.New("it is still copying the state of a view that it reads: try again when `watershed job show` no longer says so")
	case l.Generations[0].Number != 1 || l.Generations[0].CopyOf != l.Upstream:
		return errors.New("internal error: a catalog update lets the job copy another job, but not in its first version")
	}
	return nil
}
