package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"golang.org/x/sync/semaphore"

	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// statusEvery is how often the server hears from a capture, however long Kafka takes.
	statusEvery = time.Second
	// maxSilence is how long the server may send nothing.
	maxSilence = 5 * time.Minute
	// aheadMessages and aheadBytes bound what is received and not yet read, unless it is one message.
	aheadMessages, aheadBytes = 1024, 4 << 20
)

// stream is a replication connection. One goroutine receives on it, and another one sends.
type stream struct {
	conn      *pgconn.PgConn
	messages  chan []byte // closed after an error
	err       error
	room      *semaphore.Weighted
	silent    time.Time // since when it has had no message; zero while it has some
	confirmed atomic.Uint64
	stop      context.CancelFunc
	running   sync.WaitGroup
}

func startStream(conn *pgconn.PgConn, from pglogrepl.LSN) *stream {
	s := &stream{conn: conn, messages: make(chan []byte, aheadMessages), room: semaphore.NewWeighted(aheadBytes)}
	s.confirmed.Store(uint64(from))
	var ctx context.Context
	ctx, s.stop = context.WithCancel(context.Background())
	s.running.Go(func() {
		s.err = s.receive(ctx)
		close(s.messages)
	})
	s.running.Go(func() { s.report(ctx) })
	return s
}

func weightOf(message []byte) int64 { return min(int64(len(message)), aheadBytes) }

// receive reads from the frontend itself, since the connection's own method would write to it after an error.
func (s *stream) receive(ctx context.Context) error {
	for {
		m, err := s.conn.Frontend().Receive()
		switch m := m.(type) {
		case nil:
			return explain(fmt.Errorf("the connection to PostgreSQL was lost: %w", err))
		case *pgproto3.ErrorResponse:
			return pgconn.ErrorResponseToPgError(m)
		case *pgproto3.CopyDone, *pgproto3.CommandComplete:
			return errors.New("PostgreSQL has ended the stream, as it does when it shuts down")
		case *pgproto3.CopyData:
			if err := s.room.Acquire(ctx, weightOf(m.Data)); err != nil {
				return err
			}
			select {
			case s.messages <- bytes.Clone(m.Data):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
}

// report confirms the position, and asks for the server's own.
func (s *stream) report(ctx context.Context) {
	for range clock.Rounds(ctx, statusEvery) {
		status := pglogrepl.StandbyStatusUpdate{WALWritePosition: pglogrepl.LSN(s.confirmed.Load()), ReplyRequested: true}
		if pglogrepl.SendStandbyStatusUpdate(ctx, s.conn, status) != nil {
			return // receive fails too
		}
	}
}

// next returns the next message, or nil if none comes within a time.
func (s *stream) next(ctx context.Context, wait time.Duration) ([]byte, error) {
	var message []byte
	var open bool
	select {
	case message, open = <-s.messages:
	default:
		if s.silent.IsZero() {
			s.silent = time.Now()
		}
		select {
		case message, open = <-s.messages:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(wait):
			if time.Since(s.silent) > maxSilence {
				return nil, fmt.Errorf("PostgreSQL has sent nothing for %v", maxSilence)
			}
			return nil, nil
		}
	}
	if !open {
		return nil, s.err
	}
	s.silent = time.Time{}
	s.room.Release(weightOf(message))
	return message, nil
}

func (s *stream) close() {
	s.stop()
	_ = s.conn.Conn().Close() // it ends both goroutines
	s.running.Wait()
}
