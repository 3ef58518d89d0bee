package stored

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
	"unsafe"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// fetchBytes is how much of a topic is read at once.
	fetchBytes = 1 << 20
	// fetchWithin bounds a fetch, with its wait for an open transaction.
	fetchWithin = 90 * time.Second
	// openPause is the pause between two looks at such a transaction.
	openPause = 20 * time.Millisecond
)

// Topic is a topic that is read back.
type Topic struct {
	Cluster log.Cluster
	Name    string
	Memory  budget.Memory // is charged for each fetch, and for the keys of LastRecords; may be nil
}

// History implements emit.Target.
func (*Topic) History() bool { return true }

// Close implements emit.Target. The cluster is the opener's.
func (*Topic) Close() {}

// Records calls see with all that was committed before the call. It waits for open transactions, since they hide what other writers
// have committed after them. A topic that does not exist is empty.
func (t *Topic) Records(ctx context.Context, see func(*log.Record) error) error {
	return t.eachPartition(ctx, func(p partition) error { return t.readAll(ctx, p, see) })
}

// RecordsFrom is Records from an offset of each partition on. It reads all of a partition that has no offset, and nothing of
// one that ends before it.
func (t *Topic) RecordsFrom(ctx context.Context, from []int64, see func(*log.Record) error) error {
	return t.eachPartition(ctx, func(p partition) error {
		if int(p.Index) < len(from) {
			p.start = max(p.start, from[p.Index])
		}
		return t.readAll(ctx, p, see)
	})
}

// errFound ends a read that needs no more.
var errFound = errors.New("internal signal: the read stops because the record was found")

// Trimmed calls see for each partition that no longer has its first records, with the oldest one that it has, or with nil.
func (t *Topic) Trimmed(ctx context.Context, see func(oldest *log.Record)) error {
	return t.eachPartition(ctx, func(p partition) error {
		if p.start == 0 {
			return nil
		}
		err := t.readAll(ctx, p, func(r *log.Record) error {
			see(r)
			return errFound
		})
		if err == nil {
			see(nil)
		}
		if errors.Is(err, errFound) {
			return nil
		}
		return err
	})
}

// partition is one of the topic's, with its bounds when the read began.
type partition struct {
	log.Partition
	log.End
	start int64
}

func (t *Topic) readAll(ctx context.Context, p partition, see func(*log.Record) error) error {
	return t.read(ctx, p.Partition, p.start, max(p.Committed, p.Written), see)
}

func (t *Topic) eachPartition(ctx context.Context, use func(partition) error) error {
	err := t.partitions(ctx, use)
	if errors.Is(err, log.ErrDenied) {
		return Unreadable(err, "allow the nodes to read topic "+t.Name)
	}
	return err
}

func (t *Topic) partitions(ctx context.Context, use func(partition) error) error {
	spans, err := t.Cluster.Spans(ctx, t.Name)
	if errors.Is(err, log.ErrUnknownTopic) {
		return t.confirmMissing(ctx, err)
	}
	if err != nil {
		return err
	}
	all := slices.SortedFunc(maps.Keys(spans), func(a, b log.Partition) int { return cmp.Compare(a.Index, b.Index) })
	ends, err := t.Cluster.Ends(ctx, all...)
	if err != nil {
		return err
	}
	for _, p := range all {
		end, ok := ends[p]
		if !ok {
			return fmt.Errorf("the sink's topic can't be read: the broker returned no end offset for partition %s. Check that the partition is online", p)
		}
		if err := use(partition{p, end, spans[p].Start}); err != nil {
			return err
		}
	}
	return nil
}

func (t *Topic) read(ctx context.Context, p log.Partition, at, end int64, see func(*log.Record) error) error {
	held := budget.In(t.Memory)
	defer held.Release()
	for at < end {
		records, next, err := t.fetch(ctx, p, at)
		held.Hold(sizeOf(records))
		for i := 0; i < len(records) && err == nil; i++ {
			err = see(&records[i])
		}
		if err != nil {
			return err
		}
		at = next
	}
	return nil
}

// sizeOf returns about how much memory some records take.
func sizeOf(records []log.Record) (size int) {
	for i := range records {
		size += int(unsafe.Sizeof(records[i])) + len(records[i].Key) + len(records[i].Value)
	}
	return size
}

// confirmMissing returns nil if the topic does not exist. A broker that has just started may not know one of its partitions.
func (t *Topic) confirmMissing(ctx context.Context, unknown error) error {
	found, err := t.Cluster.Describe(ctx, t.Name)
	if len(found) > 0 {
		return unknown
	}
	return err
}

// fetch returns the records from an offset on, and a later offset. It steps over what retention has removed meanwhile.
func (t *Topic) fetch(ctx context.Context, p log.Partition, at int64) ([]log.Record, int64, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchWithin)
	defer cancel()
	for {
		records, next, err := t.Cluster.Fetch(ctx, p, at, fetchBytes)
		if errors.Is(err, log.ErrRecordsGone) {
			spans, err := t.Cluster.Spans(ctx, t.Name)
			return nil, max(spans[p].Start, at+1), err
		}
		if err != nil || next > at {
			return records, next, err
		}
		if err := t.checkReaches(ctx, p, at); err != nil {
			return nil, 0, err
		}
		if !clock.Sleep(ctx, openPause) {
			return nil, 0, fmt.Errorf("an open transaction blocks reading partition %s at offset %d: %w", p, at, ctx.Err())
		}
	}
}

// checkReaches fails if a partition no longer has a record at an offset. A fetch there returns nothing, just as behind an open transaction.
func (t *Topic) checkReaches(ctx context.Context, p log.Partition, at int64) error {
	ends, err := t.Cluster.Ends(ctx, p)
	if end, ok := ends[p]; err == nil && ok && max(end.Committed, end.Written) <= at {
		return fmt.Errorf("partition %s was truncated or recreated while it was being read back, and no longer has offset %d: the read is retried", p, at)
	}
	return err
}
