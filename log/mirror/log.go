package mirror

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// Log is another region's log as a worker reads it from its copy: a log.Readable. It is safe for concurrent use.
type Log struct {
	copies Copies
	mu     sync.Mutex
	ends   map[log.Partition]knownEnd // by partition of the origin
}

// knownEnd is the last known end of an origin's partition, and the end of the copy's own log when that was read.
type knownEnd struct{ grown, end int64 }

// NewLog returns the log of a region, as its copies in a cluster have it.
func NewLog(cluster log.Cluster, region crdt.RegionID) *Log {
	return &Log{copies: NewCopies(cluster, region), ends: map[log.Partition]knownEnd{}}
}

// Open implements log.Readable.
func (l *Log) Open(logger hclog.Logger) (log.Consumer, error) {
	c, err := l.copies.Open(logger)
	if err != nil {
		return nil, err
	}
	return stopping{c}, nil
}

// stopping stops a partition without a usable copy on its own, so that the other partitions of its region are still read.
type stopping struct{ log.Consumer }

func (r stopping) Assign(ctx context.Context, positions ...log.Position) []error {
	errs := r.Consumer.Assign(ctx, positions...)
	for i, err := range errs {
		errs[i] = unusable(err)
	}
	return errs
}

func (r stopping) Poll(ctx context.Context, limit int) ([]log.Batch, error) {
	batches, err := r.Consumer.Poll(ctx, limit)
	for i := range batches {
		batches[i].Err = unusable(batches[i].Err)
	}
	return batches, err
}

func unusable(err error) error {
	if errors.Is(err, ErrNoCopy) || errors.Is(err, ErrOtherOrigin) || errors.Is(err, ErrFormat) {
		return fmt.Errorf("%w: %w", log.ErrUnusableCopy, err)
	}
	return err
}

// Ends implements log.Readable. It reads a copy again only when the copy has grown: to find that out costs one request per
// topic, however many partitions it has. It fails if ctx has ended.
func (l *Log) Ends(ctx context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	spans := map[string]map[log.Partition]log.Span{}
	out := make(map[log.Partition]log.End, len(partitions))
	for _, p := range partitions {
		at := l.copies.of(p)
		of, asked := spans[at.Topic]
		if !asked {
			of, _ = l.copies.cluster.Spans(ctx, at.Topic) // none if it fails
			spans[at.Topic] = of
		}
		span, ok := of[at]
		if !ok {
			continue
		}
		last, known := l.ends[p]
		if !known || last.grown != span.End {
			r, err := l.copies.reach(ctx, p, span)
			if err != nil {
				continue
			}
			last = knownEnd{span.End, r.End}
			l.ends[p] = last
		}
		out[p] = log.End{Committed: last.end, Written: log.UnknownEnd}
	}
	return out, context.Cause(ctx)
}
