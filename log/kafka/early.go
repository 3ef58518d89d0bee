package kafka

import (
	"context"

	"github.com/watershed-db/watershed/keyspace/mutant"
)

// staged is a cursor in the open transaction of a producer.
type staged struct {
	id     int64
	epoch  int16
	beside []string
	cursor string
}

// early is a cursor that is sent ahead of its records. Its other fields are set when done is closed.
type early struct {
	staged
	err    error
	done   chan struct{}
	cancel context.CancelFunc
}

// Expect adds to the transaction the cursor that Commit will get, while the caller makes the records. That saves Commit a round trip, or
// two with version 1 of the transaction protocol. Expect does not wait, and Commit reports its error. The cursor counts no sooner for
// it, and Cursors must not be called in between.
func (t *Transactor) Expect(ctx context.Context, topic, cursor string) {
	if t.early != nil || t.open {
		return
	}
	ctx, cancel := stepContext(ctx)
	e := &early{staged: staged{cursor: cursor}, done: make(chan struct{}), cancel: cancel}
	e.beside, e.err = t.beside(ctx, topic)
	t.early = e
	go func() {
		defer close(e.done)
		if e.err == nil {
			e.id, e.epoch, e.err = t.cl.ProducerID(ctx)
		}
		if e.err == nil {
			e.err = t.addCursor(ctx, e.staged)
		}
		if e.err != nil && ctx.Err() != nil {
			e.err = context.Cause(ctx)
		}
	}()
}

// awaitEarly waits until the cluster has answered an early cursor. Records that left before would collide with it; see linger.
func (t *Transactor) awaitEarly(ctx context.Context) {
	if t.early != nil {
		select {
		case <-t.early.done:
		case <-ctx.Done():
		}
	}
}

// takeEarly returns the early cursor, or nil, and forgets it. If it has no answer yet, it fails.
func (t *Transactor) takeEarly() *early {
	e := t.early
	if t.early = nil; e != nil {
		e.cancel()
		<-e.done
	}
	return e
}

// stage adds a cursor to the transaction, unless Expect has. If the producer has got a new epoch since, the cluster has aborted that one.
func (t *Transactor) stage(ctx context.Context, topic, cursor string) (c staged, err error) {
	e := t.takeEarly()
	if c.cursor = cursor; e != nil {
		c.beside, err = e.beside, e.err // wherever the early cursor lies, it must be the last one
	} else {
		c.beside, err = t.beside(ctx, topic)
	}
	if err != nil {
		return c, err
	}
	if c.id, c.epoch, err = t.cl.ProducerID(ctx); err != nil {
		return c, err
	}
	if e != nil && (e.id == c.id && e.epoch == c.epoch && e.cursor == cursor || mutant.On("early-cursor-stays")) {
		return c, nil
	}
	return c, t.addCursor(ctx, c)
}

// addCursor sends a cursor to the cluster.
func (t *Transactor) addCursor(ctx context.Context, c staged) error {
	if !t.implicit {
		if err := t.addGroup(ctx, c.id, c.epoch); err != nil {
			return err
		}
	}
	return t.commitOffset(ctx, c.id, c.epoch, c.beside, c.cursor)
}
