package catalog

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
)

// Tag is the random part of the names that a job's transactions and consumer groups have in Kafka. Without it two
// deployments of one name would use the same names and fence each other. It is drawn when a job is applied and is stored in
// the job's catalog entries, so that all regions have it. A stored job may have none, the zero Tag.
type Tag [8]byte

// Suffix returns the end of such a name, after the generation or the job.
func (t Tag) Suffix() string {
	if t == (Tag{}) {
		return ""
	}
	return "-" + hex.EncodeToString(t[:])
}

// tagged is set in the stored number of an entry's op where a tag ends the entry.
const tagged = 1 << 7

// Tag takes a tag.
func (r *Reader) Tag() (t Tag) {
	if copy(t[:], r.Take(len(t))); t == (Tag{}) {
		r.Fail("an empty tag")
	}
	return t
}

// Tag returns the tag of a generation; not known where this copy of the catalog has yet to hear of the generation.
func (r *Catalog) Tag(id crdt.GenerationID) (t Tag, known bool) {
	at := r.PositionOf(id)
	if at == 0 || r.entries[at-1].Generation != id {
		return t, false
	}
	return r.entries[at-1].Tag, true
}

// Means reports whether a plan gives the same results as the entry's file.
func (e Entry) Means(j *plan.Plan) bool {
	own, err := job.Load(e.Name, e.File, e.Pinned)
	return err == nil && own.Meaning() == j.Meaning()
}

// MeaningOf returns the Meaning of the command that applies a plan. It is that of the serving generation exactly if that Means the plan.
// Another build may have computed the stored one, so it is only ever compared with itself.
func (r *Catalog) MeaningOf(j *plan.Plan) [32]byte {
	live, runs := r.Serving(j.Name)
	meaning := j.Meaning()
	switch {
	case runs && live.Means(j):
		return live.Meaning
	case runs && meaning == live.Meaning: // the job has been cut over to other defaults, and the file names its former ones
		meaning[0] ^= 1
	}
	return meaning
}

// ErrNeedsStart refuses a JobApply that would begin a job with a start.
var ErrNeedsStart = errors.New("a job with a start begins with its lineage")

// JobApply adds a job to the catalog.
type JobApply struct {
	Epoch   uint64 // of the owner
	Name    string
	File    []byte
	Meaning [32]byte // see Catalog.MeaningOf
	Pinned  []job.Pinned
	Secret  rowid.Secret // drawn by Prepare
}

func (c *JobApply) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(binary.AppendUvarint(b, c.Epoch), c.Name)
	b = append(wire.AppendBytes(b, c.File), c.Meaning[:]...)
	return AppendSecret(AppendPins(b, c.Pinned), c.Pinned, c.Secret)
}

func (c *JobApply) ReadBody(r *Reader) {
	c.Epoch, c.Name, c.File = r.Uvarint(), r.Text(MaxName), r.Bytes(MaxFile)
	c.Meaning, c.Pinned = r.Take32(), r.Pins()
	c.Secret = r.Secret(c.Pinned)
}

// Pins implements Pinning.
func (c *JobApply) Pins() (string, []job.Pinned) { return c.Name, c.Pinned }

// HasStart reports whether the job needs the time at which it is applied.
func (c *JobApply) HasStart() bool { return job.PinsAStart(c.Pinned) }

// Prepare checks the job's file, and draws its tag and its secret.
func (c *JobApply) Prepare(o Owner) (Command, error) {
	j, err := job.Load(c.Name, c.File, c.Pinned)
	if err != nil || j.Name != c.Name {
		return nil, errors.New("the job file is invalid on this node, or is read differently than on the node that submitted it: check that all nodes run the same version of watershed, and apply the file again")
	}
	c.Epoch = o.Epoch
	withTag := &JobApplyTagged{JobApply: *c}
	_, err = io.ReadFull(o.Random, withTag.Tag[:])
	return withTag, errors.Join(err, withTag.drawSecret(o))
}

