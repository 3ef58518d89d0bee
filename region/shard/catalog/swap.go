package catalog

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt/wire"
)

// JobSwap is a JobBatch for a caller that has made its files of those which it has seen. It fails if they have changed since.
type JobSwap struct {
	JobBatch
	Expected []Expected
}

// Expected is the file that serves under a job's name.
type Expected struct {
	Name string
	File Digest
}

// AppendBody implements Body.
func (c *JobSwap) AppendBody(b []byte) []byte {
	return wire.AppendList(c.JobBatch.AppendBody(b), c.Expected, func(x Expected, b []byte) []byte {
		return append(wire.AppendBytes(b, x.Name), x.File[:]...)
	})
}

// ReadBody implements Body.
func (c *JobSwap) ReadBody(r *Reader) {
	c.JobBatch.ReadBody(r)
	c.Expected = wire.List(&r.Reader, maxBatchJobs, func() Expected { return Expected{r.Text(MaxName), r.Take32()} }, nil)
}

// Prepare implements Command.
func (c *JobSwap) Prepare(o Owner) (Command, error) {
	_, err := c.JobBatch.Prepare(o)
	return c, err
}

// Entry implements Command.
func (c *JobSwap) Entry(r *Catalog, d Deployment) (Entry, error) {
	head, _, err := c.entries(r, d)
	return head, err
}

func (c *JobSwap) entries(r *Catalog, d Deployment) (head Entry, rest []Entry, err error) {
	head, rest, err = c.JobBatch.entries(r, d)
	if errors.As(err, new(NoChange)) { // as when a command is repeated whose answer was lost
		return head, nil, err
	}
	for _, x := range c.Expected {
		if unmet := x.check(r); unmet != nil {
			return Entry{Generation: r.LastID()}, nil, unmet
		}
	}
	return head, rest, err
}

func (x Expected) check(r *Catalog) error {
	live, runs := r.Serving(x.Name)
	if DigestOf(live.File) != x.File {
		return fmt.Errorf("another client has created, changed or deleted job %s meanwhile: try again", x.Name)
	}
	if !runs {
		return nil
	}
	if g, replays := r.LineageOf(live).Replay(); replays {
		return fmt.Errorf("job %s is being replaced by %s: try again after the switch, or end that with `watershed job delete %[2]s`", x.Name, g.Name)
	}
	return nil
}

// FilesOf returns the job files that a command applies under their jobs' own names, or nil.
func FilesOf(c any) (files []*JobApply) {
	switch c := c.(type) {
	case *JobApply:
		return []*JobApply{c}
	case *JobApplyTagged:
		return FilesOf(&c.JobApply)
	case *JobSwap:
		return FilesOf(&c.JobBatch)
	case *JobBatch:
		for i := range c.Jobs {
			files = append(files, &c.Jobs[i].JobApply)
		}
	}
	return files
}
