package catalog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
)

// Both commands here compare and swap: their Lineage has the At of the one that it was made from. So the catalog only checks that
// an edit is valid, and the rules of pauses, replays and switches are no part of a format.

// ErrEdited refuses an edit that was made from an earlier Lineage.
var ErrEdited = errors.New("the job has changed meanwhile")

// SetLineage replaces a job's Lineage. It deletes the generations that the new one lacks.
type SetLineage struct {
	Epoch   uint64 // of the owner
	Lineage Lineage
}

// AppendBody appends the command's encoding.
func (c *SetLineage) AppendBody(b []byte) []byte {
	return c.Lineage.AppendTo(binary.AppendUvarint(b, c.Epoch))
}

// ReadBody decodes what AppendBody wrote.
func (c *SetLineage) ReadBody(r *Reader) { c.Epoch, c.Lineage = r.Uvarint(), r.Lineage() }

// Prepare implements Command.
func (c *SetLineage) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *SetLineage) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry implements Command. It adds an entry even if nothing differs: that gives the Lineage a new At.
func (c *SetLineage) Entry(r *Catalog, _ Deployment) (Entry, error) {
	e, next := r.Next(c.Epoch, JobSet), c.Lineage.Clone()
	before, ok := r.Lineage(next.Job)
	if !ok || before.At != next.At {
		return Entry{}, ErrEdited
	}
	e.Name, e.Lineage, next.At = next.Job, &next, e.Generation
	deleted := lists.Filter(before.Generations, func(g Generation) bool {
		_, stays := next.Generation(g.ID)
		return !stays
	})
	return e, errors.Join(next.check(), keptFrom(before, next.Generations), r.CheckUnread(next.Job, deleted))
}

// keptFrom fails unless each generation is one of a Lineage, and differs only in what may change.
func keptFrom(before Lineage, list []Generation) error {
	for _, g := range list {
		if was, ok := before.Generation(g.ID); !ok || was.Number != g.Number || was.Name != g.Name || was.Start != g.Start {
			return fmt.Errorf("internal error: a catalog update refers to the job version %s, which does not match any existing version of the job", g.Label())
		}
	}
	return nil
}

// JobBegin begins a generation together with its job's Lineage: a replay, or a new job that has a start. The new generation is
// the Lineage's last, and has no ID yet. The Lineage of a new job has no At and no Timeline.
type JobBegin struct {
	JobApplyTagged // its Name is the generation's
	Lineage        Lineage
}

// AppendBody appends the command's encoding. Before Prepare it has no tag.
func (c *JobBegin) AppendBody(b []byte) []byte {
	return c.Lineage.AppendTo(append(c.JobApply.AppendBody(b), c.Tag[:]...))
}

// ReadBody decodes what AppendBody wrote.
func (c *JobBegin) ReadBody(r *Reader) {
	c.JobApply.ReadBody(r)
	copy(c.Tag[:], r.Take(len(c.Tag)))
	c.Lineage = r.Lineage()
}

// Prepare checks the job's file, and draws its tag and its secret.
func (c *JobBegin) Prepare(o Owner) (Command, error) {
	j, err := job.Load(c.Name, c.File, c.Pinned)
	if err != nil || j.Name != c.Lineage.Job {
		return nil, errors.New("the job file is invalid on this node, or is read differently than on the node that submitted it: check that all nodes run the same version of watershed, and submit the file again")
	}
	c.Epoch = o.Epoch
	_, err = io.ReadFull(o.Random, c.Tag[:])
	return c, errors.Join(err, c.drawSecret(o))
}

