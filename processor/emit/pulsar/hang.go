package pulsar

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/internal/hang"
	"github.com/watershed-db/watershed/log/pulsar"
)

// The library keeps one connection to each broker, and can't be told to give it up. So a hang replaces the whole client.

// leftFor is how long a client that has hung stays open, so that the writes on its other connections can end.
const leftFor = time.Minute

// client is the connections to a target, until a write hangs on one of them.
type client struct {
	*pulsar.Client
	place place
	pace  hang.Pace
	hung  atomic.Bool
}

// leave makes outlets use another client.
func (o *Opener) leave(c *client) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if c.hung.Store(true); o.clients[c.place] != c {
		return
	}
	delete(o.clients, c.place)
	o.left[c] = time.AfterFunc(leftFor, func() {
		o.mu.Lock()
		_, open := o.left[c]
		delete(o.left, c)
		o.mu.Unlock()
		if open {
			c.Close()
		}
	})
}

// watched makes a call, and interrupts it with hang.ErrHangs when brokers confirm nothing for much longer than they used to. confirms says
// that it waits for messages, and so shows how long those take.
func (o *outlet) watched(ctx context.Context, confirms bool, do func(context.Context) error) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	c := o.client
	call := c.pace.Begin(0, func() {
		o.opener.leave(c)
		end(hang.ErrHangs)
	})
	o.call.Store(call)
	err := do(ctx)
	call.End(err == nil && confirms)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (o *outlet) progress() { o.call.Load().Progress() }

// resuming makes a call that continues where it was interrupted. A hang is no failure, after which the whole batch would be sent again.
func (o *outlet) resuming(ctx context.Context, confirms bool, do func(context.Context) error) error {
	for {
		if o.client.hung.Load() {
			if err := o.reconnect(ctx); err != nil {
				return fmt.Errorf("%w: %w", hang.ErrHangs, err)
			}
			confirms = false // it has flushed
		}
		if err := o.watched(ctx, confirms, do); !errors.Is(err, hang.ErrHangs) {
			return err
		}
	}
}

// reconnect moves the outlet to the target's current client.
func (o *outlet) reconnect(ctx context.Context) error {
	c, err := o.opener.clientAt(o.client.place)
	if err != nil {
		return err
	}
	o.client = c
	return o.writer.Reconnect(ctx, c.Client)
}
