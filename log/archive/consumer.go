package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// filesAhead bounds the files that a consumer holds, for all its partitions together.
	filesAhead = 4
	// pollsPerShare is how many polls in a row may bring records of one partition, while there are others.
	pollsPerShare = 256
	// clusterTurn is how long a poll waits for the cluster while files are waiting too.
	clusterTurn = time.Millisecond
)

var errClosed = errors.New("the consumer is closed")

// consumer reads each partition from the archive until the cluster holds the rest, and then hands it to the cluster's consumer.
type consumer struct {
	log     *Log
	cluster log.Consumer
	ctx     context.Context // ends with Close
	close   context.CancelFunc
	slots   *semaphore.Weighted // one for each file that is held
	tight   atomic.Bool         // the last file has found no room in the memory, so the next one takes all slots

	mu        sync.Mutex
	streams   map[log.Partition]*stream // all assigned partitions
	handed    int                       // how many of them the cluster has
	limit     int                       // of the last poll, or 0
	queue     []piece
	interrupt context.CancelFunc // ends the wait for the cluster when a piece arrives

	// These belong to the goroutine that polls.
	current piece
	owed    int // how many records the cluster may bring before the next file
	batch   [1]log.Batch
}

// stream is an assigned partition.
type stream struct {
	partition log.Partition
	stop      func() // ends the reading of the archive, and waits for that
	handed    bool   // the cluster has the partition
}

// piece is what a stream passes to Poll: records of a file, why it has stopped, or the request to say when Poll has come so far.
type piece struct {
	log.Batch
	of      *stream
	file    *file
	slots   int64 // that the file takes
	reached chan struct{}
}

// Assign implements log.Consumer.
func (c *consumer) Assign(ctx context.Context, positions ...log.Position) []error {
	errs := make([]error, len(positions))
	var g errgroup.Group
	g.SetLimit(filesAhead)
	for i, pos := range positions {
		g.Go(func() error {
			errs[i] = c.assign(ctx, pos)
			return nil
		})
	}
	_ = g.Wait() // the goroutines return nil
	return errs
}

func (c *consumer) assign(ctx context.Context, pos log.Position) error {
	s := &stream{partition: pos.Partition, stop: func() {}}
	c.mu.Lock()
	if c.streams[pos.Partition] != nil {
		c.mu.Unlock()
		return fmt.Errorf("assign %s: the partition is already assigned to this consumer (an internal error)", pos.Partition)
	}
	c.streams[pos.Partition] = s
	c.mu.Unlock()
	at, err := c.route(ctx, s, pos)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.streams[pos.Partition] != s: // it has stopped or was removed meanwhile
	case err != nil:
		delete(c.streams, pos.Partition)
	case at != nil:
		s.stop = clock.Beside(c.ctx, func(ctx context.Context) { c.follow(ctx, s, at) })
	}
	return err
}

// route returns the cursor from which a stream continues, or nil once the cluster has taken it.
func (c *consumer) route(ctx context.Context, s *stream, pos log.Position) (*cursor, error) {
	at, err := c.log.route(ctx, pos, func() error { return c.cluster.Assign(ctx, pos)[0] })
	c.mu.Lock()
	defer c.mu.Unlock()
	if at == nil && err == nil && c.streams[s.partition] == s {
		s.handed = true
		c.handed++
	}
	return at, err
}

// follow reads a stream from the archive, until the cluster takes it or it stops.
func (c *consumer) follow(ctx context.Context, s *stream, at *cursor) {
	for at != nil {
		for !at.done() && c.readFile(ctx, s, at) {
		}
		// The cluster's records must come after those of the files. If a file has failed, route meets it again, and says why.
		reached := make(chan struct{})
		c.push(piece{of: s, reached: reached})
		if clock.Await(ctx, reached) != nil {
			return
		}
		pos := at.at
		var err error
		at, err = c.route(ctx, s, pos)
		if errors.Is(err, log.ErrTopicReplaced) { // as the cluster's consumer says it
			err = fmt.Errorf("%w: %v", log.ErrDoubtful, err)
		}
		if err != nil {
			c.push(piece{of: s, Batch: log.Batch{Partition: s.partition, Err: fmt.Errorf("read %s: %w", s.partition, err)}})
			return
		}
	}
}

