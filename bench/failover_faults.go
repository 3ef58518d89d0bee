package main

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
)

// regionFaults are the faults of `bench failover`. Each hits all nodes of a region, and returns when that was, and how to mend it.
var regionFaults = map[string]func(t *twoRegions, ctx context.Context, victim int) (at time.Time, mend func() error, err error){
	"kill": (*twoRegions).kill, "freeze": (*twoRegions).freeze, "cut": (*twoRegions).cutOff, "hang": (*twoRegions).hang,
}

// signalAll signals all nodes of a region, and returns when. Its producers write only while the nodes run.
func (s *side) signalAll(signal syscall.Signal) (time.Time, error) {
	pids, err := s.endpoints()
	s.dead.Store(signal != syscall.SIGCONT)
	at := time.Now()
	for _, pid := range pids {
		err = errors.Join(err, syscall.Kill(pid, signal))
	}
	return at, err
}

func (s *side) order(ctx context.Context, args ...string) error {
	_, err := measure(ctx, true, s.watershed, append([]string{"dev", "--data", s.dir}, args...)...)
	return err
}

func (t *twoRegions) kill(ctx context.Context, victim int) (time.Time, func() error, error) {
	s := t.sides[victim]
	died, err := s.signalAll(syscall.SIGKILL)
	if t.killsKafka {
		t.brokers[victim].Kill()
	}
	return died, func() error {
		if t.killsKafka {
			if err := t.brokers[victim].Restart(ctx); err != nil {
				return err
			}
		}
		defer s.dead.Store(false)
		return workload.Each(t.nodes, func(node int) error { return s.order(ctx, "restart", fmt.Sprintf("%s-%d", s.region, node+1)) })
	}, err
}

func (t *twoRegions) freeze(_ context.Context, victim int) (time.Time, func() error, error) {
	s := t.sides[victim]
	froze, err := s.signalAll(syscall.SIGSTOP)
	return froze, func() error {
		_, err := s.signalAll(syscall.SIGCONT)
		return err
	}, err
}

// cutOff stalls a region's links. The time counts from the end of the commands, since rows flow until some moment within them.
func (t *twoRegions) cutOff(ctx context.Context, victim int) (time.Time, func() error, error) {
	s, others := t.sides[victim], []string{witness, t.sides[1-victim].region}
	links := func(order string) error {
		return workload.Each(len(others), func(i int) error { return s.order(ctx, order, s.region, others[i]) })
	}
	err := links("stall")
	return time.Now(), func() error { return links("heal") }, err
}

// hang swallows a region's commits. Mending restarts it, since nodes remember a fault, and hand their shards over later each time.
func (t *twoRegions) hang(ctx context.Context, victim int) (time.Time, func() error, error) {
	pids, err := t.sides[victim].endpoints()
	for _, db := range t.databases {
		db.front.hangCommitsOf(pids)
	}
	return time.Now(), func() error {
		for _, db := range t.databases {
			db.front.hangCommitsOf(nil)
		}
		_, revive, err := t.kill(ctx, victim)
		return errors.Join(err, t.awaitTakeover(ctx, 1-victim), revive())
	}, err
}

// flood is more events than a region can take.
type flood struct {
	rate   int // events a second
	length time.Duration
}

// countPartialRows floods a region, and prints how many partial rows the topics get meanwhile.
func (f flood) countPartialRows(ctx context.Context, s *side, topics string, outputs []*surgeOutput) error {
	const cells = 9000 // up to the pole. With few, the generator is slower than the region
	before := make([]int, len(outputs))
	for i, o := range outputs {
		before[i] = o.partialRows()
	}
	flooding, cancel := context.WithTimeout(ctx, f.length)
	defer cancel()
	written := 0
	for range clock.Rounds(flooding, driveEvery) {
		batch := make([]*kgo.Record, f.rate/int(time.Second/driveEvery))
		for i := range batch {
			batch[i] = &kgo.Record{Topic: topics + "-pings", Value: surgeEvent(time.Now(), i%cells, written+i)}
		}
		if err := s.producer.ProduceSync(ctx, batch...).FirstErr(); err != nil {
			return err
		}
		written += len(batch)
	}
	fmt.Printf("\n| sink | partial | events a second in %s | partial rows in %v | age of the last complete row |\n|---|---|---|---|---|\n", s.region, f.length)
	for i, o := range outputs {
		if o.database == nil {
			fmt.Printf("| %s | %s | %.0f | %d | %v |\n", o.from, o.partial, float64(written)/f.length.Seconds(), o.partialRows()-before[i], o.lag(ctx).Round(time.Second))
		}
	}
	return nil
}
