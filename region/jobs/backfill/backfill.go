// Package backfill decides how each input of a changed job gets its state: as a copy, by a replay, by continuing, or not at all. It is pure:
// region/api/service asks the regions, and enters the decision. processor/inherit/DESIGN.md has the reasons.
package backfill

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Way is how an input gets its state. The texts are those of the API.
type Way string

// The ways, in the order in which they are tried.
const (
	Copy     Way = "copy"
	Replay   Way = "replay"
	Continue Way = "continue"
	Reject   Way = "reject"
)

// Inherits reports whether an input takes the state of the generation before it.
func (w Way) Inherits() bool { return w == Copy || w == Continue }

// Change is all that decides the ways of a job's inputs.
type Change struct {
	State   *shard.State // of shard 0
	Serving *shard.Generation
	Job     *plan.Plan
	Start   int64 // of a generation that reads its events again

	KeepState bool
	Reread    bool   // the user wants the topics read again
	NoCopy    string // why no state can be taken, or ""
	OldRules  bool   // the serving generation has cells that an earlier release's rules have made
	// AcceptsMissingHistory lets a table that the job gains start from a topic that has lost records.
	AcceptsMissingHistory bool

	Starts  []LogStart
	Silent  []crdt.RegionID // regions whose Starts are not known
	Without []crdt.RegionID // those that the switch leaves out
	Dropped []crdt.RegionID // those whose history the switch may give up
	// Mirrored reports whether the new generation can read all of an origin's records from a mirror's copies.
	Mirrored func(crdt.RegionID) bool
	// CaughtUp fails while this region may lack records of the serving generation, before some offsets, that another one has.
	CaughtUp func(before catalog.Offsets) error
	// NeededRows counts the rows of one of the serving generation's tables that need a record before some offsets. It may be nil.
	NeededRows func(input int, before catalog.Offsets) (uint64, error)
	// Suffices says what it means for the switch if the new generation lacks events before a time.
	Suffices func(wholeFrom int64) Sufficiency
}

// Sufficiency says whether a replay has what a switch needs.
type Sufficiency uint8

// The sufficiencies, from the best.
const (
	Enough     Sufficiency = iota
	Acceptable             // the switch takes fewer windows than it could, or it is not known what some region retains
	TooLittle
)

// Input is the decision on one of the new plan's Sources.
type Input struct {
	*inherit.Match
	Source *plan.Input
	Way    Way
	loss   loss
}

// Choose decides the way of each input.
func (c Change) Choose() ([]Input, error) {
	inputs, err := c.choose()
	lacksRegion := func(in Input) bool { return !in.Way.Inherits() && in.loss.unreadable }
	if err != nil || !slices.ContainsFunc(inputs, lacksRegion) || c.NoCopy != "" {
		return inputs, err
	}
	// A region's partitions come either all from a copy of the state, or all from a mirror.
	c.NoCopy = "the records of an absent region are read from their mirror"
	replayed, err := c.choose()
	if slices.ContainsFunc(replayed, func(in Input) bool { return in.Way == Reject || lacksRegion(in) }) {
		return inputs, err
	}
	return replayed, err
}

func (c Change) choose() (inputs []Input, err error) {
	for i, m := range c.matches() {
		in := Input{Match: m, Source: &c.Job.Sources()[i]}
		if m.Fit > inherit.Exact || m.Caveat != "" || c.Reread || m.SharesCells(m) {
			in.loss, err = c.lossOf(in)
			if err != nil {
				return nil, err
			}
		}
		inputs = append(inputs, in)
	}
	for i, in := range inputs {
		fit, caveat, replay := in.Fit, in.Caveat, in.loss.sufficiency
		for _, other := range inputs {
			if in.SharesCells(other.Match) {
				fit, caveat, replay = max(fit, other.Fit), cmp.Or(caveat, other.Caveat), max(replay, other.loss.sufficiency)
			}
		}
		inputs[i].Way = c.way(in, fit, caveat != "" || c.Reread, replay)
		if in.From == plan.NoInput && !c.KeepState && !c.AcceptsMissingHistory {
			c.rejectTrimmedTable(&inputs[i])
		}
	}
	return inputs, nil
}

