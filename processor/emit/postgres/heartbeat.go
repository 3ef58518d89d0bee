package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/watershed-db/watershed/internal/clock"
)

// A node that goes dark closes no connection, and its transaction keeps locks on rows that other regions write too. So the server ends
// a transaction whose client is silent for 5 s, and a writer that is only slow sends heartbeats.

// endWhenSilent sets that limit. Between statements the server's own timer applies, also behind a proxy or a pooler. In the middle of
// a statement only TCP can tell a dead client from a slow one.
const endWhenSilent = `SELECT set_config('idle_in_transaction_session_timeout', '5s', true), set_config('tcp_user_timeout', '5s', true),
	set_config('tcp_keepalives_idle', '2', true), set_config('tcp_keepalives_interval', '1', true), set_config('tcp_keepalives_count', '3', true)`

const (
	beatEvery = time.Second
	// beatFor bounds how long a writer that hangs keeps its locks.
	beatFor = time.Minute
)

// heartbeat keeps a transaction alive between two calls of its outlet. Nobody else may use the transaction meanwhile.
type heartbeat struct {
	stop   chan struct{}
	cancel context.CancelFunc // breaks the connection if a heartbeat is on its way
	result chan error
}

func startHeartbeat(tx *pgxpool.Conn) *heartbeat {
	ctx, cancel := context.WithTimeout(context.Background(), beatFor+stepTimeout)
	h := &heartbeat{stop: make(chan struct{}), cancel: cancel, result: make(chan error, 1)}
	go func() {
		var err error
		for began := time.Now(); err == nil && time.Since(began) < beatFor && clock.SleepUnless(h.stop, beatEvery); {
			err = tx.Conn().Ping(ctx)
		}
		h.result <- err
	}()
	return h
}

// stopHeartbeat gives the transaction back to the outlet. It fails if a heartbeat has failed, or is not back when ctx ends.
func (o *outlet) stopHeartbeat(ctx context.Context) error {
	h := o.beats
	if h == nil {
		return nil
	}
	o.beats = nil
	close(h.stop)
	defer h.cancel()
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, h.cancel)()
	return <-h.result
}
