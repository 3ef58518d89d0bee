// Package inherit carries a job's state over a change of its query. It compares the inputs of two plans by what they compute, and
// converts the stored cells of one into those of the other. It is pure. DESIGN.md has the reasons.
package inherit

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// Fit says how well the state of an old input serves a new one. A lower Fit is better.
type Fit uint8

// The fits.
const (
	Identical Fit = iota // both give every record the same outcome, and keep the same values of it
	Exact                // the new state follows from the old
	Partial              // the old state can carry on, and the Additions apply only to later records
	None
)

// Addition is something that a new input computes, and that does not follow from the old one's state.
type Addition struct {
	What string // for messages, such as "field region"
	Item int    // which of the input's aggregates or stored values it is, or NoItem
}

// NoItem is the Item of a filter or an option.
const NoItem = -1

// Match is an input of a new plan, with the old input whose state it can take.
type Match struct {
	From      int // in the old plan's Sources, or plan.NoInput
	Fit       Fit
	Why       string // the Fit is None
	Additions []Addition
	Dropped   []string // the old aggregates that nothing carries on
	// Caveat is empty, or says how the old input may have read some records otherwise than the new one would.
	Caveat string
	Widens bool // the new filter may pass records that the old one rejects

	old, new side
	differs  bool     // the two are not Identical
	filter   *recipe  // nil if all stored records pass
	values   []recipe // of an input that stores records
	columns  []column // of one that stores accumulators
	patching *patching
	patcher  rows.Patcher // of the old input
}

// side is one input of a plan.
type side struct {
	*plan.Input
	stage *plan.Stage
	index int // in the stage
}

func sideOf(p *plan.Plan, source int) side {
	stage, index := p.ReaderOf(source)
	return side{&stage.Inputs[index], stage, index}
}

func (s side) aggregates() []plan.Aggregate {
	return lists.Filter(s.stage.Aggregation().Aggregates, func(a plan.Aggregate) bool { return a.Input == s.index })
}

func (s side) storesRecords() bool { return s.stage.Keys().Named }

// sharesCells reports whether other inputs add to the same accumulators.
func (s side) sharesCells() bool { return !s.storesRecords() && len(s.stage.Inputs) > 1 }

// Matches returns the best Match for each of the Sources of a changed plan. Neither plan may be a fold or a pipe.
func Matches(old, changed *plan.Plan) []*Match {
	var all []*Match
	for to, in := range changed.Sources() {
		best := &Match{From: plan.NoInput, Fit: None, Why: "the topic is new to the job", new: sideOf(changed, to)}
		for from, was := range old.Sources() {
			if was.Topic != in.Topic {
				continue
			}
			if m := match(old, changed, from, to); best.From == plan.NoInput || m.better(best, all) {
				best = m
			}
		}
		all = append(all, best)
	}
	for _, m := range lists.Filter(all, func(m *Match) bool { return m.Fit != None && !m.takesWholeCells(all) }) {
		m.Fit, m.Why = None, "its aggregates are stored together with those of a source that was removed or changed"
	}
	return all
}

// better reports whether m loses less than another. Among equals it prefers an old input that no earlier Match has taken.
func (m *Match) better(other *Match, earlier []*Match) bool {
	taken := func(m *Match) int { return lists.Count(earlier, func(e *Match) bool { return e.From == m.From }) }
	return cmp.Or(cmp.Compare(m.Fit, other.Fit), len(m.Additions)-len(other.Additions), taken(m)-taken(other)) < 0
}

// SharesCells reports whether two matches take their state from the same accumulators, so that both must take it, or neither.
func (m *Match) SharesCells(other *Match) bool {
	return m.Fit != None && other.Fit != None && m.old.sharesCells() && m.old.stage == other.old.stage && m.new.stage == other.new.stage
}

// takesWholeCells reports whether each input of shared cells has exactly one successor. A cell does not tell their records apart.
func (m *Match) takesWholeCells(all []*Match) bool {
	if !m.old.sharesCells() {
		return true
	}
	from := lists.Map(lists.Filter(all, m.SharesCells), func(o *Match) int { return o.From })
	slices.Sort(from)
	return len(from) == len(m.old.stage.Inputs) && len(slices.Compact(from)) == len(m.old.stage.Inputs)
}

func match(old, changed *plan.Plan, from, to int) *Match {
	m := &Match{From: from, Fit: None, old: sideOf(old, from), new: sideOf(changed, to)}
	m.Why = cmp.Or(m.compareSlots(), m.compareReading(), m.comparePeakFilters())
	if m.Why != "" {
		return m
	}
	m.compareFields()
	m.compareLateness()
	m.compareExpiries()
	stored := m.storedFacts()
	m.compareFilters(stored)
	if m.old.storesRecords() {
		m.planValues(stored)
	} else {
		m.planColumns()
	}
	m.differs = m.differs || m.old.ByCommit != m.new.ByCommit || m.old.FiltersRepeats != m.new.FiltersRepeats // the points differ
	m.differs = m.differs || m.old.stage.Bundles(m.old.index) != m.new.stage.Bundles(m.new.index)
	m.differs = m.differs || m.Caveat != "" || m.old.index != m.new.index || m.differsInItems()
	switch {
	case m.Why != "":
	case !m.differs:
		m.Fit = Identical
	case m.old.Process != nil: // records before a cutover would need the old function
		m.Why = "what the job keeps of its UDF's results has changed"
	case len(m.Additions) > 0:
		m.Fit = Partial
	default:
		m.Fit = Exact
	}
	return m
}

// AfterAdditions lowers the Fit if the new input needs more of an earlier change's additions than the old one has. since has the time of
// the cutover for each such item. The conversion stays the same.
func (m *Match) AfterAdditions(since map[int]int64) {
	if m.Fit == None {
		return
	}
	if m.filter != nil && slices.ContainsFunc(m.filter.reads, func(item int) bool { return since[item] != 0 }) {
		m.Fit = Partial
		m.add(NoItem, "the filter on a value that an earlier change added")
		m.Dropped = append(m.Dropped, "the records that fail the filter for lack of that value")
	}
	if m.old.storesRecords() {
		return
	}
	m.Why = m.mixedAverage(since)
	if m.Why != "" {
		m.Fit = None
	}
}

func (m *Match) add(item int, what string) {
	m.differs = true
	if a := (Addition{what, item}); !slices.Contains(m.Additions, a) {
		m.Additions = append(m.Additions, a)
	}
}

// Successors returns the items of the new input that are made of an item of the old one.
func (m *Match) Successors(item int) (items []int) {
	if item == NoItem || (m.filter != nil && slices.Contains(m.filter.reads, item)) {
		items = append(items, NoItem)
	}
	for i, v := range m.values {
		if slices.Contains(v.reads, item) {
			items = append(items, i)
		}
	}
	for i, c := range m.columns {
		if slices.Contains(c.from, item) {
			items = append(items, i)
		}
	}
	return items
}
