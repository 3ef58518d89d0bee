package plan

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/sinks"
)

// Overlap is a target that two jobs write to.
type Overlap struct {
	Text string // what becomes of their rows, and what to do
	// Replaces says that rows would be overwritten or doubled. In a table, the jobs then have the same windows and key, and read the same topic.
	Replaces bool
}

const sameRows = "they compute the same rows, so it would get each one twice"

// Overlaps lists the targets that a job shares with another one. place tells where a sink's database, folder or bucket is, since it may
// have several names, or returns "".
func (p *Plan) Overlaps(other *Plan, place func(sinks.Sink) string) (list []Overlap) {
	apart := !p.Scope.meets(other.Scope) // the jobs then read different records, and write to different Kafka clusters
	for i, mine := range p.Emit.Sinks {
		for _, theirs := range other.Emit.Sinks {
			o := sinks.OverlapOf(mine, theirs, place)
			replaces := o.Replaces && p.sharesRows(other)
			if o.Union != "" && !apart && p.Meaning() == other.Meaning() {
				o.Text, replaces = fmt.Sprintf("%s: %s; give it a target of its own", o.Union, sameRows), true
			}
			if o.Text == "" || (apart && sinks.TraitsOf(mine).Topic != "") {
				continue
			}
			if harm := p.harmInTopic(mine, other, theirs); o.Topic != "" && harm != "" {
				o.Text, replaces = fmt.Sprintf("topic %s: %s; give it a topic of its own", o.Topic, harm), true
			}
			list = append(list, Overlap{Text: fmt.Sprintf("%s and job %s both write to %s", p.SourceMap().Sink(i), other.Name, o.Text), Replaces: replaces})
		}
	}
	return list
}

// harmInTopic says what is wrong with a topic that two jobs write, or returns "". What they append is a union of their rows.
func (p *Plan) harmInTopic(mine sinks.Sink, other *Plan, theirs sinks.Sink) string {
	hasUpserts := func(s sinks.Sink) bool { return sinks.TraitsOf(s).Flat != nil && !sinks.Appends(s) }
	switch {
	case p.Meaning() == other.Meaning():
		return sameRows
	case hasUpserts(mine), hasUpserts(theirs):
		return "an upsert or a delete of one replaces the other's row of that key"
	case p.sendsVersions(mine) && other.sendsVersions(theirs) && p.hasKeyOf(other):
		return "a version of one replaces the other's row of that window and key"
	}
	return ""
}

// sendsVersions reports whether the consumers of a topic keep only the highest version of each window and key.
func (p *Plan) sendsVersions(s sinks.Sink) bool {
	return sinks.TraitsOf(s).Flat == nil && p.Needs().Queries
}

// hasKeyOf reports whether the keys of two jobs have the same names.
func (p *Plan) hasKeyOf(other *Plan) bool {
	return slices.Equal(slices.Sorted(slices.Values(p.Last().Key)), slices.Sorted(slices.Values(other.Last().Key)))
}

// sharesRows reports whether two jobs make rows of the same windows and keys from one topic.
func (p *Plan) sharesRows(other *Plan) bool {
	a, b := p.Last(), other.Last()
	return a.Window.Kind == b.Window.Kind && a.Window.Size == b.Window.Size && a.Window.Months == b.Window.Months && p.hasKeyOf(other) &&
		slices.ContainsFunc(p.UserSources(), func(in Input) bool {
			return slices.ContainsFunc(other.Sources(), func(theirs Input) bool { return theirs.Topic == in.Topic })
		})
}
