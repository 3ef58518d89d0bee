package mirror

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/log"
)

// consumer reads copies as if they were the origins: it takes positions in the origin's logs, and returns records with their
// original offsets, timestamps and hashes. Partitions have the names of the origin.
//
// A position may be ahead of its copy. Reading then begins when the copy has reached the position. Only then does the consumer
// compare the record before it, so a batch may still report that the log does not fit.
type consumer struct {
	copies Copies
	in     log.Consumer

	mu      sync.Mutex                // guards the maps; a cursor belongs to the consumer's goroutine
	cursors map[log.Partition]*cursor // by partition of the origin
	names   map[log.Partition]log.Partition

	// Batches that the last poll lent to the caller.
	batches []log.Batch
	records []log.Record
}

// Open returns a consumer of the origin's logs, without partitions. Close it before the cluster of the copies.
func (c Copies) Open(logger hclog.Logger) (log.Consumer, error) {
	in, err := c.cluster.Open(logger)
	if err != nil {
		return nil, err
	}
	return &consumer{copies: c, in: in, cursors: make(map[log.Partition]*cursor), names: make(map[log.Partition]log.Partition)}, nil
}

// Assign begins to read copies from positions in their origins. Its result is parallel to positions: nil if reading has
// begun. Besides the errors of package log, which say that the log does not fit, it may report that there is no copy
// (ErrNoCopy), or one of another log (ErrOtherOrigin) or in another format (ErrFormat).
func (r *consumer) Assign(ctx context.Context, positions ...log.Position) []error {
	errs := make([]error, len(positions))
	for i, pos := range positions {
		errs[i] = r.assign(ctx, pos)
	}
	return errs
}

func (r *consumer) assign(ctx context.Context, pos log.Position) error {
	if _, c := r.cursor(r.copies.of(pos.Partition)); c != nil {
		return fmt.Errorf("assign the mirrored copy of %s/%s: the partition is already assigned to this consumer (an internal error)", r.copies.region, pos.Partition)
	}
	at, err := r.copies.find(ctx, pos)
	if err != nil {
		return err
	}
	of := r.copies.of(pos.Partition)
	r.mu.Lock() // its first records may come before Assign returns
	r.cursors[pos.Partition], r.names[of] = newCursor(r.copies.region, pos), pos.Partition
	r.mu.Unlock()
	if err := r.in.Assign(ctx, log.Position{Partition: of, Offset: at})[0]; err != nil {
		r.forget(pos.Partition)
		return ofCopy(err)
	}
	return nil
}

// cursor returns the origin's partition that a partition of this cluster is a copy of, and its cursor, or nil if it is not
// assigned.
func (r *consumer) cursor(of log.Partition) (log.Partition, *cursor) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.names[of]
	return p, r.cursors[p]
}

func (r *consumer) forget(p log.Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.cursors, p)
	delete(r.names, r.copies.of(p))
}

// Remove stops reading partitions. It ignores unknown ones.
func (r *consumer) Remove(partitions ...log.Partition) {
	for _, p := range partitions {
		r.in.Remove(r.copies.of(p))
		r.forget(p)
	}
}

// Poll waits for records or for a partition to stop, and returns at most limit records (limit > 0). The results of the last
// poll become invalid. A batch's Start is the offset that reading had reached before it, and its End is the last known
// committed end of the origin. Poll fails only if ctx has ended or the consumer is closed.
func (r *consumer) Poll(ctx context.Context, limit int) ([]log.Batch, error) {
	for {
		clear(r.batches)
		clear(r.records)
		r.batches, r.records = r.batches[:0], r.records[:0]
		in, err := r.in.Poll(ctx, limit)
		if err != nil {
			return nil, err
		}
		for i := range in {
			r.take(&in[i])
		}
		if len(r.batches) > 0 {
			return r.batches, nil
		}
	}
}

// take turns a batch of a copy into one of the origin.
func (r *consumer) take(in *log.Batch) {
	p, c := r.cursor(in.Partition)
	if c == nil {
		return
	}
	if in.Err != nil {
		r.stop(p, ofCopy(in.Err))
		return
	}
	first, start := len(r.records), c.next
	var err error
	for i := range in.Records {
		var e copyRecord
		var fine, next bool
		if e, fine, err = parseCopyRecord(&in.Records[i]); err == nil && fine {
			next, err = c.take(&e)
		}
		if err != nil {
			err = fmt.Errorf("%s at %d: %w", in.Partition, in.Records[i].Offset, err)
			break
		}
		if next {
			r.records = append(r.records, e.record)
		}
	}
	if len(r.records) > first || c.next > start {
		r.batches = append(r.batches, log.Batch{Partition: p, Start: start, End: c.end, Next: c.next,
			Records: r.records[first:len(r.records):len(r.records)]})
	}
	if err != nil {
		r.stop(p, err)
	}
}

// stop drops a partition and reports why in a batch.
func (r *consumer) stop(p log.Partition, err error) {
	r.Remove(p)
	r.batches = append(r.batches, log.Batch{Partition: p, Err: fmt.Errorf("read copy of %s/%s: %w", r.copies.region, p, err)})
}

// Close stops fetching and closes the connections. A Poll in progress returns an error.
func (r *consumer) Close() { r.in.Close() }
