// Package groups translates the committed offsets of Kafka consumer groups from one region's sink topics to another's, so that a
// group can move by changing only its brokers. Where it is uncertain, the group repeats rows and never skips one. See DESIGN.md.
package groups

import (
	"cmp"
	"context"
	"crypto/rand"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
)

// These count intervals.
const (
	takeoverRounds = 4  // without a report, until a standby takes over
	storeRounds    = 15 // between two writes of the checkpoints
	rescanRounds   = 10 // between two looks at the groups that read no sink
)

// announceEvery is how often the nodes hear of a Translator.
const announceEvery = 5 * time.Second

// Sink is a flat topic that every region writes.
type Sink struct {
	Topic  string `json:"topic"`
	Upsert bool   `json:"upsert,omitempty"`
}

// Outputs are the topics of the jobs that run in all regions.
type Outputs struct {
	Sinks  []Sink
	Others []string // those that are not flat, or that only one region writes
}

// Nodes are those of the mirror's region.
type Nodes interface {
	Outputs(ctx context.Context) (Outputs, error)
	// Announce says that a mirror is meant to translate the origin's offsets, and why it can't store its report, if it can't.
	Announce(ctx context.Context, problem string) error
	// Barrier returns a new barrier for a topic. With verify, the origin's nodes first check that their topic has lost no records.
	Barrier(topic string, verify bool) Barrier
	// Restate reports a group that has left the origin's upsert topic at some offsets, and continued here at others.
	Restate(ctx context.Context, topic, group string, origin, local []int64) error
}

// Barrier waits a moment for the origin to write all that this region had written before the first call.
type Barrier func(context.Context) (Passage, error)

// Passage is how far the origin is with a Barrier.
type Passage struct {
	WaitsFor string // "" once it has passed
	Resident bool   // its topic's records must stay there
}

// Config describes a Translator.
type Config struct {
	Deployment     string
	Region, Origin crdt.RegionID
	Local, Remote  Connection
	Nodes          Nodes
	// These have names of groups, or prefixes followed by *. Only those in Groups and Overwrite are translated. Each in Overwrite is known to be one application.
	Groups, Except, Overwrite []string
	Interval                  time.Duration
	Replicas                  int16 // of the StateTopic; 0 is the cluster's default
	Logger                    hclog.Logger
}

// Translator translates the offsets of one origin's groups.
type Translator struct {
	c          Config
	id         string
	warned     clock.LogLimiter
	maxMatched int                    // the constant, but in tests
	held       atomic.Int64           // records in all matchers
	latest     atomic.Pointer[report] // nil while it stands by
	failing    atomic.Bool            // it can't store its state, or find all groups
	problem    atomic.Pointer[string] // why it can't store its state; nil if it can
}

// New returns a Translator.
func New(c Config) *Translator {
	c.Logger = cmp.Or(c.Logger, hclog.NewNullLogger()).Named("offsets").With("origin", c.Origin)
	return &Translator{c: c, id: rand.Text(), maxMatched: maxMatched}
}

// Run translates until ctx ends, and stands by while another mirror does. Two that overlap only waste work.
func (t *Translator) Run(ctx context.Context) {
	defer clock.Beside(ctx, t.announce)()
	for {
		last, pairings, ok := t.standBy(ctx)
		if !ok {
			return
		}
		t.c.Logger.Info("translating the offsets of consumer groups")
		t.lead(ctx, last, pairings)
	}
}

// announce tells the nodes of this Translator. Without a report, they could not tell one that fails from none at all.
func (t *Translator) announce(ctx context.Context) {
	for range clock.Ticks(ctx, announceEvery) {
		asking, cancel := context.WithTimeout(ctx, callTimeout)
		_ = t.c.Nodes.Announce(asking, *cmp.Or(t.problem.Load(), new(""))) // a term reports nodes that don't respond
		cancel()
	}
}

// noteStore records whether the state's topic could be used.
func (t *Translator) noteStore(ctx context.Context, what string, err error) {
	if err == nil {
		t.problem.Store(nil)
	} else if ctx.Err() == nil {
		t.problem.Store(new(err.Error()))
		t.warn(what, err)
	}
}

// standBy returns the stored state once no other mirror writes it.
func (t *Translator) standBy(ctx context.Context) (last report, pairings []pairing, ok bool) {
	seen, quiet := int64(0), 0
	for range clock.Rounds(ctx, t.c.Interval) {
		last, pairings = report{}, nil
		end, err := t.load(ctx, reportPartition, &last)
		if quiet++; end != seen {
			seen, quiet = end, 0
		}
		if err == nil && (quiet >= takeoverRounds || time.Since(last.Written) > takeoverRounds*t.c.Interval) {
			if _, err = t.load(ctx, pairingsPartition, &pairings); err == nil {
				return last, pairings, true
			}
		}
		t.failing.Store(err != nil)
		t.noteStore(ctx, "offsets can't be translated", err)
	}
	return last, nil, false
}

// lead translates until another mirror has written a report after last.
func (t *Translator) lead(ctx context.Context, last report, pairings []pairing) {
	defer t.latest.Store(nil)
	term := newTerm(t, last.Groups, pairings)
	defer clock.Beside(ctx, term.run)()
	for round := range clock.Rounds(ctx, t.c.Interval) {
		var stored report
		_, err := t.load(ctx, reportPartition, &stored)
		if stored.Writer != "" && stored.Writer != t.id && !stored.Written.Equal(last.Written) {
			t.c.Logger.Info("another mirror translates the offsets; standing by")
			return
		}
		now, pairings := term.snapshot(time.Now())
		t.latest.Store(now)
		if err == nil {
			value, _ := encode(now) // the broker says if it is too large
			err = t.store(ctx, reportPartition, value)
		}
		if err == nil && round%storeRounds == storeRounds-1 {
			err = t.store(ctx, pairingsPartition, encodePairings(pairings))
		}
		t.failing.Store(err != nil || now.Error != "")
		t.noteStore(ctx, "the state of the translation can't be stored", err)
	}
}

func (t *Translator) warn(what string, err error) {
	if err != nil && t.warned.Due(what) {
		t.c.Logger.Warn(what, "error", err)
	}
}
