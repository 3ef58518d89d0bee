package worker

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor"
)

// Log is a region's log as this region can read it: from the region's own cluster, or from a copy of the log in this region's
// cluster. Positions, offsets and partitions are those of the origin. A Log is safe for concurrent use.
type Log interface {
	Open(logger hclog.Logger) (Reader, error)
	// Ends returns where partitions end, without those whose end is not known at the moment. For a copy, that is the end it
	// last heard of, with an unknown Written.
	Ends(ctx context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error)
}

// Reader reads partitions from positions; see kafka.Reader. It belongs to one goroutine, except for Assign.
type Reader interface {
	// Assign begins to read from positions. Its result is parallel to positions: nil if reading has begun. Until ctx ends
	// it waits for logs that can't say yet whether they fit, and reads the others meanwhile.
	Assign(ctx context.Context, positions ...log.Position) []error
	Poll(ctx context.Context, limit int) ([]log.Batch, error)
	Close()
}

// Cluster is the Log of a region in its own cluster.
type Cluster struct{ *kafka.Client }

// Open implements Log.
func (c Cluster) Open(logger hclog.Logger) (Reader, error) {
	r, err := kafka.NewReader(c.Client, kafka.ReaderConfig{Progress: true}, logger)
	if err != nil {
		return nil, err // not a Reader that holds a nil pointer
	}
	return r, nil
}

// pollLimit bounds the records of one poll: so many are still in the processor's cache when they are judged.
const pollLimit = 1024

// fetched is one poll of one input. Its records are valid until ack is closed.
type fetched struct {
	input   int
	batches []log.Batch
	ack     chan struct{}
	looked  *processor.Looked // by the asker of an input with a function, else nil
	next    int               // the number in looked of the next record
}

// readInput hands every poll of an input's reader to out, one at a time. The next poll begins when the task has acknowledged
// the last one, so a task that takes nothing fetches nothing. It returns nil when ctx ends. ask is nil for an input without a function.
func readInput(ctx context.Context, r Reader, input int, ask *asker, out chan<- fetched) error {
	if !ask.rest(ctx) {
		return nil
	}
	for {
		batches, err := r.Poll(ctx, ask.most())
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read input %d: %w", input, err)
		}
		f := fetched{input: input, batches: batches, ack: make(chan struct{})}
		if ask != nil {
			f.looked, err = ask.look(ctx, batches)
			if ctx.Err() != nil {
				return nil
			} else if err != nil {
				return err
			}
		}
		select {
		case out <- f:
		case <-ctx.Done():
			return nil
		}
		select {
		case <-f.ack:
		case <-ctx.Done():
			return nil
		}
	}
}
