package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/watershed-db/watershed/log"
)

// errCursorUnanswered says that a prefetched cursor got no response, so that the transaction can't be committed.
var errCursorUnanswered = errors.New("the group coordinator has not responded to the transaction's offset commit, so the transaction can't be committed, and the write is retried in a new one")

func isResponse(err error) bool {
	_, ok := errors.AsType[*kerr.Error](err)
	return ok
}

// prefetchedCursor is a cursor that is sent ahead of its records. Its error is set when done is closed.
type prefetchedCursor struct {
	beside []string
	cursor string
	err    error
	done   chan struct{}
	cancel context.CancelFunc
}

// PrefetchCursor implements log.Transactor. It saves Commit a round trip, or two with version 1 of the transaction protocol.
// Commit reports its error.
func (t *Transactor) PrefetchCursor(ctx context.Context, c log.Cursor) {
	t.resume(ctx)
	if t.open || t.err != nil {
		return
	}
	ctx, cancel := stepContext(ctx)
	e := &prefetchedCursor{cursor: c.Text, done: make(chan struct{}), cancel: cancel}
	e.beside, e.err = t.cursorTopics(ctx, c.Topic)
	t.prefetched, t.open = e, true
	go func() {
		defer close(e.done)
		defer cancel()
		if e.err == nil {
			e.err = t.addCursor(ctx, e.beside, c.Text)
		}
		if e.err != nil && ctx.Err() != nil {
			e.err = context.Cause(ctx)
		} else if e.err != nil && !isResponse(e.err) {
			e.err = fmt.Errorf("%w: %w", errCursorUnanswered, e.err)
		}
	}()
}

// await waits until the cluster has answered a prefetched cursor, if there is one, or until ctx ends.
func (e *prefetchedCursor) await(ctx context.Context) {
	if e != nil {
		select {
		case <-e.done:
		case <-ctx.Done():
		}
	}
}

// unanswered returns the error of a prefetched cursor, if there is one that got no response.
func (e *prefetchedCursor) unanswered() error {
	if e == nil {
		return nil
	}
	select {
	case <-e.done:
		if errors.Is(e.err, errCursorUnanswered) {
			return fmt.Errorf("add the sink's position to the transaction: %w", e.err)
		}
	default:
	}
	return nil
}

// takePrefetched returns the prefetched cursor, or nil, and forgets it. If it has no answer when ctx ends, it fails.
func (t *Transactor) takePrefetched(ctx context.Context) *prefetchedCursor {
	e := t.prefetched
	t.prefetched = nil
	if e != nil {
		e.await(ctx)
		e.cancel()
		<-e.done
	}
	return e
}

// stage adds a cursor to the transaction, unless PrefetchCursor has, and returns the topics that it lies beside.
func (t *Transactor) stage(ctx context.Context, topic, cursor string) (beside []string, err error) {
	e := t.takePrefetched(ctx)
	if e != nil {
		beside, err = e.beside, e.err // wherever the prefetched cursor lies, it must be the last one
	} else {
		beside, err = t.cursorTopics(ctx, topic)
	}
	if err != nil || e != nil && e.cursor == cursor {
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
