package parity

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/scenario"
)

const (
	// watershedSilence is how long a pause goes on after its last record. Records that should not come can't be awaited, and this is
	// longer than the timers that would send them. It also lets partitions go idle, where a script asks for that.
	watershedSilence = 2500 * time.Millisecond
	// maxPause ends a pause in which the sinks never fall silent, as a multiple of Options.Patience.
	maxPause = 6
	// concurrentApplies overlaps the time that each `job apply` waits for the regions.
	concurrentApplies = 8
)

// Options says how scenarios are played in Watershed.
type Options struct {
	Binary   string        // an absolute path
	Dir      string        // for the deployment's files
	Regions  int           // 1 or 2
	Patience time.Duration // how long all sinks may be silent while a record is due, before the input goes on without it
}

// Result is what Watershed has made of some scenarios.
type Result struct {
	Outputs    []Output       // by region
	Rejections map[int]string // why `job import` rejects a scenario, by seed
	Failures   map[int]error  // why a scenario could not be started otherwise, by seed
	Statuses   map[int]string // what `job show` says at the end of a scenario that still lacks records, by seed
}

// watershedRun is a run of scenarios in Watershed.
type watershedRun struct {
	options Options
	brokers []*broker
	want    Output
}

// PlayInWatershed plays scenarios in one deployment. Each pause lasts until the sinks of every region have what Flink had in want by then.
func PlayInWatershed(ctx context.Context, options Options, scenarios []*scenario.Scenario, want Output) (*Result, error) {
	run := &watershedRun{options: options, want: want}
	defer run.closeBrokers()
	for range options.Regions {
		kafka, err := startBroker(ctx, scenarios, options.Regions)
		if err != nil {
			return nil, err
		}
		run.brokers = append(run.brokers, kafka)
	}
	d, err := startDeployment(ctx, options.Binary, options.Dir, run.brokers)
	if err != nil {
		return nil, err
	}
	defer d.Stop()

	result, started := applyAll(ctx, d, scenarios)
	if err := run.play(ctx, started); err != nil {
		return nil, fmt.Errorf("%w: %s", err, &d.Log)
	}
	result.Outputs, _, err = run.observe()
	if err != nil {
		return nil, err
	}
	for _, s := range started {
		if run.isBehind(s, result.Outputs, scenario.Batches) {
			result.Statuses[s.Seed] = d.status(ctx, s)
		}
	}
	return result, nil
}

func (r *watershedRun) closeBrokers() {
	for _, b := range r.brokers {
		b.close()
	}
}

func applyAll(ctx context.Context, d *deployment, scenarios []*scenario.Scenario) (result *Result, started []*scenario.Scenario) {
	rejections, failures := make([]string, len(scenarios)), make([]error, len(scenarios))
	var group errgroup.Group
	group.SetLimit(concurrentApplies)
	for i, s := range scenarios {
		group.Go(func() error {
			rejections[i], failures[i] = d.apply(ctx, s)
			return nil
		})
	}
	_ = group.Wait() // the errors are kept by scenario

	result = &Result{Rejections: map[int]string{}, Failures: map[int]error{}, Statuses: map[int]string{}}
	for i, s := range scenarios {
		switch {
		case failures[i] != nil:
			result.Failures[s.Seed] = failures[i]
		case rejections[i] != "":
			result.Rejections[s.Seed] = rejections[i]
		default:
			started = append(started, s)
		}
	}
	return result, started
}

// play writes the batches. A scenario that has missed a pause has failed, so the next pauses don't wait for it. The last one does, to tell
// its missing records from delayed ones.
func (r *watershedRun) play(ctx context.Context, scenarios []*scenario.Scenario) error {
	awaited := slices.Clone(scenarios)
	for pause := 1; pause <= scenario.Batches; pause++ {
		if pause == scenario.Batches {
			awaited = scenarios
		}
		if err := writeBatch(ctx, r.brokers, scenarios, pause); err != nil {
			return err
		}
		punctual, err := r.awaitEndOfPause(ctx, awaited, pause)
		if err != nil {
			return fmt.Errorf("pause %d in Watershed: %w", pause, err)
		}
		awaited = punctual
	}
	return nil
}

// awaitEndOfPause returns the scenarios whose records have all arrived.
func (r *watershedRun) awaitEndOfPause(ctx context.Context, awaited []*scenario.Scenario, pause int) ([]*scenario.Scenario, error) {
	deadline := time.Now().Add(maxPause * r.options.Patience)
	for now := range clock.Ticks(ctx, 250*time.Millisecond) {
		outputs, silence, err := r.observe()
		if err != nil {
			return nil, err
		}
		if now.After(deadline) {
			return nil, fmt.Errorf("the sinks still get records after %v without input", maxPause*r.options.Patience)
		}
		if silence < watershedSilence {
			continue
		}
		punctual := slices.DeleteFunc(slices.Clone(awaited), func(s *scenario.Scenario) bool { return r.isBehind(s, outputs, pause) })
		if len(punctual) == len(awaited) || silence >= r.options.Patience {
			return punctual, nil
		}
	}
	return nil, ctx.Err()
}

func (r *watershedRun) isBehind(s *scenario.Scenario, outputs []Output, pause int) bool {
	for _, output := range outputs {
		for _, sink := range s.Sinks {
			if !hasArrived(sink, r.want[sink.Name], output[sink.Name], pause) {
				return true
			}
		}
	}
	return false
}

// observe returns what the sinks of each region have now, and for how long nothing has happened in any.
func (r *watershedRun) observe() (outputs []Output, silence time.Duration, err error) {
	var silences []time.Duration
	for _, b := range r.brokers {
		output, silence, err := b.observe()
		if err != nil {
			return nil, 0, err
		}
		outputs = append(outputs, output)
		silences = append(silences, silence)
	}
	return outputs, slices.Min(silences), nil
}
