package kafka

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/keyspace/clock"
)

const (
	// linger is so long that queued records leave only when a Transactor sends them, also on a busy machine. Records that leave together add
	// their partitions to the transaction in one step. Two such steps at once collide in the coordinator, and the later one waits 20 ms.
	linger = time.Second
	// A part has at most partRecords records, and a third of a batch's bytes: so one is built while others are in flight.
	partRecords, partsInBatch = 1024, 3
)

// part is a run of records that were handed to the client together.
type part struct {
	*call
	records []kgo.Record // of spareRecords
	bytes   int
	cancel  context.CancelFunc
}

var spareRecords = sync.Pool{New: func() any { return new([partRecords]kgo.Record) }}

// Produce adds messages to the open transaction, or begins one, and waits until all in-sync replicas have them. They count
// once Commit has returned.
func (t *Transactor) Produce(ctx context.Context, messages []Message) error {
	if err := t.Queue(ctx, messages); err != nil {
		return err
	}
	return t.flush(ctx)
}

// Queue is Produce without the wait, as long as no more than one batch is on its way. It keeps the messages' bytes, and ctx, until the next
// Produce or Commit has returned; that call also reports what has failed meanwhile.
func (t *Transactor) Queue(ctx context.Context, messages []Message) error {
	for len(messages) > 0 {
		n, bytes := 1, messages[0].size()
		for ; n < min(len(messages), partRecords); n++ {
			size := messages[n].size()
			if bytes+size > t.batch/partsInBatch {
				break
			}
			bytes += size
		}
		for len(t.queued) > 0 && bytes > t.batch-t.bytes {
			if err := t.awaitOldest(ctx); err != nil {
				return err
			}
		}
		if err := t.queue(ctx, messages[:n], bytes); err != nil {
			return err
		}
		if t.lingers > t.batch/2 {
			t.send(ctx)
		}
		messages = messages[n:]
	}
	return nil
}

// queue hands a part to the client.
func (t *Transactor) queue(ctx context.Context, messages []Message, bytes int) error {
	if !t.open {
		if err := t.cl.BeginTransaction(); err != nil {
			return fmt.Errorf("begin a transaction of %s: %w", t.id, asTransactorError(ctx, err))
		}
		t.open = true
	}
	ctx, cancel := stepContext(ctx)
	p := part{newCall(len(messages)), spareRecords.Get().(*[partRecords]kgo.Record)[:len(messages)], bytes, cancel}
	now, promise := time.Now().Round(0), p.promise
	for i, m := range messages {
		r := &p.records[i]
		if i > 0 && len(m.Headers) > 0 && len(m.Headers) == len(messages[i-1].Headers) && &m.Headers[0] == &messages[i-1].Headers[0] {
			m.Headers, r.Headers = nil, p.records[i-1].Headers // the rows of a batch share theirs
		}
		r.Timestamp = now
		m.into(r)
		t.cl.Produce(ctx, r, promise)
	}
	t.queued, t.bytes, t.lingers = append(t.queued, p), t.bytes+bytes, t.lingers+bytes
	return nil
}

// send makes the client send lingering records, and does not wait for them.
func (t *Transactor) send(ctx context.Context) {
	t.awaitEarly(ctx)
	over, cancel := context.WithCancel(context.Background())
	cancel()
	_ = t.cl.Flush(over) // its only error is that of the context
	t.lingers = 0
}

// awaitOldest waits until all in-sync replicas have the oldest part.
func (t *Transactor) awaitOldest(ctx context.Context) error {
	if t.lingers == t.bytes {
		t.send(ctx)
	}
	ctx, cancel := stepContext(ctx)
	defer cancel()
	select {
	case <-t.queued[0].done:
		return t.settle(ctx)
	case <-ctx.Done():
		return t.giveUp(ctx)
	}
}

// flush sends what is queued, and waits until all in-sync replicas have it.
func (t *Transactor) flush(ctx context.Context) error {
	if t.awaitEarly(ctx); len(t.queued) == 0 {
		return nil
	}
	ctx, cancel := stepContext(ctx)
	defer cancel()
	if t.lingers = 0; t.cl.Flush(ctx) != nil {
		return t.giveUp(ctx)
	}
	for len(t.queued) > 0 {
		if err := t.settle(ctx); err != nil {
			return err
		}
	}
	return nil
}

// settle takes the oldest part off the queue, once the client has reported its outcome.
func (t *Transactor) settle(ctx context.Context) error {
	p := t.queued[0]
	<-p.done
	err := asTransactorError(ctx, p.mu.err)
	if err == nil {
		err = t.awaitPartitions(ctx, p.records)
	}
	if err != nil {
		t.spoiled = true
		return err
	}
	p.cancel()
	t.queued[0], t.bytes = part{}, t.bytes-p.bytes
	t.queued, t.lingers = t.queued[1:], min(t.lingers, t.bytes)
	clear(p.records)
	spareRecords.Put((*[partRecords]kgo.Record)(p.records[:partRecords]))
	return nil
}

// giveUp aborts the transaction because ctx has ended, and returns the cause.
func (t *Transactor) giveUp(ctx context.Context) error {
	t.abort() // fails the records under way
	for _, p := range t.queued {
		<-p.done
	}
	t.forget()
	return context.Cause(ctx)
}

// forget drops what was queued.
func (t *Transactor) forget() {
	for _, p := range t.queued {
		p.cancel()
	}
	t.queued, t.bytes, t.lingers = nil, 0, 0
}

// awaitPartitions waits until the client lists the partitions of written records. The client lists them only after it has
// written a topic's first records. A transaction that ended in between would end without these records: they would not count,
// and no error would say so.
func (t *Transactor) awaitPartitions(ctx context.Context, records []kgo.Record) error {
	var listed *kgo.Record // the client lists all partitions of a topic together
	for i := range records {
		r := &records[i]
		if listed != nil && listed.Topic == r.Topic && listed.Partition >= r.Partition {
			continue
		}
		listed = r
		for {
			leader, _, err := t.cl.PartitionLeader(r.Topic, r.Partition)
			if leader >= 0 || err != nil { // without a leader there is an error
				break
			}
			if !clock.Sleep(ctx, time.Millisecond) {
				return context.Cause(ctx)
			}
		}
	}
	return nil
}
