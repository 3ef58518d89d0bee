package pulsar

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// batchBytes is about how much of a partition waits for a poll.
	batchBytes = 256 << 10
	// reconnects is how often a partition tries to go on after its connection has ended, before it stops and says why.
	reconnects = 10
	// recountEvery is how often the memory of a partition is estimated again while it waits for a poll.
	recountEvery = time.Second
)

var errClosed = errors.New("the consumer is closed")

// consumer implements log.Consumer, with a goroutine for each partition.
type consumer struct {
	c       *Client
	logger  hclog.Logger
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	batches chan delivery
	rest    *delivery // what the last poll had no room for

	mu       sync.Mutex
	assigned map[log.Partition]context.CancelFunc
}

// delivery is a batch, which counts while its partition is assigned.
type delivery struct {
	log.Batch
	assigned context.Context
}

// Open implements log.Readable.
func (c *Client) Open(logger hclog.Logger) (log.Consumer, error) {
	r := &consumer{c: c, logger: logger, batches: make(chan delivery), assigned: map[log.Partition]context.CancelFunc{}}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r, nil
}

// Assign implements log.Consumer.
func (r *consumer) Assign(ctx context.Context, positions ...log.Position) []error {
	errs, turns := make([]error, len(positions)), make(chan struct{}, adminConnections)
	var wg sync.WaitGroup
	for i, pos := range positions {
		turns <- struct{}{}
		wg.Go(func() {
			errs[i] = r.assign(ctx, pos)
			<-turns
		})
	}
	wg.Wait()
	return errs
}

func (r *consumer) assign(ctx context.Context, pos log.Position) error {
	s, err := r.c.begin(ctx, pos)
	if err != nil {
		return err
	}
	// It reads a little, so that the caller learns of a message that can't be read.
	var records []log.Record
	err = s.open(ctx)
	end := r.c.lastSeen(pos.Partition).committed
	for i := 0; i < 2 && err == nil && len(records) == 0 && s.next < end; i++ {
		records, err = s.read(ctx, 1)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil && r.assigned[pos.Partition] != nil {
		err = errors.New("the partition is already assigned to this consumer (an internal error)")
	}
	if err != nil {
		s.close()
		return fmt.Errorf("read %s at %d: %w", pos.Partition, pos.Offset, doubted(err))
	}
	assigned, cancel := context.WithCancel(r.ctx)
	r.assigned[pos.Partition] = cancel
	pos.TopicID = s.id
	go r.follow(assigned, s, pos, records)
	return nil
}

// doubted keeps a stream's one look at the log from passing for a proof. The next check brings that.
func doubted(err error) error {
	switch {
	case log.Unfit(err):
		return fmt.Errorf("%w: %v", log.ErrDoubtful, err)
	case errors.Is(err, log.ErrUnknownTopic):
		return fmt.Errorf("%w: %w", log.ErrDoubtful, err)
	}
	return err
}

// follow delivers a partition's records until it stops or is removed. pos is the position before those that were read already.
func (r *consumer) follow(ctx context.Context, s *stream, pos log.Position, records []log.Record) {
	defer s.close()
	held := budget.In(r.c.Memory)
	defer held.Release()
	deliver := func(b log.Batch) {
		b.Partition = pos.Partition
		r.deliver(ctx, s, b, &held)
	}
	var hasher crdt.Hasher
	var err error
	for told := pos.Offset; ctx.Err() == nil; records, err = s.read(ctx, batchBytes) {
		if n := len(records); n > 0 {
			pos.Offset, pos.Last = records[n-1].Offset+1, records[n-1].Hash(&hasher)
		}
		if b := r.c.lastSeen(pos.Partition); s.next > told {
			told, pos.Read = s.next, max(pos.Read, s.next)
			deliver(log.Batch{Records: records, Start: b.start, End: max(b.committed, told), Next: told})
		}
		if err != nil && !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, log.ErrDoubtful) && ctx.Err() == nil {
			r.logger.Debug("a partition is checked again", "partition", pos.Partition, "error", err)
			err = r.resume(ctx, s, pos)
		}
		if err != nil {
			deliver(log.Batch{Err: doubted(err)})
			return
		}
	}
}

// deliver waits until a poll takes a stream's batch. It counts that batch, and what the stream's reader gets meanwhile.
func (r *consumer) deliver(ctx context.Context, s *stream, b log.Batch, held *budget.Reservation) {
	for {
		held.Hold(s.bytes + s.bytesAhead())
		select {
		case r.batches <- delivery{b, ctx}:
			held.Hold(s.bytesAhead())
			return
		case <-ctx.Done():
			return
		case <-time.After(recountEvery):
		}
	}
}

// resume checks the log again and starts a new reader. It waits for a broker that is away, or that has unloaded the topic.
func (r *consumer) resume(ctx context.Context, s *stream, pos log.Position) (err error) {
	s.close()
	backoff := clock.Backoff{First: 50 * time.Millisecond, Last: 2 * time.Second}
	for range reconnects {
		if !backoff.Sleep(ctx) {
			return ctx.Err()
		}
		if _, err = r.c.check(ctx, pos); err == nil {
			err = s.open(ctx)
		}
		if err == nil || log.Unfit(err) || errors.Is(err, log.ErrUnknownTopic) {
			break
		}
	}
	return err
}

// Remove implements log.Consumer.
func (r *consumer) Remove(partitions ...log.Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range partitions {
		if cancel := r.assigned[p]; cancel != nil {
			cancel()
			delete(r.assigned, p)
		}
	}
}

// Poll implements log.Consumer. It returns one batch, and partitions take turns.
func (r *consumer) Poll(ctx context.Context, limit int) ([]log.Batch, error) {
	for r.rest == nil || r.rest.assigned.Err() != nil {
		select {
		case d := <-r.batches:
			r.rest = &d
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-r.ctx.Done():
			return nil, errClosed
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	b := r.rest.Batch
	if len(b.Records) > limit {
		b.Records, r.rest.Records = b.Records[:limit:limit], b.Records[limit:]
		b.Next = b.Records[limit-1].Offset + 1
	} else {
		r.rest = nil
	}
	if b.Err != nil {
		r.Remove(b.Partition)
	}
	return []log.Batch{b}, nil
}

// Close implements log.Consumer.
func (r *consumer) Close() { r.cancel() }
