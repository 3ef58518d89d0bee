package plan

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/pattern"
)

// Pattern makes an Over give a row for each match among the records of a key, as SQL's MATCH_RECOGNIZE does. The Over's Frames are the
// Values of its Rules, and what is kept of a record is that of the match's last one.
type Pattern struct {
	pattern.Rules                 // without their functions
	Define        []*expr.Program // the test of each of their Conditions, or nil
	// Lookback is how far before its slice a window reads, in ms, unless it ReachesBreaks. It is 0 if the stage has no slices.
	Lookback int64
}

// Wait returns how long after its time a row may come to exist, in ms. That is so for a match which a later record or its Span makes
// certain. o may be nil.
func (o *Over) Wait() int64 {
	if o == nil || o.Pattern == nil || o.Pattern.HasFixedLength() {
		return 0
	}
	return o.Pattern.Span()
}

// ReachesBreaks reports whether the stage has a pattern in slices whose matches depend on earlier ones. A window then reads a key back to
// its last break, also beyond the Lookback, so a record may change all later windows.
func (s *Stage) ReachesBreaks() bool {
	return s.hasPattern() && s.Window.Kind != keyspace.Global && !s.Over().Pattern.Independent()
}

// hasPattern reports whether the stage finds matches.
func (s *Stage) hasPattern() bool { return s.Over() != nil && s.Over().Pattern != nil }

// projects reports whether the stage is a select or a union.
func (s *Stage) projects() bool { return s.Selection() != nil && s.Join() == nil }

// unitesMatches reports whether the stage is a union of which some rows are made of matches.
func (s *Stage) unitesMatches() bool {
	return s.projects() && len(s.Edges) > 1 && slices.ContainsFunc(s.Upstream(), (*Stage).hasPattern)
}

// datesWindows works out Properties.DatesWindows, given the stages after this one. Only selects are sure to keep each row's Due.
func (s *Stage) datesWindows(later []*Stage) bool {
	mayLoseDues := func(next *Stage) bool { return !next.projects() && slices.Contains(next.Upstream(), s) }
	return s.unitesMatches() && !slices.ContainsFunc(later, mayLoseDues) && !slices.ContainsFunc(s.Inputs, func(in Input) bool { return in.ByStart })
}

// DatesRowsOf reports whether the stage gives the rows of one that it reads the ends of their windows as their Dues.
func (s *Stage) DatesRowsOf(from *Stage) bool {
	return s.DatesWindows && from.endsWindows(from.Properties)
}

// endsWindows reports whether the stage's rows, which have some Properties, are final when their own windows end.
func (s *Stage) endsWindows(p Properties) bool {
	return p.WaitsForWindow && s.Window.Kind != keyspace.Global
}

func (p *Pattern) describe(d *description, frames []Frame) {
	d.meaning("over.pattern", "%s %t", p.Pattern, p.Shortest)
	d.meaning("over.within", "%d", p.Within)
	d.meaning("over.skip", "%d %d", p.Skip.To, p.Skip.Variable)
	d.meaning("over.lookback", "%d", p.Lookback)
	for i, test := range p.Define {
		d.meaning("over.define."+p.Variables[i], "%s", canon(test))
	}
	for i, v := range p.Values {
		d.meaning(fmt.Sprintf("over.values.%s.variable", frames[i].Name), "%d %d %d", v.Variable, v.Offset, v.Back)
	}
}
