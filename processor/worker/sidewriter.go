package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/transaction"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/deadletter"
)

// sideRecord is a record for a side output.
type sideRecord struct {
	log.Message
	stream  sideStream
	offset  int64 // in the source
	expired batcher.Expired
	// An expired record has the parallelism of its generation, and of the Original.
	shards, originalShards int
}

func isRejected(r sideRecord) bool { return r.Topic == deadletter.Topic }

// sideStream is the records that share a transactional id and a cursor.
type sideStream struct {
	source  crdt.Source
	expired bool
}

// sideWriters write records to side outputs, each record once, however often its source is read again and by whichever worker of
// the region. A stream's records go out in order, in transactions with a cursor.
type sideWriters struct {
	w  *Worker
	mu sync.Mutex
	of map[string]*sideWriter // by transactional id
}

// sideWriter writes one stream's records to their side outputs.
type sideWriter struct {
	work     work // that has used it first
	mu       sync.Mutex
	replaced bool // another writer has replaced this one
	writer   transaction.Writer[log.Message, log.Cursor]
	cursor   sideCursor // as writer has read or last committed it
	halvings int        // of maxCursor: one for each cursor that the cluster has rejected
	checked  bool       // the dead-letter topic was found writable, and nothing has failed since
}

func newSideWriters(w *Worker) *sideWriters {
	return &sideWriters{w: w, of: make(map[string]*sideWriter)}
}

// write writes records of one stream, in order of their offsets, and skips those that are written already.
func (a *sideWriters) write(ctx context.Context, generation crdt.GenerationID, as Original, list []sideRecord) error {
	source := list[0].stream.source
	id := fmt.Sprintf("%s-%x%s-%d-%s", a.w.config.Group, as.Generation[:], as.Suffix, source.Input, source)
	if list[0].stream.expired {
		id += "-expired"
	}
	o := a.lock(id, work{generation, source.Region})
	defer o.mu.Unlock()
	o.checked = o.checked && o.writer.IsOpen()
	if !o.checked && slices.ContainsFunc(list, isRejected) {
		if err := deadletter.Check(ctx, a.w.config.Cluster); err != nil {
			return err
		}
		o.checked = true
	}
	if !o.writer.IsOpen() {
		if err := a.open(ctx, o, id, list[0].stream); err != nil {
			return err
		}
	}
	return a.commit(ctx, o, list)
}

// lock returns the writer of an id, locked. The caller unlocks it.
func (a *sideWriters) lock(id string, of work) *sideWriter {
	for {
		a.mu.Lock()
		o := a.of[id]
		if o == nil {
			o = &sideWriter{work: of}
			a.of[id] = o
		}
		a.mu.Unlock()
		if o.mu.Lock(); !o.replaced {
			return o
		}
		o.mu.Unlock()
	}
}

// open fences the other writers of a stream, and reads which of its records are written. One cursor may lie beside each topic.
func (a *sideWriters) open(ctx context.Context, o *sideWriter, id string, of sideStream) error {
	err := o.writer.Fence(func() (transaction.Sink[log.Message, log.Cursor], error) {
		return deadletter.Transact(ctx, a.w.config.Cluster, id, a.w.logger)
	})
	if err != nil {
		return err
	}
	o.cursor = new(offsetCursor)
	if of.expired {
		o.cursor = expiredCursor{}
	}
	return o.writer.Resume(ctx, nil, func(cursors []log.Cursor) error {
		for _, c := range cursors {
			if err := o.cursor.merge(c.Text); err != nil {
				return fmt.Errorf("read the cursor stored for side output topic %s: %w", c.Topic, err)
			}
		}
		return nil
	})
}

// commit writes the records that the cursor does not cover, in one transaction.
func (a *sideWriters) commit(ctx context.Context, o *sideWriter, list []sideRecord) error {
	var messages []log.Message
	var topics []string
	for i := range list {
		if !slices.Contains(topics, list[i].Topic) {
			topics = append(topics, list[i].Topic)
		}
		if m := &list[i]; !o.cursor.has(m) {
			messages = append(messages, deadletter.Fit(ctx, a.w.config.Cluster, m.Message))
			o.cursor.add(m) // after an error the cursor is read again
		}
	}
	if err := log.EndHanging(ctx, o.writer.Sink(), topics...); err != nil {
		o.writer.Close()
		return err
	}
	if len(messages) == 0 {
		return nil
	}
	writing := writeMemory{held: budget.In(a.w.config.Buffers)} // the records themselves count as their task's
	writing.add(sizeOfAll(messages))
	defer writing.release()
	if err := o.writer.Write(ctx, messages); err != nil {
		return err
	}
	if err := o.writer.Commit(ctx, log.Cursor{Topic: messages[0].Topic, Text: o.cursor.encode(maxCursor >> o.halvings)}); err != nil {
		if errors.Is(err, log.ErrCursorTooLarge) {
			o.halvings++
		}
		return err
	}
	a.w.metrics.sideRecords.Add(float64(len(messages)))
	return nil
}

// closeWork closes the writers of work that has ended.
func (a *sideWriters) closeWork(ended work) {
	a.mu.Lock()
	var left []*sideWriter
	for id, o := range a.of {
		if o.work == ended {
			left = append(left, o)
			delete(a.of, id)
		}
	}
	a.mu.Unlock()
	for _, o := range left {
		o.mu.Lock()
		o.writer.Close()
		o.replaced = true
		o.mu.Unlock()
	}
}

// close closes all writers. Nothing may write any more.
func (a *sideWriters) close() {
	for _, o := range a.of {
		o.writer.Close()
	}
}