// readFile passes the next file on, and reports whether it could.
func (c *consumer) readFile(ctx context.Context, s *stream, at *cursor) bool {
	p := piece{of: s, slots: 1}
	if c.tight.Load() {
		p.slots = filesAhead
	}
	if c.slots.Acquire(ctx, p.slots) != nil {
		return false
	}
	p.file = c.log.archive.newFile()
	records, err := at.next(ctx, p.file, c.share())
	if err != nil {
		c.release(p)
		return false
	}
	c.tight.Store(!p.file.fitted)
	p.Batch = log.Batch{Partition: s.partition, Records: records, Start: p.file.From, End: at.span.End, Next: at.at.Read}
	c.push(p)
	return true
}

// share returns how many records of a file are passed on at once. A slow reader, whose polls are small, gets a part, and the file is
// read again later. Otherwise it would stay with one partition for minutes, and its watermark would stand still.
func (c *consumer) share() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.limit == 0 || len(c.streams) == 1 {
		return maxRows
	}
	return min(c.limit, maxRows) * pollsPerShare
}

func (c *consumer) push(p piece) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue = append(c.queue, p)
	if c.interrupt != nil {
		c.interrupt()
	}
}

func (c *consumer) release(p piece) {
	if p.file != nil {
		p.file.free()
		c.slots.Release(p.slots)
	}
}

// Remove implements log.Consumer.
func (c *consumer) Remove(partitions ...log.Partition) {
	for _, p := range partitions {
		c.forget(p)
	}
	c.cluster.Remove(partitions...)
}

// forget ends a stream. Poll drops the pieces that it has left.
func (c *consumer) forget(p log.Partition) {
	c.mu.Lock()
	s := c.streams[p]
	if s == nil {
		c.mu.Unlock()
		return
	}
	delete(c.streams, p)
	if s.handed {
		c.handed--
	}
	c.mu.Unlock()
	s.stop()
}

// Poll implements log.Consumer. After each file, the cluster may bring as many records, so that neither holds up the other.
func (c *consumer) Poll(ctx context.Context, limit int) ([]log.Batch, error) {
	for ctx.Err() == nil && c.ctx.Err() == nil {
		if c.take(limit) {
			return c.batch[:], nil
		}
		waiting, cancel := c.advance(ctx)
		if waiting == nil {
			continue
		}
		batches, err := c.cluster.Poll(waiting, limit)
		interrupted := waiting.Err() != nil
		cancel()
		if err != nil && interrupted {
			c.owed = 0
			continue
		}
		for _, b := range batches {
			c.owed -= max(len(b.Records), 1)
			if b.Err != nil {
				c.forget(b.Partition)
			}
		}
		return batches, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return nil, errClosed
}

// take sets the batch to what is next in the current piece. If there is nothing, it releases the piece and returns false.
func (c *consumer) take(limit int) bool {
	p := &c.current
	c.mu.Lock()
	c.limit = limit
	wanted := p.of != nil && c.streams[p.of.partition] == p.of
	c.mu.Unlock()
	if !wanted {
		c.release(*p)
		*p = piece{}
		return false
	}
	if p.reached != nil {
		close(p.reached)
		*p = piece{}
		return false
	}
	b := &c.batch[0]
	*b = p.Batch
	if len(p.Records) > limit {
		b.Records, b.Next, p.Records = p.Records[:limit:limit], p.Records[limit].Offset, p.Records[limit:]
	} else {
		p.of = nil // its file is lent until the next poll
	}
	c.owed += len(b.Records)
	if b.Err != nil {
		c.forget(b.Partition)
	}
	return true
}

// advance makes the next piece the current one, and returns nil. If none is due, it returns the context in which to poll the cluster.
func (c *consumer) advance(ctx context.Context) (context.Context, context.CancelFunc) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.interrupt = nil
	switch {
	case len(c.queue) == 0:
		ctx, c.interrupt = context.WithCancel(ctx)
		return ctx, c.interrupt
	case c.owed > 0 && c.handed > 0:
		return context.WithTimeout(ctx, clusterTurn)
	}
	c.current, c.owed = c.queue[0], 0
	c.queue = slices.Delete(c.queue, 0, 1)
	return nil, nil
}

// Close implements log.Consumer.
func (c *consumer) Close() {
	c.close()
	c.mu.Lock()
	streams := c.streams
	c.streams = map[log.Partition]*stream{}
	c.mu.Unlock()
	for _, s := range streams {
		s.stop()
	}
	c.mu.Lock()
	left := append(c.queue, c.current)
	c.queue, c.current = nil, piece{}
	c.mu.Unlock()
	for _, p := range left {
		c.release(p)
	}
	c.cluster.Close()
}
