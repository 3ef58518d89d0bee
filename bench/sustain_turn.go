package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/watershed-db/watershed/bench/internal/script"
	"github.com/watershed-db/watershed/bench/internal/sustain"
)

// newJVMWarmUps is how many times longer the first job of a Flink or a broker warms up, while the JVM compiles most of its code.
const newJVMWarmUps = 5

// sustainTurn is one job of `bench sustain` in one engine.
type sustainTurn struct {
	run    *sustainRun
	job    sustain.Job
	engine engine
	name   string
	// newBroker says that this is the first turn of a real broker.
	newBroker bool
	trial     *sustain.Trial
}

func (t *sustainTurn) log(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s %s: %s\n", time.Now().Format(time.TimeOnly), t.name, fmt.Sprintf(format, args...))
}

// measure returns the cells of the turn's line. After a failure, it returns those that were complete by then.
func (t *sustainTurn) measure(ctx context.Context) (cells []string, err error) {
	topics := script.Topics{Broker: t.run.broker, Prefix: t.name + "-"}
	text, file := t.job.Script(topics, t.engine.guarantee()), filepath.Join(t.run.dir, t.name+".sql")
	newJVM := t.newBroker
	if flink, ok := t.engine.(*flinkEngine); ok {
		text = t.job.FlinkTuning() + text
		newJVM = !flink.running()
	}
	warmUp := t.run.warmUp
	if newJVM {
		warmUp *= newJVMWarmUps
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		return nil, err
	}
	t.trial, err = sustain.Open(ctx, t.job, topics, t.engine.cpu)
	if err != nil {
		return nil, err
	}
	defer t.trial.Close(ctx)
	if err := t.engine.begin(ctx, true); err != nil {
		return nil, err
	}
	defer func() {
		ending, cancel := context.WithTimeout(ctx, startWithin)
		defer cancel()
		err = errors.Join(err, t.engine.end(ending))
	}()

	limit := t.run.within + warmUp + 2*(t.run.search+t.run.step+t.run.overload)
	limited, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not done in %s: raise --within, or lower --scale", limit))
	defer cancel()
	if err := t.engine.submit(limited, file); err != nil {
		return nil, err
	}
	t.log("submitted")
	if t.run.fill {
		return t.compareFill(limited)
	}
	return t.throughput(limited, warmUp)
}

func (t *sustainTurn) compareFill(ctx context.Context) ([]string, error) {
	empty, err := t.trial.BatchCost(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := t.trial.Preload(ctx); err != nil {
		return nil, err
	}
	full, err := t.trial.BatchCost(ctx)
	if err != nil {
		return nil, err
	}
	return sustain.FillCells(empty, full), nil
}

// throughput finds the sustained rate, and then profiles and overloads Watershed if that is wanted.
func (t *sustainTurn) throughput(ctx context.Context, warmUp time.Duration) ([]string, error) {
	rate, err := t.trial.Preload(ctx)
	if err != nil {
		return nil, err
	}
	t.log("preloaded at %.0f events/s", rate)
	rate, err = t.trial.WarmUp(ctx, rate/4, warmUp) // live events can cost far more than a backlog
	if err != nil {
		return nil, err
	}
	var search sustain.Search
	for more := true; more; rate, more = search.Next(t.run.search) {
		step, err := t.trial.Try(ctx, rate, t.run.step)
		if err != nil {
			return nil, err
		}
		t.log("%s", step)
		search = append(search, step)
	}

	best, failed := search.Bracket()
	w, ok := t.engine.(*watershedEngine)
	if ok && t.run.profiles != "" {
		err = t.profile(ctx, cmp.Or(best.Rate, failed.Rate))
	}
	if !ok || err != nil || t.run.overload == 0 || best.Rate == 0 {
		return search.Cells(), err
	}
	cells, err := t.overload(ctx, w.deployment, best)
	return append(search.Cells(), cells...), err
}

func (t *sustainTurn) profile(ctx context.Context, rate float64) error {
	take := 2 * t.run.step
	awaitProfiles := t.engine.profile(ctx, filepath.Join(t.run.profiles, t.name), take)
	_, err := t.trial.Force(ctx, rate, take)
	return errors.Join(err, awaitProfiles())
}

func (t *sustainTurn) overload(ctx context.Context, d *deployment, sustained sustain.Step) ([]string, error) {
	before, err := d.terms(ctx)
	if err != nil {
		return nil, err
	}
	step, err := t.trial.Force(ctx, 2*sustained.Rate, t.run.overload)
	if err != nil {
		return nil, err
	}
	after, err := d.terms(ctx)
	if err != nil {
		return nil, err
	}
	t.log("overload, %s; the sum of Raft's terms went from %.0f to %.0f", step, before, after)
	return sustain.OverloadCells(sustained, step, after-before), nil
}

// terms returns the sum of the shards' Raft terms. Every change of a leader raises it, and so does an election that nobody wins.
func (d *deployment) terms(ctx context.Context) (sum float64, err error) {
	const name = "watershed_shard_term"
	newest := map[string]float64{} // by series
	for _, address := range d.http {
		text, err := d.metrics(ctx, address)
		if err != nil {
			return 0, err
		}
		for line := range strings.Lines(string(text)) {
			if term, ok := metric([]byte(line), name); ok {
				series, _, _ := strings.Cut(line, " ")
				newest[series] = max(newest[series], term)
			}
		}
	}
	if len(newest) == 0 {
		return 0, fmt.Errorf("no node reports %s", name)
	}
	for _, term := range newest {
		sum += term
	}
	return sum, nil
}
