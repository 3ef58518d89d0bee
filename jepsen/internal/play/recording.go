package play

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/nemesis"
	"github.com/watershed-db/watershed/jepsen/internal/recording"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/workload"
)

// backlog is how long the load goes on after a recording's nodes are killed.
const backlog = time.Second

// CheckRecordable refuses a schedule that the simulator could not continue.
func CheckRecordable(s schedule.Schedule) error {
	for _, name := range s.Workloads {
		if kind, _ := workload.Find(name); !kind.Recordable {
			return fmt.Errorf("workload %s can't be recorded", name)
		}
	}
	if s.Size.Speed > 1 || nemesis.Wants(s, nemesis.Mounts) || nemesis.Wants(s, nemesis.Jobs) || nemesis.Reshapes(s) ||
		slices.ContainsFunc(s.Servers, func(name string) bool { return name != schedule.Mirror }) {
		return errors.New("a recording has speed 1, no server but mirror, and no steps that concern disks, jobs or the set of regions")
	}
	return nil
}

// record plays the steps, kills all nodes under load, and leaves a manifest in the play's folder.
func (p *Play) record(ctx context.Context) (err error) {
	s := p.stage
	m := recording.Manifest{Format: s.Formats[0], Schedule: s.Schedule, Start: s.Journal.Start(), Addresses: map[string][]string{}}
	end := s.Journal.Now() + s.Schedule.Length
	stopLoad := clock.Beside(ctx, func(ctx context.Context) { p.each(func(w stage.Workload) { w.Load(ctx) }) })
	whole, err := p.nemesis.Play(ctx)
	clock.Sleep(ctx, end-s.Journal.Now())
	m.Killed = s.Journal.Now()
	p.nemesis.KillForGood()
	clock.Sleep(ctx, backlog)
	stopLoad()
	if !whole || ctx.Err() != nil {
		return errors.Join(errors.New("the steps were not played to their end"), err)
	}
	for _, n := range s.Cluster.Nodes() {
		m.Addresses[n.ID] = []string{n.Raft, n.GRPC, n.HTTP}
	}
	m.Faults = s.Journal.Faults()
	m.Memories, err = s.Memories()
	m.Ended = s.Journal.Now()
	return errors.Join(err, m.Write(s.Dir))
}

// maxDowntime bounds the time from the end of a recording to the start of the play that continues it.
const maxDowntime = 3 * time.Second

// AwaitItsTime lets virtual time pass until the recording that a play continues has ended. Call it before New.
func AwaitItsTime(ctx context.Context, o Options) {
	if o.Past != nil {
		clock.Sleep(ctx, time.Until(o.Past.Start.Add(o.Past.Ended))+rand.N(maxDowntime))
	}
}
