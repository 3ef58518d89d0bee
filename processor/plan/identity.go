package plan

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/processor/pattern"
)

// anyDrift is longer than any two event times are apart.
const anyDrift = 1 << 55

// IdentityMember is the member of a file that gives an Identity.
const IdentityMember = "identity"

// Identity says which of the last stage's rows are versions of one row, although their times differ. That happens after a deduplication,
// when a record arrives after its duplicate and takes its place, and after a pattern, when a late record changes a match.
// A sink that appends each row once gets only the first version.
//
// The names of such rows begin with the same trace (see package record), and still differ. With one name, the withdrawal of the old
// version could remove the new one.
type Identity struct {
	// Keys has the deduplicating stages by their numbers, each with the milliseconds after which it forgets a key, or 0 for never.
	Keys map[int]int64

	// New sets the rest.
	patterns []int // the stages whose matches give their names to the job's rows
	// Drift is how much earlier or later than a match another version of it may be due, in ms.
	Drift int64
	// Disjoint says that matches which overlap in more than one time are versions of one, also before the former version is gone.
	Disjoint bool
}

// planIdentity adds the patterns to the last stage's Identity. That does not depend on the sinks, so adding one changes no name.
func (p *Plan) planIdentity() {
	last, id := p.Last(), Identity{Disjoint: true}
	if last.Identity != nil {
		id.Keys = last.Identity.Keys
	}
	names := map[int]bool{last.Number: !last.ReadsTopics()}
	for _, s := range slices.Backward(p.Stages) {
		if !names[s.Number] {
			continue
		}
		for _, e := range s.Edges {
			names[e.From] = names[e.From] || s.namesBy(e.Input)
		}
		if !s.hasPattern() {
			continue
		}
		rules := s.Over().Pattern
		id.patterns = append(id.patterns, s.Number)
		id.Drift = min(id.Drift+cmp.Or(2*rules.Span(), anyDrift), anyDrift)
		id.Disjoint = id.Disjoint && (rules.Independent() || rules.Skip.To == pattern.PastLastRow)
	}
	if id.Keys != nil || id.patterns != nil {
		last.Identity = &id
	}
}

// TracesMatches reports whether the stage is one of the patterns of the job's Identity.
func (s *Stage) TracesMatches() bool {
	id := s.Plan.Last().Identity
	return id != nil && slices.Contains(id.patterns, s.Original().Number)
}

// Within returns the least time after which a deduplication forgets a key, or 0 if none does.
func (id *Identity) Within() (least int64) {
	for _, within := range id.Keys {
		if within > 0 && (least == 0 || within < least) {
			least = within
		}
	}
	return least
}

// Spans reports whether rows with the same hash in their traces, and with two times there, are versions of one row.
func (id *Identity) Spans(a, b int64) bool { return max(a, b)-min(a, b) <= id.Within() }

// Identifies reports whether the stage's key is one of the job's Identity, and returns for how long.
func (s *Stage) Identifies() (within int64, ok bool) {
	if id := s.Plan.Last().Identity; id != nil {
		within, ok = id.Keys[s.Original().Number]
	}
	return within, ok
}

func (p *Plan) describeIdentity(d *description) {
	if id := p.Last().Identity; id != nil && id.Keys != nil {
		d.meaning(IdentityMember, "%v", id.Keys)
	}
}
