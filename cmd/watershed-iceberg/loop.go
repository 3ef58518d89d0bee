package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/cmd/watershed-iceberg/internal/commit"
	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// maxConflicts is how many commits in a row may lose to others before that counts as a failure.
	maxConflicts = 10
	// conflictPause bounds the random pause after the first of them. It grows with each.
	conflictPause = 200 * time.Millisecond
)

// loop decides when to commit.
type loop struct {
	commit func(context.Context) (commit.Result, error)
	status *status
	logger hclog.Logger
}

// run commits until ctx ends.
func (l *loop) run(ctx context.Context, every time.Duration) {
	retry := clock.Backoff{First: min(time.Second, every), Last: every}
	var logged clock.LogLimiter
	for failing, pause := false, time.Duration(0); clock.Sleep(ctx, pause); {
		err := l.drain(ctx)
		if ctx.Err() != nil {
			return
		}
		l.status.drained(err)
		if err == nil && failing {
			l.logger.Info("the table has all files again")
		}
		if failing, pause = err != nil, every; !failing {
			retry.Reset()
		} else if pause = retry.Next(); logged.Due(err.Error()) {
			l.logger.Error("files wait; retrying", "error", err)
		}
	}
}

// drain commits until no file is left that can be committed.
func (l *loop) drain(ctx context.Context) error {
	for conflicts := 0; ; {
		r, err := l.commit(ctx)
		if r.Files > 0 {
			conflicts = 0
			l.status.committed(r)
			l.logger.Info("committed", "files", r.Files, "rows", r.Rows, "snapshot", r.Snapshot)
		}
		if errors.Is(err, commit.ErrConflict) {
			l.status.conflicts.Inc()
			if conflicts++; conflicts < maxConflicts && clock.Sleep(ctx, rand.N(time.Duration(conflicts)*conflictPause)) {
				continue
			}
		}
		if !r.More {
			return err
		}
	}
}
