package kafka

import (
	"context"

	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/log"
)

// early is a cursor that is sent ahead of its records. Its error is set when done is closed.
type early struct {
	beside []string
	cursor string
	err    error
	done   chan struct{}
	cancel context.CancelFunc
}

// PrefetchCursor implements log.Transactor. It saves Commit a round trip, or two with version 1 of the transaction protocol.
// Commit reports its error.
func (t *Transactor) PrefetchCursor(ctx context.Context, c log.Cursor) {
	if t.open || t.err != nil {
		return
	}
	ctx, cancel := stepContext(ctx)
	e := &early{cursor: c.Text, done: make(chan struct{}), cancel: cancel}
	e.beside, e.err = t.beside(ctx, c.Topic)
	t.early, t.open = e, true
	go func() {
		defer close(e.done)
		defer cancel()
		if e.err == nil {
			e.err = t.addCursor(ctx, e.beside, c.Text)
		}
		if e.err != nil && ctx.Err() != nil {
			e.err = context.Cause(ctx)
		}
	}()
}

// await waits until the cluster has answered an early cursor, if there is one, or until ctx ends.
func (e *early) await(ctx context.Context) {
	if e != nil {
		select {
		case <-e.done:
		case <-ctx.Done():
		}
	}
}

// takeEarly returns the early cursor, or nil, and forgets it. If it has no answer when ctx ends, it fails.
func (t *Transactor) takeEarly(ctx context.Context) *early {
	e := t.early
	t.early = nil
	if e != nil {
		e.await(ctx)
		e.cancel()
		<-e.done
	}
	return e
}

// stage adds a cursor to the transaction, unless PrefetchCursor has, and returns the topics that it lies beside.
func (t *Transactor) stage(ctx context.Context, topic, cursor string) (beside []string, err error) {
	e := t.takeEarly(ctx)
	if e != nil {
		beside, err = e.beside, e.err // wherever the early cursor lies, it must be the last one
	} else {
		beside, err = t.beside(ctx, topic)
	}
	if err != nil || e != nil && (e.cursor == cursor || mutant.On("early-cursor-stays")) {
		return beside, err
	}
	t.open = true
	return beside, t.addCursor(ctx, beside, cursor)
}

// addCursor sends a cursor to the cluster.
func (t *Transactor) addCursor(ctx context.Context, beside []string, cursor string) error {
	if !t.shared.implicit {
		if err := t.addGroup(ctx); err != nil {
			return err
		}
	}
	return t.commitOffset(ctx, beside, cursor)
}