// Raise implements Command.
func (c *JobApply) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry adds the job, or gives it another file of the same meaning.
func (c *JobApply) Entry(r *Catalog, d Deployment) (Entry, error) { return c.entry(r, d, Tag{}) }

func (c *JobApply) entry(r *Catalog, d Deployment, tag Tag) (Entry, error) {
	e := r.Next(c.Epoch, JobAdded)
	e.Name, e.File, e.Meaning, e.Pinned, e.Tag = c.Name, bytes.Clone(c.File), c.Meaning, c.Pinned, tag
	live, ok := r.Serving(c.Name)
	switch other, taken := r.Job(c.Name); {
	case !ok && taken:
		return other, fmt.Errorf("the name %s is already used by a version of job %s: choose another name", c.Name, r.LineageOf(other).Job)
	case !ok && c.HasStart():
		return Entry{}, ErrNeedsStart
	case !ok:
		e.Pinned, e.Secret = r.place(c.Name, c.Pinned, d.Shards), r.secretFor(c.Name, c)
		return e, nil
	case live.Meaning != c.Meaning:
		return live, errors.New("a job with this name is already running with different settings that affect its results: change it with watershed job replay, or use another name")
	case bytes.Equal(live.File, c.File):
		return live, NoChange{}
	case r.Rescale(live.Generation).Pending(): // the new generation would keep the earlier file
		return live, r.LineageOf(live).ErrRescaling()
	}
	e.Op, e.Name, e.Generation, e.Pinned = JobUpdated, live.Name, live.Generation, updated(live.Pinned, c.Pinned)
	e.Tag = live.Tag
	e.Secret = live.Secret
	return e, nil
}

// JobApplyTagged is a JobApply whose job gets a tag, if it is a new one.
type JobApplyTagged struct {
	JobApply
	Tag Tag
}

func (c *JobApplyTagged) AppendBody(b []byte) []byte {
	return append(c.JobApply.AppendBody(b), c.Tag[:]...)
}

func (c *JobApplyTagged) ReadBody(r *Reader) {
	c.JobApply.ReadBody(r)
	c.Tag = r.Tag()
}

// Prepare fails: only JobApply.Prepare makes this command, after it has checked the file.
func (c *JobApplyTagged) Prepare(Owner) (Command, error) {
	return nil, errors.New("internal error: a request to apply a job already carries the job's random id, which only the catalog may assign")
}

// Entry is that of JobApply, with the tag.
func (c *JobApplyTagged) Entry(r *Catalog, d Deployment) (Entry, error) { return c.entry(r, d, c.Tag) }

// JobDelete removes a job from the catalog.
type JobDelete struct {
	Epoch uint64
	Name  string
}

func (c *JobDelete) AppendBody(b []byte) []byte {
	return wire.AppendBytes(binary.AppendUvarint(b, c.Epoch), c.Name)
}

func (c *JobDelete) ReadBody(r *Reader) {
	c.Epoch, c.Name = r.Uvarint(), r.Text(MaxName)
}

// Prepare implements Command.
func (c *JobDelete) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *JobDelete) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry deletes the job if it is live, with all its generations.
func (c *JobDelete) Entry(r *Catalog, _ Deployment) (Entry, error) {
	live, ok := r.Serving(c.Name)
	if !ok {
		return Entry{}, NoChange{"there is no such job"}
	}
	if err := r.CheckUnread(c.Name, r.LineageOf(live).Generations); err != nil {
		return Entry{}, err
	}
	e := r.ending(live, c.Epoch, JobDeleted)
	if _, stored := r.lineages[c.Name]; stored {
		e.Lineage = &Lineage{Job: c.Name, At: e.ID()}
	}
	return e, nil
}

// enterJob applies an entry about a job. What the region has recorded of a deleted job stays: if a fork brings the job back,
// its first points stand.
func (r *Catalog) enterJob(e Entry) {
	if e.Op == JobDeleted {
		delete(r.live, e.Name)
		r.shelve(e.Generation, e)
	} else {
		r.live[e.Name] = e
	}
}
