package catalog

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
)

var errStarted = errors.New("the job can't be rolled back: it has already started, and may have written rows to its sinks. To remove it anyway, use `watershed job delete`")

// JobUndo takes back the entry that gave a job its file, if that is still the job's last. A changed job gets its earlier file, and a new
// one is deleted if it is still prepared.
type JobUndo struct {
	Epoch uint64 // of the owner
	Name  string
	At    crdt.GenerationID // the entry's id
}

// AppendBody appends the command's encoding.
func (c *JobUndo) AppendBody(b []byte) []byte {
	return append(wire.AppendBytes(binary.AppendUvarint(b, c.Epoch), c.Name), c.At[:]...)
}

// ReadBody decodes what AppendBody wrote.
func (c *JobUndo) ReadBody(r *Reader) {
	c.Epoch = r.Uvarint()
	c.Name = r.Text(MaxName)
	c.At = r.Take16()
}

// Prepare implements Command.
func (c *JobUndo) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *JobUndo) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry is that of a JobApply or a JobDelete.
func (c *JobUndo) Entry(r *Catalog, d Deployment) (Entry, error) {
	live, ok := r.Serving(c.Name)
	if !ok || live.ID() != c.At {
		return Entry{}, ErrEdited
	}
	if e, changed := r.Replaced(live); changed {
		return (&JobApply{Epoch: c.Epoch, Name: c.Name, File: e.File, Meaning: e.Meaning, Pinned: e.Pinned}).Entry(r, d)
	}
	if !r.LineageOf(live).Prepared() {
		return Entry{}, errStarted
	}
	return (&JobDelete{Epoch: c.Epoch, Name: c.Name}).Entry(r, d)
}

// Replaced returns the entry whose file a later one of r has replaced, unless that one began its generation.
func (r *Catalog) Replaced(later Entry) (Entry, bool) {
	for _, e := range slices.Backward(r.entries[:later.Position-1]) {
		if e.Generation == later.Generation && (e.Op == JobAdded || e.Op == JobUpdated) {
			return e, true
		}
	}
	return Entry{}, false
}
