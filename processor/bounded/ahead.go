package bounded

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/decode"
)

// lot is a stretch of a file's records.
type lot struct {
	number  int // in its file
	records []log.Record
	lines   []file.Lines
	bytes   []byte             // of the records
	looked  []processor.Looked // by reader
	err     error              // why the records can't be looked at, or the file's error after them
}

// lotSize bounds a lot.
type lotSize struct{ records, bytes int }

var (
	// usualLot fits into a CPU core's own cache, with everything derived from it.
	usualLot = lotSize{2048, 128 << 10}
	// askedLot is for records that are sent to a function: larger calls cost less per record.
	askedLot = lotSize{4000, 512 << 10}
)

const (
	// lotsEach is the number of lots for each goroutine of a crew.
	lotsEach = 3
	// maxCrew bounds the goroutines of one file: reading and taking are done by one goroutine at a time, so more would only
	// wait.
	maxCrew = 16
)

// keeper is a file that can hand over the memory of its last records: see file.Reader.Keep.
type keeper interface {
	Keep(spare []byte) (kept []byte, ok bool)
}

// read fills the lot with a file's next records.
func (l *lot) read(f File, size lotSize, timestamp int64) {
	var n int
	n, l.err = f.Read(l.records[:cap(l.records)])
	l.records, l.lines = l.records[:n], append(l.lines[:0], f.Lines()...)
	for i := range l.records {
		l.records[i].Timestamp = timestamp
	}
	if k, ok := f.(keeper); ok && n > 0 {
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

// crew is the goroutines that read one file. Each reads a lot, looks at it, and then takes the lots whose turn has come,
// unless another one is doing that. So a lot mostly stays in one core's cache, and nobody waits for a turn.
type crew struct {
	*taker
	file     File
	size     lotSize
	decimals *decode.Decimals
	stop     context.CancelFunc
	helpers  sync.WaitGroup
	free     chan *lot

	reading struct {
		sync.Mutex
		next, members int // the next lot's number; goroutines
		ended         bool
	}
	taking struct {
		sync.Mutex
		looked map[int]*lot // by number
		next   int
		busy   bool
		err    error // the first in the file's order, or errEnd
	}
}

// readAll reads a file to its end. The caller's goroutine gets help from least-1 others, and from one more for each spare
// core.
func (t *taker) readAll(ctx context.Context, f File, least int, size lotSize, decimals *decode.Decimals) error {
	c := &crew{taker: t, file: f, size: size, decimals: decimals, free: make(chan *lot, maxCrew*lotsEach)}
	ctx, c.stop = context.WithCancel(ctx)
	defer c.stop()
	c.taking.looked = make(map[int]*lot)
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

// errEnd follows a file's last lot.
var errEnd = errors.New("the file has ended")

// work is one goroutine of the crew.
func (c *crew) work(ctx context.Context) {
	var scouts []*processor.Scout
	for l := c.next(ctx, true); l != nil; l = c.next(ctx, false) {
		var err error
		if scouts == nil {
			scouts, err = c.scouts()
		}
		for i := 0; err == nil && i < len(scouts) && len(l.records) > 0; i++ {
			err = l.look(ctx, c.run.cfg.Functions, c.taker, i, scouts[i])
		}
		if err != nil {
			l.records, l.err = l.records[:0], err
		}
		c.hand(l)
	}
}

// scouts returns a Scout for each reader.
func (c *crew) scouts() (all []*processor.Scout, err error) {
	for _, r := range c.readers {
		s, err := r.Scout()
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

// next reads a lot, and returns nil when there is no more to do. A goroutine's first call adds its share of lots.
func (c *crew) next(ctx context.Context, first bool) (l *lot) {
	for i := 0; first && i < lotsEach; i++ {
		c.free <- &lot{looked: make([]processor.Looked, len(c.readers))}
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
	if !r.ended && r.members < maxCrew {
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

// hand hands a lot over to be taken, and takes all whose turn has come, unless another goroutine is already doing so.
func (c *crew) hand(l *lot) {
	t := &c.taking
	t.Lock()
	defer t.Unlock()
	t.looked[l.number] = l
	if t.busy {
		return
	}
	t.busy = true
	for l = t.looked[t.next]; l != nil && t.err == nil; l = t.looked[t.next] {
		delete(t.looked, t.next)
		t.next++
		t.Unlock()
		err := c.takeLot(l)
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

func (c *crew) takeLot(l *lot) error {
	if len(l.records) == 0 {
		return l.err
	}
	for i, r := range c.readers {
		r.Heard(&l.looked[i])
	}
	err := c.take(l.records, l.lines, l.looked)
	if err == nil {
		err = c.decimals.Err(false)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", c.part.File, err)
	}
	return l.err
}
