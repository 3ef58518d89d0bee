package worker

import (
	"context"
	"fmt"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
)

// sideRecord is a record for a side output.
type sideRecord struct {
	log.Message
	stream  sideStream
	offset  int64 // in the source
	expired processor.Expired
}

// sideStream is the records that share a transactional id and a cursor.
type sideStream struct {
	source  crdt.Source
	expired bool
}

// outlets write records to side outputs, each record once, however often its source is read again and by whichever worker of
// the region. A stream's records go out in order, in transactions with a cursor.
type outlets struct {
	w  *Worker
	mu sync.Mutex
	of map[string]*outlet // by transactional id
}

// outlet writes one stream's records to their side outputs.
type outlet struct {
	work   work
	mu     sync.Mutex
	left   bool           // another outlet has replaced this one
	t      log.Transactor // nil until it is opened
	cursor sideCursor     // as t has read or last committed it
}

func newOutlets(w *Worker) *outlets { return &outlets{w: w, of: make(map[string]*outlet)} }

// write writes records of one stream, in order of their offsets, and skips those that are written already.
func (a *outlets) write(ctx context.Context, generation crdt.GenerationID, suffix string, list []sideRecord) error {
	source := list[0].stream.source
	id := fmt.Sprintf("%s-%x%s-%d-%s", a.w.config.Group, generation[:], suffix, source.Input, source)
	if list[0].stream.expired {
		id += "-expired"
	}
	o := a.lock(id, work{generation, source.Region})
	defer o.mu.Unlock()
	err := a.writeTo(ctx, o, id, list)
	if err != nil {
		o.shut() // the next outlet finds out whether the transaction stands
	}
	return err
}

// lock returns the outlet of an id, locked. The caller unlocks it.
func (a *outlets) lock(id string, of work) *outlet {
	for {
		a.mu.Lock()
		o := a.of[id]
		if o == nil {
			o = &outlet{work: of}
			a.of[id] = o
		}
		a.mu.Unlock()
		if o.mu.Lock(); !o.left {
			return o
		}
		o.mu.Unlock()
	}
}

func (a *outlets) writeTo(ctx context.Context, o *outlet, id string, list []sideRecord) error {
	if o.t == nil {
		t, err := a.w.config.Cluster.Transact(ctx, id, a.w.logger)
		if err != nil {
			return err
		}
		o.t = t
		o.cursor, err = written(ctx, t, list[0].stream)
		if err != nil {
			return err
		}
	}
	var messages []log.Message
	for i := range list {
		if m := &list[i]; !o.cursor.has(m) || mutant.On("aside-twice") {
			messages = append(messages, m.Message)
			o.cursor.add(m) // after an error the cursor is read again
		}
	}
	if len(messages) == 0 {
		return nil
	}
	if err := o.t.Write(ctx, messages); err != nil {
		return err
	}
	if err := o.t.Commit(ctx, log.Cursor{Topic: messages[0].Topic, Text: o.cursor.encode()}); err != nil {
		return err
	}
	a.w.metrics.aside.Add(float64(len(messages)))
	return nil
}

// written returns which records of a stream are written, by all of its cursors: one may lie beside each topic.
func written(ctx context.Context, t log.Transactor, of sideStream) (sideCursor, error) {
	var all sideCursor = new(offsetCursor)
	if of.expired {
		all = expiredCursor{}
	}
	cursors, err := t.Cursors(ctx)
	for _, c := range cursors {
		if err := all.merge(c.Text); err != nil {
			return nil, fmt.Errorf("cursor beside topic %s: %w", c.Topic, err)
		}
	}
	return all, err
}

func (o *outlet) shut() {
	if o.t != nil {
		o.t.Close()
		o.t = nil
	}
}

// leave closes the outlets of work that has ended.
func (a *outlets) leave(ended work) {
	a.mu.Lock()
	var left []*outlet
	for id, o := range a.of {
		if o.work == ended {
			left = append(left, o)
			delete(a.of, id)
		}
	}
	a.mu.Unlock()
	for _, o := range left {
		o.mu.Lock()
		o.shut()
		o.left = true
		o.mu.Unlock()
	}
}

// close closes all outlets. Nothing may write any more.
func (a *outlets) close() {
	for _, o := range a.of {
		o.shut()
	}
}
