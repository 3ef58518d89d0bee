package random

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// group is a consumer group of a job's topic. It moves between regions by changing its brokers, and nothing else.
type group struct {
	stream.Member
	job  *job
	home *cluster.Region
	// patience is how often it asks whether to move. It leaves a region that is not well.
	patience time.Duration
	restless bool // it also leaves home for a fault elsewhere
	returns  bool // when the faults are over

	mu    sync.Mutex
	stays []stay
}

// drawGroups gives each region a group, if the guarantee covers the job's topic. A recording has none: they read its rows in the play
// that continues it.
func (j *job) drawGroups() {
	if !j.stage.TranslatesOffsets() || j.stage.Recorded || j.form == versioned || j.regional {
		return
	}
	r := j.stage.Random(j.name + " groups")
	for _, home := range j.stage.Cluster.DataRegions() {
		j.groups = append(j.groups, &group{
			Member: stream.Member{Group: j.name + "-from-" + home.Name, Topic: j.sinkTopic(), Lag: pick(r, 0, 0, 0, 2*time.Second, 6*time.Second)},
			job:    j, home: home, patience: pick(r, 300*time.Millisecond, time.Second, 3*time.Second),
			restless: r.IntN(2) == 0, returns: r.IntN(2) == 0,
		})
	}
}

// travel moves the group until ctx ends. It then reads on where it is, until the stage closes.
func (g *group) travel(ctx context.Context) {
	here := g.home
	leave := g.join(ctx, here)
	for going := true; going; {
		going = clock.Sleep(ctx, g.patience)
		if g.job.recreated.Load() {
			leave()
			return
		}
		if next := g.destination(here); next != here {
			leave()
			here, leave = next, g.join(ctx, next)
		}
	}
	g.job.stage.Cleanup(leave)
}

// destination returns where the group wants to be.
func (g *group) destination(here *cluster.Region) *cluster.Region {
	s := g.job.stage
	isWell := func(r *cluster.Region) bool { return s.Journal.IsPromised(journal.Terms{Region: r.Name}) }
	others := lists.Filter(s.Cluster.DataRegions(), func(r *cluster.Region) bool { return r != here })
	other, otherIsWell := lists.Find(others, isWell)
	if !otherIsWell {
		other = others[0]
	}
	switch faulty := s.Journal.Any(func(f journal.Fault) bool { return f.End == 0 }); {
	case here.Standing() == cluster.Removed, faulty && otherIsWell && !isWell(here):
		return other
	case faulty && g.restless && here == g.home && (otherIsWell || !isWell(here)):
		return other
	case !faulty && g.returns && g.home.Standing() == cluster.Present:
		return g.home
	}
	return here
}

func (g *group) join(ctx context.Context, in *cluster.Region) (leave func()) {
	s := g.job.stage
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stays = append(g.stays, stay{region: in.Name, from: s.Journal.Now()})
	return clock.Beside(context.WithoutCancel(ctx), func(ctx context.Context) {
		if err := g.Consume(ctx, s, in, g.process); err != nil {
			s.Verdicts.Undecided(verdict.Groups, fmt.Sprintf("%s can't consume: %v", g.Group, err))
		}
	})
}

func (g *group) process(r stream.Record) {
	parsed, _ := g.job.parseRecord(r) // the topic's own check reports a bad record
	g.mu.Lock()
	defer g.mu.Unlock()
	here := &g.stays[len(g.stays)-1]
	here.records = append(here.records, parsed)
}

func (g *group) journey() journey {
	g.mu.Lock()
	defer g.mu.Unlock()
	return journey{stays: slices.Clone(g.stays), lag: g.Lag, removed: cluster.Names(g.job.stage.Cluster.With(cluster.Removed))}
}

// check judges what the group has read, once the job's topics are right.
func (g *group) check(ctx context.Context, want []row) (right bool) {
	j := g.job
	if j.recreated.Load() { // the guarantee holds while Kafka keeps what it has acknowledged
		return true
	}
	what := fmt.Sprintf("the group %s (%s)", g.Group, g.journey())
	right = outlet.SettleJob(ctx, j.stage, verdict.Groups, j.name, what, func(ctx context.Context) (moves int, err error) {
		read := g.journey()
		sinks, err := j.readSinks(ctx, cluster.Names(j.stage.Cluster.LogRegions()))
		if err != nil {
			return 0, err
		}
		return len(read.stays) - 1, read.judge(sinks, want)
	})
	if !right {
		lines := lists.Map(recordsOf(g.journey().stays), func(r record) string { return r.String() + "\n" })
		_ = j.stage.Keep(g.Group+".txt", []byte(strings.Join(lines, ""))) // a verdict stands without it
	}
	return right
}
