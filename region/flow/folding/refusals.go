package folding

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/fold"
)

// lettersAtOnce bounds the dead letters of one write, and rejectWithin its time.
const lettersAtOnce, rejectWithin = 1000, 30 * time.Second

// setAside writes what a fold without a side output has refused to the dead-letter topic, and retries until ctx ends. It precedes the
// log's entry, so a crash may repeat a dead letter, and can't lose one.
func (s *stepper) setAside(ctx context.Context, work []*fold.Work) error {
	if s.job.SideOutputs.Invalid != "" || s.c.DeadLetters == nil {
		return nil
	}
	var letters []log.Message
	for _, w := range work {
		for _, r := range w.Refusals {
			if r.Event != nil && r.Event.Source.Topic == deadletter.Topic {
				continue
			}
			m, err := r.Message(s.job, w.Key)
			if err != nil {
				return err
			}
			letters = append(letters, deadletter.Of(s.job.Name, m))
		}
	}
	for some := range slices.Chunk(letters, lettersAtOnce) {
		if err := s.reject(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// reject retries one write, so that the function is not called again.
func (s *stepper) reject(ctx context.Context, letters []log.Message) error {
	for pause := time.Duration(0); ; {
		writing, cancel := context.WithTimeout(ctx, rejectWithin)
		err := s.c.DeadLetters.Reject(writing, letters)
		cancel()
		if err == nil {
			return nil
		}
		pause = s.failed(stepping, deadletter.Unwritable(err), pause)
		if !clock.Sleep(ctx, pause) {
			return errors.Join(err, ctx.Err())
		}
	}
}

func (s *stepper) logRefusal(r fold.Refusal) {
	line := []any{"for", phrases.ForLog(s.logger, r)}
	if r.Event != nil {
		line = append(line, "source", r.Event.Source.String(), "offset", r.Event.Offset)
	}
	s.logger.Warn("the fold raised an error and continues; at most one error is logged each minute", line...)
}
