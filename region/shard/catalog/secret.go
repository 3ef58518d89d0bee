package catalog

import (
	"io"
	"slices"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
)

// The secret of a job's row ids follows its pins wherever those are stored. A generation that an earlier release began has none.

func hasSecret(pins []job.Pinned) bool { return job.HasPin(pins, plan.FilePin) }

// AppendSecret appends that of a generation with some pins.
func AppendSecret(b []byte, pins []job.Pinned, s rowid.Secret) []byte {
	if !hasSecret(pins) {
		return b
	}
	return append(b, s[:]...)
}

// Secret decodes what AppendSecret wrote.
func (r *Reader) Secret(pins []job.Pinned) rowid.Secret {
	if !hasSecret(pins) {
		return rowid.Secret{}
	}
	return r.Take32()
}

func (c *JobApply) drawSecret(o Owner) (err error) {
	if hasSecret(c.Pinned) {
		_, err = io.ReadFull(o.Random, c.Secret[:])
	}
	return err
}

// secretFor returns the secret of a job's new generation. The one that was drawn is used only if no job of that name has ever had
// one. So the rows in a sink keep their ids even if their job is deleted and applied again.
func (r *Catalog) secretFor(name string, c *JobApply) rowid.Secret {
	if !hasSecret(c.Pinned) {
		return rowid.Secret{}
	}
	if live, ok := r.Serving(name); ok && hasSecret(live.Pinned) {
		return live.Secret
	}
	for _, e := range slices.Backward(r.entries) {
		if hasSecret(e.Pinned) && (e.Name == name || (e.Lineage != nil && e.Lineage.Job == name)) {
			return e.Secret
		}
	}
	return c.Secret
}
