package bounded

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
)

// chunk is a stretch of a file's records.
type chunk struct {
	number    int // in its file
	records   []log.Record
	lines     []file.Lines
	bytes     []byte              // of the records
	evaluated []evaluator.Results // by reader
	err       error               // why the records can't be looked at, or the file's error after them
}

// chunkSize bounds a chunk.
type chunkSize struct{ records, bytes int }

var (
	// usualChunk fits into a CPU core's own cache, with everything derived from it.
	usualChunk = chunkSize{2048, 128 << 10}
	// functionChunk is for records that are sent to a function: larger calls cost less per record.
	functionChunk = chunkSize{4000, 512 << 10}
)

const (
	// chunksEach is the number of chunks for each goroutine of a pool.
	chunksEach = 3
	// maxReaders bounds the goroutines of one file: reading and taking are done by one goroutine at a time, so more would only
	// wait.
	maxReaders = 16
)

// bufferKeeper is a file that can hand over the memory of its last records: see file.Reader.Keep.
type bufferKeeper interface {
	Keep(spare []byte) (kept []byte, ok bool)
}

// read fills the chunk with a file's next records.
func (l *chunk) read(f File, size chunkSize, timestamp int64) {
	var n int
	n, l.err = f.Read(l.records[:cap(l.records)])
	l.records, l.lines = l.records[:n], append(l.lines[:0], f.Lines()...)
	if _, hasOwn := f.(logged); !hasOwn {
		for i := range l.records {
			l.records[i].Timestamp = timestamp
		}
	}
	if k, ok := f.(bufferKeeper); ok && n > 0 {
		if cap(l.bytes) < size.bytes {
			l.bytes = make([]byte, size.bytes)
		}
		if kept, ok := k.Keep(l.bytes[:size.bytes]); ok {
			l.bytes = kept
			return
		}
	}
	l.bytes = l.bytes[:0]
	keep := func(b []byte) []byte {
		if b == nil {
			return nil
		}
		start := len(l.bytes)
		l.bytes = append(l.bytes, b...)
		return l.bytes[start:len(l.bytes):len(l.bytes)]
	}
	for i := range l.records {
		r := &l.records[i]
		r.Key, r.Value = keep(r.Key), keep(r.Value)
		if r.Headers != nil {
			r.Headers = r.Clone().Headers
		}
	}
}

// readerPool is the goroutines that read one file. Each reads a chunk, looks at it, and then takes the chunks whose turn has come,
// unless another one is doing that. So a chunk mostly stays in one core's cache, and nobody waits for a turn.
type readerPool struct {
	*partitionFolder
	file     File
	size     chunkSize
	decimals *decode.Decimals
	stop     context.CancelFunc
	helpers  sync.WaitGroup
	free     chan *chunk

	reading struct {
		sync.Mutex
		next, members int // the next chunk's number; goroutines
		ended         bool
	}
	taking struct {
		sync.Mutex
		evaluated map[int]*chunk // by number
		next      int
		busy      bool
		err       error // the first in the file's order, or errEnd
	}
}

// readAll reads a file to its end. The caller's goroutine gets help from least-1 others, and from one more for each spare
// core.
func (t *partitionFolder) readAll(ctx context.Context, f File, least int, size chunkSize, decimals *decode.Decimals) error {
	c := &readerPool{partitionFolder: t, file: f, size: size, decimals: decimals, free: make(chan *chunk, maxReaders*chunksEach)}
	ctx, c.stop = context.WithCancel(ctx)
	defer c.stop()
	c.taking.evaluated = make(map[int]*chunk)
	c.reading.members = least
	for range least - 1 {
		c.helpers.Go(func() { c.work(ctx) })
	}
	c.work(ctx)
	c.helpers.Wait()
	switch err := c.taking.err; {
	case err == nil:
		return ctx.Err()
	case !errors.Is(err, errEnd):
		return err
	}
	return nil
}

// errEnd follows a file's last chunk.
var errEnd = errors.New("end of the input file")

// work is one goroutine of the pool.
func (c *readerPool) work(ctx context.Context) {
	var preEvaluators []*evaluator.PreEvaluator
	for l := c.next(ctx, true); l != nil; l = c.next(ctx, false) {
		var err error
		if preEvaluators == nil {
			preEvaluators, err = c.preEvaluators()
		}
		for i := 0; err == nil && i < len(preEvaluators) && len(l.records) > 0; i++ {
			err = l.evaluate(ctx, c.run.cfg.Functions, c.partitionFolder, i, preEvaluators[i])
		}
		if err != nil {
			l.records, l.err = l.records[:0], err
		}
		c.submit(l)
	}
}

// pre-evaluators returns a PreEvaluator for each reader.
func (c *readerPool) preEvaluators() (all []*evaluator.PreEvaluator, err error) {
	for _, r := range c.readers {
		s, err := r.PreEvaluator()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.part.File, err)
		}
		if c.run.cfg.Shard == nil { // nobody sees the points
			s.SkipHashes()
		}
		all = append(all, s)
	}
	return all, nil
}

// next reads a chunk, and returns nil when there is no more to do. A goroutine's first call adds its share of chunks.
func (c *readerPool) next(ctx context.Context, first bool) (l *chunk) {
	for i := 0; first && i < chunksEach; i++ {
		c.free <- &chunk{evaluated: make([]evaluator.Results, len(c.readers))}
	}
	select {
	case l = <-c.free:
	case <-ctx.Done():
		return nil
	}
	r := &c.reading
	r.Lock()
	defer r.Unlock()
	if r.ended || ctx.Err() != nil {
		return nil
	}
	if l.records == nil {
		l.records = make([]log.Record, c.size.records)
	}
	l.read(c.file, c.size, c.run.cfg.RecordTime)
	if errors.Is(l.err, io.EOF) {
		l.err = errEnd
	}
	l.number, r.ended = r.next, l.err != nil
	r.next++
	if !r.ended && r.members < maxReaders {
		select {
		case <-c.run.spare:
			r.members++
			c.helpers.Go(func() {
				c.work(ctx)
				c.run.spare <- struct{}{}
			})
		default:
		}
	}
	return l
}

// submit hands a chunk over to be taken, and takes all whose turn has come, unless another goroutine is already doing so.
func (c *readerPool) submit(l *chunk) {
	t := &c.taking
	t.Lock()
	defer t.Unlock()
	t.evaluated[l.number] = l
	if t.busy {
		return
	}
	t.busy = true
	for l = t.evaluated[t.next]; l != nil && t.err == nil; l = t.evaluated[t.next] {
		delete(t.evaluated, t.next)
		t.next++
		t.Unlock()
		err := c.foldChunk(l)
		if err != nil {
			c.stop()
		} else {
			c.free <- l
		}
		t.Lock()
		t.err = err
	}
	t.busy = false
}

func (c *readerPool) foldChunk(l *chunk) error {
	if len(l.records) == 0 {
		return l.err
	}
	for i, r := range c.readers {
		r.Heard(&l.evaluated[i])
	}
	err := c.take(l.records, l.lines, l.evaluated)
	if err == nil {
		err = c.decimals.Err(false)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", c.part.File, err)
	}
	return l.err
}