// way takes the first way that applies. A copy that is in doubt comes after a replay that has all it needs.
func (c Change) way(in Input, fit inherit.Fit, inDoubt bool, replay Sufficiency) Way {
	switch {
	case fit <= inherit.Exact && (!inDoubt || replay != Enough):
		return Copy
	case replay == Enough:
		return Replay
	case fit == inherit.Partial && c.KeepState:
		return Continue
	case replay == Acceptable, in.From == plan.NoInput && c.KeepState:
		return Replay
	}
	return Reject
}

// matches compares the two plans, and adds what the serving generation's progress says about its state.
func (c Change) matches() []*inherit.Match {
	if c.NoCopy != "" {
		return lists.Map(c.Job.Sources(), func(in plan.Input) *inherit.Match {
			from := slices.IndexFunc(c.Serving.Plan.Sources(), func(old plan.Input) bool { return old.Topic == in.Topic })
			return &inherit.Match{From: from, Fit: inherit.None, Why: c.NoCopy}
		})
	}
	reg := c.State.Catalog()
	start := reg.Generation(c.Serving.ID).Start
	all := inherit.Matches(c.Serving.Plan.From(start), c.Job.From(start))
	for i, m := range all {
		in := &c.Job.Sources()[i]
		m.AfterAdditions(addedSince(reg.Inheritance(c.Serving.ID), m.From))
		stopped := slices.ContainsFunc(reg.Stopped(c.Serving.ID), func(s catalog.Stopped) bool {
			return int(s.Source.Input) == m.From && reg.Seal(catalog.LogOf(s.Source)) == nil
		})
		switch {
		case m.Fit == inherit.None:
		case c.Reread && !in.Table:
			m.Fit, m.Why = inherit.None, "a replay of the topic was requested"
		case in.Process != nil && reg.HasCases(c.Serving.ID):
			m.Fit, m.Why = inherit.None, "the job has skipped records that crash its UDF"
		case stopped:
			m.Caveat = "a partition of the topic is stopped, and stays so"
		default:
			c.addCaveats(m)
		}
	}
	return all
}

// addCaveats notes what the serving generation's state lacks of the records that it has read.
func (c Change) addCaveats(m *inherit.Match) {
	var invalid uint64
	for source, p := range c.Serving.Points() {
		if int(source.Input) == m.From {
			invalid += p.Counts[crdt.Invalid]
		}
	}
	stage, _ := c.Serving.Plan.ReaderOf(m.From)
	dropped := stage.Window.Kind != keyspace.Global && c.Serving.Horizon != crdt.MinTime && !c.Serving.Plan.Expires()
	switch {
	case dropped && isGlobal(c.Job) && !isGlobal(c.Serving.Plan) && !c.Serving.Plan.Sources()[m.From].Table:
		m.Fit, m.Why = inherit.None, "the job has dropped windows that the new query needs"
	case dropped && reachesFurther(c.Job, c.Serving.Plan):
		m.Caveat = "windows that need state from before the job's retention have no rows"
	case invalid > 0 && m.Fit != inherit.Identical:
		m.Caveat = fmt.Sprintf("records that were invalid (%d so far) stay left out, even if the new query could read them", invalid)
	case c.OldRules:
		m.Caveat = "the stored records were evaluated by an earlier release's rules"
	}
}

func isGlobal(p *plan.Plan) bool { return p.Last().Window.Kind == keyspace.Global }

// reachesFurther reports whether a plan may need older windows of its first stages than another keeps.
func reachesFurther(p, than *plan.Plan) bool {
	return p.Retention > than.Retention || slices.ContainsFunc(p.Stages, func(s *plan.Stage) bool {
		return !slices.ContainsFunc(than.Stages, func(old *plan.Stage) bool { return plan.SameWindow(old.Window, s.Window) })
	})
}
