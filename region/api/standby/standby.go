// Package standby tries what a node would need if its region took over: targets, functions, logs and checkpoints. A standby uses
// little of that, so a missing target or right would otherwise show only in an outage.
package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/summary"
)

// Kind says what a Check is about. It is a label of a metric.
type Kind string

// The kinds of checks.
const (
	Sink        Kind = "sink"
	Function    Kind = "function"
	Source      Kind = "source"
	Mirror      Kind = "mirror"
	Offsets     Kind = "offsets"
	Checkpoints Kind = "checkpoints"
	Outage      Kind = "outage" // only ever a note
)

const (
	// Within bounds a trial that somebody waits for, and checkWithin each check.
	Within      = 6 * time.Second
	checkWithin = 5 * time.Second
	// A trial is repeated after every, and after again if it has met an obstacle or the checks have changed.
	every  = 30 * time.Second
	again  = 5 * time.Second
	atOnce = 16
)

// Check is one thing to try. It changes no row, and fences no writer.
type Check struct {
	Kind         Kind
	Job, Subject string
	Action       string // completes "the region can't"
	OfOwner      bool   // only the owner of a shard needs it
	Try          func(context.Context) error
	Report       func(*reportv1.Trial) // nil, or adds what Try has found
}

// Absent is the error of a Check of something that was never set up, which may be meant. Its text follows the region's name.
type Absent string

func (a Absent) Error() string { return string(a) }

// Logs is what a region's log offers if it can be tried.
type Logs interface {
	// TrySource returns why this node can't read a topic. found is false if the topic does not exist.
	TrySource(ctx context.Context, topic string) (found bool, err error)
	// TryCopy returns why this node could not continue the partitions of another region's topic from a mirror's copy. found is
	// false if there is no copy at all.
	TryCopy(ctx context.Context, of crdt.RegionID, topic string, partitions int32) (found bool, err error)
	// ConsumerGroups returns what the mirror reports of another region's groups, possibly with an error. found is false if it
	// translates no offsets.
	ConsumerGroups(ctx context.Context, deployment string, of crdt.RegionID) (groups []*watershedv1.ConsumerGroup, found bool, err error)
}

// Trials makes a node's trials, and keeps the last one. It is safe for concurrent use.
type Trials struct {
	checks    func() []Check
	obstacles *prometheus.GaugeVec

	mu    sync.Mutex
	last  *reportv1.Trial
	began time.Time // when last did
}

// New returns the Trials of a node. checks lists what it needs at present.
func New(checks func() []Check, metrics prometheus.Registerer) *Trials {
	t := &Trials{checks: checks, obstacles: prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "watershed_takeover_obstacles",
		Help: "What this node has tried in vain, of all that it needs if its region takes over.",
	}, []string{"check"})}
	metrics.MustRegister(t.obstacles)
	t.export(nil)
	return t
}

// Run repeats the trial until ctx ends.
func (t *Trials) Run(ctx context.Context) {
	var tried []string
	var due time.Time
	for range clock.Rounds(ctx, again) {
		actions := lists.Map(t.checks(), func(c Check) string { return c.Action })
		if time.Now().After(due) || !slices.Equal(actions, tried) || slices.ContainsFunc(t.Last().GetObstacles(), hinders) {
			t.Try(ctx)
			tried = actions
			due = time.Now().Add(every)
		}
	}
}

func hinders(o *watershedv1.Obstacle) bool { return o.GetLevel() != "note" }

// Last returns the latest trial, which nobody may change, or nil before the first.
func (t *Trials) Last() *reportv1.Trial {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last
}

// Try makes a trial. Checks for which ctx leaves no time count as unknown.
func (t *Trials) Try(ctx context.Context) *reportv1.Trial {
	began := time.Now()
	checks := t.checks()
	found := make([]*watershedv1.Obstacle, len(checks))
	var running errgroup.Group
	running.SetLimit(atOnce)
	for i, c := range checks {
		running.Go(func() error {
			found[i] = c.run(ctx)
			return nil
		})
	}
	_ = running.Wait() // each has its own result
	trial := &reportv1.Trial{Obstacles: lists.Filter(found, func(o *watershedv1.Obstacle) bool { return o != nil })}
	for _, c := range checks {
		if c.Report != nil {
			c.Report(trial)
		}
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if !began.Before(t.began) {
		t.last = trial
		t.began = began
		t.export(trial)
	}
	return trial
}

func (t *Trials) export(trial *reportv1.Trial) {
	for _, kind := range []Kind{Sink, Function, Source, Mirror, Offsets, Checkpoints} {
		n := lists.Count(trial.GetObstacles(), func(o *watershedv1.Obstacle) bool { return o.GetCheck() == string(kind) && hinders(o) })
		t.obstacles.WithLabelValues(string(kind)).Set(float64(n))
	}
}

// run returns nil if the check passes.
func (c Check) run(ctx context.Context) *watershedv1.Obstacle {
	trying, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()
	err := c.Try(trying)
	if err == nil {
		return nil
	}
	o := &watershedv1.Obstacle{Check: string(c.Kind), Job: c.Job, Subject: c.Subject}
	switch absent, isAbsent := errors.AsType[Absent](err); {
	case isAbsent:
		o.Level = "note"
		o.Text = string(absent)
	case ctx.Err() != nil:
		o.Level = "unknown"
		o.Text = "has had no time to try whether it can " + c.Action
	default:
		if trying.Err() != nil {
			err = fmt.Errorf("the readiness check got no response within %v; the check is repeated automatically", checkWithin)
		}
		o.Level = "warning"
		o.Text = summary.Clip(fmt.Sprintf("can't %s: %s", c.Action, strings.ReplaceAll(err.Error(), "\n", "; ")))
		o.BlocksFlip = c.OfOwner
	}
	return o
}
