package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/job"
)

// Bounds of a JobBatch. Its entries reach another region in one message, and in one command.
const (
	maxBatchJobs  = 1000
	maxBatchBytes = 8 << 20
)

// JobBatch applies several jobs, all or none.
type JobBatch struct {
	Epoch uint64     // of the owner
	Jobs  []JobBegin // each is taken as a JobApply, unless it is new and has a start or an upstream, or AcceptsLoss
}

// AppendBody appends the command's encoding.
func (c *JobBatch) AppendBody(b []byte) []byte {
	return wire.AppendList(binary.AppendUvarint(b, c.Epoch), c.Jobs, func(j JobBegin, b []byte) []byte { return j.AppendBody(b) })
}

// ReadBody decodes what AppendBody wrote.
func (c *JobBatch) ReadBody(r *Reader) {
	c.Epoch = r.Uvarint()
	c.Jobs = wire.List(&r.Reader, maxBatchJobs, func() (j JobBegin) {
		j.ReadBody(r)
		return j
	}, nil)
}

// Fits reports whether the catalog takes a batch of this size.
func (c *JobBatch) Fits() bool {
	size := 0
	for _, j := range c.Jobs {
		size += len(j.File)
	}
	return len(c.Jobs) <= maxBatchJobs && size <= maxBatchBytes
}

// Pins implements Pinning, for the job that needs the highest format.
func (c *JobBatch) Pins() (name string, pins []job.Pinned) {
	for _, j := range c.Jobs {
		if FormatOf(j.Pinned) >= FormatOf(pins) {
			name, pins = j.Pins()
		}
	}
	return name, pins
}

// Prepare checks each job's file, and draws its tag.
func (c *JobBatch) Prepare(o Owner) (Command, error) {
	if !c.Fits() {
		return nil, fmt.Errorf("too many jobs to apply at once: the limit is %d jobs, with files of %d bytes in total. Apply them in smaller groups", maxBatchJobs, maxBatchBytes)
	}
	c.Epoch = o.Epoch
	for i := range c.Jobs {
		if _, err := c.Jobs[i].Prepare(o); err != nil {
			return nil, fmt.Errorf("%s: %w", c.Jobs[i].Name, err)
		}
	}
	return c, nil
}

// Raise implements Command.
func (c *JobBatch) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry returns the entry that begins the batch. With an error it names the catalog's last entry, by which the batch was judged.
func (c *JobBatch) Entry(r *Catalog, d Deployment) (Entry, error) {
	head, _, err := c.entries(r, d)
	return head, err
}

func (c *JobBatch) entries(r *Catalog, d Deployment) (head Entry, rest []Entry, _ error) {
	last := Entry{Generation: r.LastID()}
	head = r.Next(c.Epoch, BatchBegun)
	r = r.Clone()
	r.Enter(head)
	for _, j := range c.Jobs {
		j.Epoch = c.Epoch
		e, err := j.JobApplyTagged.Entry(r, d)
		if errors.Is(err, ErrNeedsStart) || (err == nil && e.Op == JobAdded && (j.Lineage.Copying() || j.Lineage.AcceptsLoss)) {
			e, err = j.Entry(r, d)
		}
		if errors.As(err, new(NoChange)) {
			continue
		}
		if err != nil {
			return last, nil, fmt.Errorf("%s: %w", j.Name, err)
		}
		r.Enter(e)
		rest = append(rest, e)
	}
	if rest == nil {
		return last, nil, NoChange{}
	}
	head.File = binary.AppendUvarint(nil, uint64(len(rest)))
	return head, rest, nil
}

// Entries returns a command's Entry, and those that follow it if that begins a batch.
func Entries(c Command, r *Catalog, d Deployment) (first Entry, rest []Entry, err error) {
	switch batch := c.(type) {
	case *JobBatch:
		return batch.entries(r, d)
	case *JobSwap:
		return batch.entries(r, d)
	}
	first, err = c.Entry(r, d)
	return first, nil, err
}

// Followers returns how many of the next entries were added together with this one. No region may have only some of them.
func (e Entry) Followers() int {
	if e.Op != BatchBegun {
		return 0
	}
	n, _ := binary.Uvarint(e.File) // it was checked when it was read
	return int(n)
}
