package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// Untrue returns why the job can show rows that were never true unless it is Consistent, as the end of a sentence. It returns "" if each row
// is the result over some prefixes of the logs anyway.
func (p *Plan) Untrue() string {
	switch {
	case p.onlyFiltersByClock():
		return ""
	case p.Last().Updating:
		gathers := func(s *Stage) bool { return s.addsRowsUp() && p.gathersMoments(s) }
		return whyUntrue(p.Stages, slices.ContainsFunc(p.Edges(), p.mixesMoments) || slices.ContainsFunc(p.Stages, gathers))
	}
	for _, s := range lists.Filter(p.Stages, (*Stage).combinesInWindows) {
		if why := whyUntrue(s.Upstream(), p.gathersMoments(s)); why != "" {
			return why
		}
	}
	return ""
}

// whyUntrue is Untrue for the rows that some stages make together. piecemeal says that an edge among them mixes moments.
func whyUntrue(stages []*Stage, piecemeal bool) string {
	topics, databaseTables := map[string]bool{}, 0
	for _, s := range stages {
		for i := range s.Inputs {
			in := &s.Inputs[i]
			if in.Staged || in.Clock || s.LooksUp(i) { // a version that is looked up holds by its time, whenever it arrives
				continue
			}
			if topics[in.Topic] {
				return "a record of " + in.Topic + " reaches its rows on several ways, and not at the same moment"
			}
			topics[in.Topic] = true
			if in.Table && in.Envelope == Debezium {
				databaseTables++
			}
		}
	}
	switch {
	case databaseTables > 1:
		return "the changes of one transaction arrive in several topics, and not at the same moment"
	case len(topics) > 1 && slices.ContainsFunc(stages, (*Stage).showsMissingPartners):
		return "a row may be shown without its partner, although that came first"
	case piecemeal:
		return "a stage gets the changes of the one before it piece by piece"
	}
	return ""
}

// combinesInWindows reports whether the stage makes rows of several others, and these change while a window is open or after a late record.
func (s *Stage) combinesInWindows() bool {
	upstream := s.Upstream()
	rowByRow := s.projects() || (s.Join() != nil && s.Join().Kind == Lookup)
	return !rowByRow && slices.ContainsFunc(upstream, (*Stage).changesInWindows)
}

// addsRowsUp reports whether the stage's aggregates do more than keep one row of each key.
func (s *Stage) addsRowsUp() bool {
	return slices.ContainsFunc(s.Aggregation().Aggregates, func(a Aggregate) bool { return a.Op != crdt.OpFirst && a.Op != crdt.OpLast })
}

// changesInWindows reports whether the stage has rows that wait for a window, and that a further record can change or remove.
func (s *Stage) changesInWindows() bool {
	return s.WaitsForWindow && !lists.All(s.Upstream(), (*Stage).onlyAddsRows)
}

// onlyAddsRows reports whether a further row of an input changes none of the stage's rows.
func (s *Stage) onlyAddsRows() bool {
	if body, ok := s.Body.(*Windows); ok {
		return body.onlyKeys() && s.Window.Kind != keyspace.Session
	}
	j := s.Join()
	return j == nil || ((j.Type == Inner || j.Type == Semi) && j.Kind != Lookup && j.Over == nil && !j.Range.IsNearest())
}

// gathersMoments is mixesMoments for all edges that lead to a stage which combines rows. Each shard passes its rows on at its own pace,
// so that stage may have a record without an earlier one. Only a count of events has had each such value anyway.
func (p *Plan) gathersMoments(s *Stage) bool {
	upstream, aggregates := s.Upstream(), s.Aggregation().Aggregates
	counts := len(aggregates) == 1 && (aggregates[0].Op == crdt.OpRecords || aggregates[0].Op == crdt.OpCount)
	if counts && s.Window.Kind != keyspace.Session && !slices.ContainsFunc(upstream[1:], (*Stage).changesInWindows) {
		return false
	}
	read := map[int]bool{}
	for _, to := range upstream {
		for _, e := range to.Edges {
			if read[e.From] || !p.Stays(e) {
				return true
			}
			read[e.From] = true
		}
	}
	return false
}

// onlyFiltersByClock reports whether each of the job's rows is made of one record and the current time.
func (p *Plan) onlyFiltersByClock() bool {
	ofClock := make([]bool, len(p.Stages))
	for i, s := range p.Stages {
		clocks := lists.Count(s.Inputs, func(in Input) bool { return in.Clock }) + lists.Count(s.Edges, func(e Edge) bool { return ofClock[e.From] })
		ofClock[i] = clocks == len(s.Inputs)
		if !ofClock[i] && (len(s.Inputs)-clocks > 1 || s.Selection() == nil || s.Over() != nil) {
			return false
		}
	}
	return p.ReadsClock()
}

// LooksUp reports whether one of the stage's inputs is the table of a temporal join.
func (s *Stage) LooksUp(input int) bool {
	j := s.Join()
	return j != nil && j.Kind == Lookup && j.Table == input
}

func (s *Stage) showsMissingPartners() bool {
	j := s.Join()
	return j != nil && j.Over == nil && j.Kind != Lookup && j.Type != Inner && j.Type != Semi
}

// mixesMoments reports whether the stage after an edge can have a part of what one record or the end of one window has changed, or the
// changes of later records without those of earlier ones. Rows that keep their key, or never change, are each true by themselves.
func (p *Plan) mixesMoments(e Edge) bool {
	from, to := p.StageAt(e.From), p.StageAt(e.To)
	if !from.Updating && !from.WaitsForWindow && !from.CopiesWindows {
		return false
	}
	if slices.ContainsFunc(p.Edges(), func(other Edge) bool { return other.From == e.From && other.Number != e.Number }) {
		return true
	}
	staysWithDriver := to.Virtual != nil && p.Last().Virtual != nil // the row is computed where it lies, with the one partner of its key
	return !p.Stays(e) && !to.GroupsRows() && !staysWithDriver
}