// Entry implements Command.
func (c *JobBegin) Entry(r *Catalog, d Deployment) (Entry, error) {
	e, next := r.Next(c.Epoch, JobAdded), c.Lineage.Clone()
	before, runs := r.Lineage(next.Job)
	kept := len(next.Generations) - 1
	if runs && before.At != next.At || !runs && next.At != (crdt.GenerationID{}) {
		return Entry{}, ErrEdited
	}
	if kept < 0 || next.Generations[kept].Name != c.Name || runs == (c.Name == next.Job) {
		return Entry{}, fmt.Errorf("internal error: invalid name %s for a version of job %s: the first version must have the job's name, and later versions must not", c.Name, next.Job)
	}
	if _, taken := r.live[c.Name]; taken || r.lineages[c.Name].Job != "" {
		return Entry{}, fmt.Errorf("the name %s is already used by another job, or by a version of one: `watershed job list` shows the names in use", c.Name)
	}
	if runs && kept != len(before.Generations) {
		return Entry{}, errors.New("internal error: one catalog command can't both add a version of the job and delete another")
	}
	next.At, next.Generations[kept].ID = e.Generation, e.Generation
	for i, b := range next.Borrowed {
		next.Borrowed[i].Generation = cmp.Or(b.Generation, e.Generation)
	}
	for i, h := range next.Inheritances {
		next.Inheritances[i].Generation = cmp.Or(h.Generation, e.Generation)
	}
	if !runs {
		next.Timeline = Timeline{{crdt.MinTime, e.Generation}}
	}
	e.Name, e.File, e.Meaning, e.Tag, e.Lineage = c.Name, bytes.Clone(c.File), c.Meaning, c.Tag, &next
	e.Pinned = r.place(next.Job, c.Pinned, d.Shards)
	e.Secret = r.secretFor(next.Job, &c.JobApply)
	if !runs && next.Copying() {
		if err := r.followUpstream(&e); err != nil {
			return Entry{}, err
		}
	}
	if err := r.beginRescale(e, d.Shards); err != nil {
		return Entry{}, err
	}
	return e, errors.Join(next.check(), keptFrom(before, next.Generations[:kept]))
}

// TellLineages tells a shard of every stored Lineage, and of the shelved generations. One command has both, since a generation
// without its Lineage would send all its windows.
type TellLineages struct {
	At       crdt.GenerationID   // see AsOf
	Lineages []Lineage           // by job
	Shelved  []crdt.GenerationID // in order
}

// AppendBody appends the command's encoding.
func (t *TellLineages) AppendBody(b []byte) []byte {
	b = wire.AppendList(append(b, t.At[:]...), t.Lineages, Lineage.AppendTo)
	if len(t.Shelved) == 0 {
		return b
	}
	return AppendIDs(b, t.Shelved)
}

// ReadBody decodes what AppendBody wrote.
func (t *TellLineages) ReadBody(r *Reader) {
	t.At = r.Take16()
	t.Lineages = wire.List(&r.Reader, MaxSources, r.storedLineage, func(a, b Lineage) int { return strings.Compare(a.Job, b.Job) })
	if r.Err != nil || len(r.B) == 0 {
		return
	}
	t.Shelved = r.IDs()
	if len(t.Shelved) == 0 {
		r.Fail("an empty list of shelved generations")
	}
}

// Fill implements Tell.
func (t *TellLineages) Fill(r *Catalog, at crdt.GenerationID) {
	t.At, t.Lineages = at, sortedLineages(r.lineages)
	for _, e := range r.Shelved(JobAdded) {
		t.Shelved = append(t.Shelved, e.Generation)
	}
}

// AsOf implements Tell.
func (t *TellLineages) AsOf() crdt.GenerationID { return t.At }

// Empty implements Tell.
func (t *TellLineages) Empty() bool { return len(t.Lineages) == 0 && len(t.Shelved) == 0 }

// Shelves reports whether a generation is shelved.
func (t *TellLineages) Shelves(id crdt.GenerationID) bool {
	_, found := slices.BinarySearchFunc(t.Shelved, id, compareIDs)
	return found
}

// Named returns the Lineage of a job, or nil.
func (t *TellLineages) Named(name string) *Lineage {
	i, found := slices.BinarySearchFunc(t.Lineages, name, func(l Lineage, name string) int { return strings.Compare(l.Job, name) })
	if !found {
		return nil
	}
	return &t.Lineages[i]
}

// Of returns the Lineage of a job if it has the generation, and else nil.
func (t *TellLineages) Of(name string, id crdt.GenerationID) *Lineage {
	l := t.Named(name)
	if l == nil {
		return nil
	}
	if _, has := l.Generation(id); !has {
		return nil
	}
	return l
}
