package sustain

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// leadIn is the start of a step, in which an engine adapts its batches to the rate. Its events are not timed.
	leadIn = time.Second
	// hopeless is the lag at which a step is abandoned.
	hopeless = 2 * bound
	// calm is for how long a settled engine has been prompt. It exceeds the bound, so a single batch of rows does not suffice.
	calm = bound * 5 / 4
	// mostAtOnce is how many events a producer that is behind sends before it looks at the clock again.
	mostAtOnce = 20_000

	// BatchCost rests first, so that an engine no longer expects a backlog and has finished its compactions.
	rest           = 5 * time.Second
	untimedBatches = 3
	timedBatches   = 15
)

// Preload fills the job's state, and returns the engine's events a second meanwhile.
func (t *Trial) Preload(ctx context.Context) (rate float64, err error) {
	if err := t.complete(ctx, partitions); err != nil { // so that the job's start is not timed
		return 0, fmt.Errorf("start: %w", err)
	}
	start, events := time.Now(), t.job.keys*t.job.rounds
	if err := t.complete(ctx, events); err != nil {
		return 0, fmt.Errorf("preload: %w", err)
	}
	t.strained = true
	return float64(events) / time.Since(start).Seconds(), nil
}

// WarmUp produces bursts for a duration, and returns the highest rate at which the engine has drained one. That is near the rate
// that it sustains. Each burst holds a second of the highest rate so far, and the first a second of the estimate.
func (t *Trial) WarmUp(ctx context.Context, estimate float64, duration time.Duration) (rate float64, err error) {
	if err := t.Settle(ctx); err != nil {
		return 0, err
	}
	t.strained = true
	for end := t.now() + duration; rate == 0 || t.now() < end; estimate = rate {
		start, before := time.Now(), t.ledger.progress().produced
		if err := t.complete(ctx, before+int(estimate)); err != nil {
			return 0, fmt.Errorf("warm up: %w", err)
		}
		rate = max(rate, leastRate, float64(t.ledger.progress().produced-before)/time.Since(start).Seconds())
	}
	return rate, nil
}

// Settle offers a light load until a strained engine answers it promptly. After a backlog an engine may go on batching for many
// seconds, and a step in that time would fail at any rate.
func (t *Trial) Settle(ctx context.Context) error {
	if !t.strained {
		return nil
	}
	s := t.schedule(max(leastRate, float64(t.job.lookahead())/2)) // or its first row would take long
	lagged := s.start
	err := t.follow(ctx, s, func() bool {
		if t.lag(s) >= bound {
			lagged = t.now()
		}
		return t.now()-lagged >= calm && t.prompt(s)
	})
	if err != nil {
		return fmt.Errorf("wait for a lag under %s at %.0f events a second: %w", bound, s.rate, err)
	}
	t.strained = false
	return nil
}

// schedule says when the events of a step are due. Latencies count from then, so a producer that falls behind hides nothing.
type schedule struct {
	first int
	start time.Duration
	rate  float64
}

// schedule returns one that begins now.
func (t *Trial) schedule(rate float64) schedule {
	return schedule{first: t.ledger.progress().produced, start: t.now(), rate: rate}
}

func (s schedule) due(n int) time.Duration {
	return s.start + time.Duration(float64(n-s.first)/s.rate*float64(time.Second))
}

// next returns the first event that is not due before a moment.
func (s schedule) next(at time.Duration) int { return s.first + int((at-s.start).Seconds()*s.rate) }

// reading is the state of a trial at one moment.
type reading struct {
	progress
	CPU
	at time.Duration
}

func (t *Trial) read() (reading, error) {
	cpu, err := t.cpu()
	return reading{t.ledger.progress(), cpu, t.now()}, err
}

// Try offers a rate to a settled engine for a duration, or until it is far behind, and waits for all rows.
func (t *Trial) Try(ctx context.Context, rate float64, duration time.Duration) (Step, error) {
	if err := t.Settle(ctx); err != nil {
		return Step{}, err
	}
	s := t.schedule(rate)
	if err := t.follow(ctx, s, func() bool { return t.now() >= s.start+leadIn }); err != nil {
		return Step{}, err
	}
	before, beforeErr := t.read()
	first := t.job.released(before.produced)
	abandoned := false
	until := func(end time.Duration) bool {
		abandoned = abandoned || t.lag(s) > hopeless
		return abandoned || t.now() >= end
	}
	// At a low rate, it may take longer than the duration to close a window.
	err := t.follow(ctx, s, func() bool { return until(max(before.at+duration, s.due(t.job.releaser(first)+2)+tick)) })
	after, afterErr := t.read()
	if err := errors.Join(beforeErr, err, afterErr); err != nil {
		return Step{}, err
	}
	// The load goes on, or the last rows would be faster than the others, and hide a growing lag.
	end := t.job.released(after.produced)
	if err := t.follow(ctx, s, func() bool { return t.ledger.progress().pending >= end || until(after.at+bound) }); err != nil {
		return Step{}, err
	}
	if err := t.drain(ctx); err != nil {
		return Step{}, fmt.Errorf("at %.0f events a second: %w", rate, err)
	}

	seconds := (after.at - before.at).Seconds()
	step := Step{
		Rate: rate, Abandoned: abandoned,
		Throughput: float64(after.answered-before.answered) / seconds,
		Cores:      (after.Engine - before.Engine).Seconds() / seconds,
		Idle:       (after.Idle - before.Idle).Seconds() / seconds,
	}
	latencies := t.ledger.between(first, end)
	for i, arrival := range latencies {
		latencies[i] = max(0, arrival-s.due(t.job.releaser(first+i)))
	}
	if len(latencies) > 0 { // an abandoned step may have none
		step.P99, step.Growth = summarize(latencies)
	}
	t.strained = !step.Sustained()
	return step, nil
}

// follow produces the events of a schedule until done says so.
func (t *Trial) follow(ctx context.Context, s schedule, done func() bool) error {
	for pause := tick; !done(); {
		if err := t.client.Sleep(ctx, pause); err != nil {
			return err
		}
		due, most := s.next(t.now()), t.ledger.progress().produced+mostAtOnce
		t.produceUntil(ctx, min(due, most))
		pause = tick
		if due > most {
			pause = 0
		}
	}
	return nil
}

// lag returns for how long the oldest missing row has been due.
func (t *Trial) lag(s schedule) time.Duration {
	return t.now() - s.due(t.job.releaser(t.ledger.progress().pending))
}

// prompt reports whether the engine has reached the events of a schedule, and keeps up with them.
func (t *Trial) prompt(s schedule) bool {
	return t.ledger.progress().pending > s.first && t.lag(s) < bound
}

// BatchCost returns the CPU time for an event, in µs, if events come in batches that give each key one row. A batch waits for the rows
// of the previous one. At a fixed rate, an engine could hide a costly row by making its batches larger.
func (t *Trial) BatchCost(ctx context.Context) (micros float64, err error) {
	if err := t.client.Sleep(ctx, rest); err != nil {
		return 0, err
	}
	before, err := t.batches(ctx, untimedBatches)
	if err != nil {
		return 0, err
	}
	after, err := t.batches(ctx, timedBatches)
	if err != nil {
		return 0, err
	}
	return float64((after.Engine - before.Engine).Microseconds()) / float64(after.produced-before.produced), nil
}

func (t *Trial) batches(ctx context.Context, count int) (reading, error) {
	for range count {
		if err := t.complete(ctx, t.job.released(t.ledger.progress().produced)+t.job.keys); err != nil {
			return reading{}, err
		}
	}
	return t.read()
}
