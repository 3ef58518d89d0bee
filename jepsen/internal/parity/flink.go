package parity

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/flink"
	"github.com/watershed-db/watershed/jepsen/internal/scenario"
)

const (
	// flinkSilence ends a pause, once Flink has fetched all input. Nothing says that its last row is written, so this is several times its
	// longest timer: the idle timeout, or the delay of early firing.
	flinkSilence = 5 * time.Second
	// flinkTimeout bounds a pause in which Flink does not fetch its input.
	flinkTimeout = 3 * time.Minute
)

// flinkRun is a run of scenarios in Flink.
type flinkRun struct {
	cluster   *flink.Cluster
	broker    *broker
	scenarios []*scenario.Scenario // those that have not failed
	failures  map[int]error
}

// PlayInFlink plays scenarios in one JVM, which keeps its files in dir. It returns the records of all sinks, and by seed why Flink has
// rejected a scenario or failed in it.
func PlayInFlink(ctx context.Context, dir string, scenarios []*scenario.Scenario) (output Output, failures map[int]error, err error) {
	kafka, err := startBroker(ctx, scenarios, 1)
	if err != nil {
		return nil, nil, err
	}
	defer kafka.close()
	scripts := 0
	for _, s := range scenarios {
		scripts += len(s.Scripts)
	}
	cluster, err := flink.StartCluster(ctx, dir, scripts)
	if err != nil {
		return nil, nil, err
	}
	defer cluster.Close()

	run := &flinkRun{cluster: cluster, broker: kafka, scenarios: slices.Clone(scenarios), failures: map[int]error{}}
	run.dropFailing(func(script scenario.Script) error {
		return cluster.Submit(script.Name, script.SQL(kafka.address()))
	})
	for pause := 1; pause <= scenario.Batches; pause++ {
		if err := writeBatch(ctx, []*broker{kafka}, scenarios, pause); err != nil {
			return nil, nil, err
		}
		if err := run.awaitEndOfPause(ctx, pause); err != nil {
			return nil, nil, fmt.Errorf("pause %d in Flink: %w", pause, err)
		}
	}
	output, _, err = kafka.observe()
	return output, run.failures, err
}

// dropFailing calls try for each script, and gives up the scenarios for which it fails.
func (r *flinkRun) dropFailing(try func(scenario.Script) error) {
	r.scenarios = slices.DeleteFunc(r.scenarios, func(s *scenario.Scenario) bool {
		for _, script := range s.Scripts {
			if err := try(script); err != nil {
				r.failures[s.Seed] = fmt.Errorf("%s: %w", script.Name, err)
				return true
			}
		}
		return false
	})
}

func (r *flinkRun) awaitEndOfPause(ctx context.Context, pause int) error {
	deadline := time.Now().Add(flinkTimeout)
	lastBehind := time.Now()
	for now := range clock.Ticks(ctx, 500*time.Millisecond) {
		progress, err := r.cluster.Progress()
		if err != nil {
			return err
		}
		r.dropFailing(func(script scenario.Script) error {
			if cause, ended := progress.Failures[script.Name]; ended {
				return fmt.Errorf("the job has ended: %s", cause)
			}
			return nil
		})
		output, silence, err := r.broker.observe()
		if err != nil {
			return err
		}
		behind := r.unfetchedTopics(progress, output, pause)
		if len(behind) > 0 {
			lastBehind = now
		}
		if min(silence, now.Sub(lastBehind)) >= flinkSilence {
			return nil
		}
		if now.After(deadline) {
			return fmt.Errorf("it has not come to rest within %v; topics with unread records: %v", flinkTimeout, behind)
		}
	}
	return ctx.Err()
}

// unfetchedTopics returns the topics of which Flink has yet to fetch some records.
func (r *flinkRun) unfetchedTopics(progress flink.Progress, output Output, pause int) []string {
	written := map[string]int{}
	for _, s := range r.scenarios {
		for _, record := range slices.Concat(s.Batches[:pause]...) {
			written[record.Topic]++
		}
		for _, sink := range s.Sinks {
			if sink.Chained {
				written[sink.Name] = len(output[sink.Name])
			}
		}
	}
	var topics []string
	for topic, records := range written {
		if progress.Consumed[topic] < records {
			topics = append(topics, topic)
		}
	}
	return topics
}
