package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/expr"
)

// Overlap is a target that two jobs write to.
type Overlap struct {
	Text string // what becomes of their rows, and what to do
	// Replaces says that rows would be overwritten or doubled.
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
			if o.Replaces && p.Meaning() != other.Meaning() && (o.Shared || p.keysDiffer(other)) {
				continue
			}
			replaces := o.Replaces && (!apart || p.sharesRows(other)) // one name may stand for a database in each region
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

// keysDiffer reports whether no row of a job can have the key of another job's: a member is a constant in both, with different values.
func (p *Plan) keysDiffer(other *Plan) bool {
	a, b := p.Last(), other.Last()
	if !slices.Equal(a.Key, b.Key) {
		return false
	}
	for member := range a.Key {
		mine, theirs := a.constantsOfKey(member), b.constantsOfKey(member)
		if mine != nil && theirs != nil && !slices.ContainsFunc(mine, func(text string) bool { return slices.Contains(theirs, text) }) {
			return true
		}
	}
	return false
}

// constantsOfKey returns the texts that a member of the stage's key can be, or nil if it is not a constant text in every input.
func (s *Stage) constantsOfKey(member int) (texts []string) {
	for _, in := range s.Inputs {
		if member >= len(in.Key) || in.Key[member] == nil || expr.Slots(in.Key[member]) != nil {
			return nil
		}
		v, err := in.Key[member].Eval(nil)
		if err != nil || v.Kind() != crdt.KindText {
			return nil
		}
		texts = append(texts, strings.ToLower(strings.TrimSpace(v.Text()))) // a database's collation may ignore case and padding
	}
	return texts
}

// sharesRows reports whether two jobs make rows of the same windows and keys from one topic.
func (p *Plan) sharesRows(other *Plan) bool {
	a, b := p.Last(), other.Last()
	return a.Window.Kind == b.Window.Kind && a.Window.Size == b.Window.Size && a.Window.Months == b.Window.Months && p.hasKeyOf(other) &&
		slices.ContainsFunc(p.UserSources(), func(in Input) bool {
			return slices.ContainsFunc(other.Sources(), func(theirs Input) bool { return theirs.Topic == in.Topic })
		})
}
