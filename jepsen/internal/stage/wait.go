package stage

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/kernel"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

const (
	// stuckAfter is how long a wait may see no change on a machine with time to spare.
	stuckAfter = 45 * time.Second
	// giveUpAfter bounds a wait, however busy the machine is and whatever changes.
	giveUpAfter = 4 * time.Minute
	// virtualBound does the same in a simulation.
	virtualBound = time.Minute
	// sayAfter is when a wait says what it waits for.
	sayAfter = 10 * time.Second
	// tryWithin bounds one try.
	tryWithin = 30 * time.Second
)

// Mismatch is an error with the records that show it.
type Mismatch struct {
	Summary string
	Records []string
}

func (m *Mismatch) Error() string { return m.Summary }

// Eventually tries until try returns nil, and reports whether it has. Otherwise it records a finding of the promise, with try's last
// error. That is a violation if the error's text has not changed for a long time in which the machine was not busy. Slow is not
// wrong: in all other cases the promise is undecided. Virtual time is never slow, so there every wait that gives up is a violation.
func (s *Stage) Eventually(ctx context.Context, p verdict.Promise, what string, try func(context.Context) error) bool {
	pause := clock.Backoff{First: 200 * time.Millisecond, Last: 3 * time.Second}
	begin := s.Journal.Now()
	last, changed := "", begin
	for {
		within, cancel := context.WithTimeout(ctx, tryWithin)
		err := try(within)
		cancel()
		if err == nil {
			return true
		}
		now := s.Journal.Now()
		if err.Error() != last {
			last, changed = err.Error(), now
		}
		var m *Mismatch
		if !errors.As(err, &m) {
			m = new(Mismatch)
		}
		if ctx.Err() != nil { // the test is abandoned
			return false
		}
		switch s.judgeWait(begin, changed, now) {
		case verdict.Violated:
			s.Verdicts.Violated(p, fmt.Sprintf("%s: unchanged for %.0f s: %v", what, (now-changed).Seconds(), err), m.Records...)
			return false
		case verdict.Undecided:
			s.Verdicts.Undecided(p, fmt.Sprintf("%s: not within %.0f s, of which the machine had %.0f s to spare: %v", what,
				(now-begin).Seconds(), s.Machine.Spare(begin, now).Seconds(), err), m.Records...)
			return false
		}
		if s.Say != nil && now-begin > sayAfter {
			s.Say(fmt.Sprintf("waiting: %s: %.200s", what, strings.Join(strings.Fields(last), " ")))
		}
		pause.Sleep(ctx)
	}
}

// judgeWait returns what a wait ends with, or Unchecked if it goes on. After any violation the play's verdict is known, so waits are
// short.
func (s *Stage) judgeWait(begin, changed, now time.Duration) verdict.Status {
	switch {
	case s.Machine.Idled(changed, now, stuckAfter), kernel.Running() && now-begin > virtualBound:
		return verdict.Violated
	case now-begin > giveUpAfter, now-begin > sayAfter && verdict.Worst(s.Verdicts.All()) == verdict.Violated:
		return verdict.Undecided
	}
	return verdict.Unchecked
}

// Retry tries until try returns nil or ctx ends, and returns its last error.
func Retry(ctx context.Context, try func() error) error {
	for {
		if err := try(); err == nil || !clock.Sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}
