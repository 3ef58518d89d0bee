package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file keeps rows in the order of their events where the engine's own order, by millisecond and offset, is not enough.

// refineEventTimes declares as TIMESTAMP(6) each event time without a precision that orders rows or tells them apart. It reports
// whether there was one: the stages must then be planned again. Other jobs don't pay for microseconds.
func refineEventTimes(stages []*stage) (refined bool) {
	seen := map[*column]bool{}
	var refine func(e sql.Expr) bool
	refine = func(e sql.Expr) bool {
		if c := columnOf(e); c != nil && !seen[c] {
			seen[c] = true
			sql.Walk(c.of, refine)
			if c.source != nil && c.source.isEventTime(e) && c.source.refineEventTime() {
				refined = true
			}
		}
		return true
	}
	for _, s := range stages {
		for _, e := range s.groups {
			if wasEventTime(e) {
				refine(e)
			}
		}
		if s.ranking != nil {
			for _, o := range s.ranking.order {
				sql.Walk(o.Expr, refine)
			}
		}
		readsTopic := s.in != nil && s.in.watermarked != ""
		if readsTopic && s.calls("first", "first_value", "last", "last_value") != nil && s.in.refineEventTime() {
			refined = true
		}
		for _, call := range s.calls("max_by", "min_by", "topn", "bottomn") {
			if len(call.Args) > 1 {
				sql.Walk(call.Args[1], refine)
			}
		}
	}
	return refined
}

// refineEventTime gives the declaration of the event time six places, if it has no precision and may need them.
func (s *source) refineEventTime() bool {
	for i := range s.create.Columns {
		def := &s.create.Columns[i]
		if def.Name.Text == s.watermarked && def.As == nil && len(def.Type.Args) == 0 && s.mayHaveMicros(*def) && !s.sharesOffsets() {
			def.Type.Args = append(def.Type.Args, 6)
			return true
		}
	}
	return false
}

// sharesOffsets reports whether a record can give several rows. Only the engine's first and last know their order.
func (s *source) sharesOffsets() bool {
	return s.node.part("explode") != nil || s.node.part("process") != nil
}

// byMicros returns a call of first or last as one that goes by the microseconds of the event time, if that has them. Other calls stay.
func (s *source) byMicros(call sql.Call) sql.Call {
	name := map[string]string{"first": "min_by", "first_value": "min_by", "last": "max_by", "last_value": "max_by"}[call.Name]
	if name == "" || len(call.Args) != 1 || call.Distinct || s.watermarked == "" || s.sharesOffsets() {
		return call
	}
	at := s.find(sql.Name{Text: s.watermarked, Written: s.time})
	if !at.Type.Micros {
		return call
	}
	x, err := s.version.Translate(call.Args[0], scalar.Type{}, s.scope)
	if err != nil { // the call's own translation reports it
		return call
	}
	by := &column{Expr: scalar.Row(scalar.Pack(at.Expr), s.find(sql.Name{Written: "$offset"}).Expr)}
	present := &column{Expr: scalar.Not(scalar.IsNull(x))}
	call.Name = name
	call.Args = []sql.Expr{call.Args[0], by.at(call.Pos)}
	call.Filter = both(call.Filter, present.at(call.Pos)) // first and last skip null
	return call
}

// filler returns the aggregate of a stage that asks for none, as with DISTINCT. If a later stage goes by the order of events, it is
// one that gives each row the place of its first record.
func (s *stage) filler() *sql.Call {
	if s.version >= scalar.Corrected && len(s.groups) > 0 && s.inOrder {
		return &sql.Call{Pos: s.Pos, Name: "first", Args: []sql.Expr{number(s, 1)}}
	}
	return &sql.Call{Pos: s.Pos, Name: "count"}
}

// askForOrder tells the stages that s reads if it or a later one goes by the order of events.
func (s *stage) askForOrder() {
	needs := s.inOrder || s.calls("first", "first_value", "last", "last_value", "collect") != nil
	for _, input := range s.inputs() {
		if before := input.in.before; before != nil && needs {
			before.inOrder = true
		}
	}
}

// calls returns the stage's calls of some aggregates.
func (s *stage) calls(names ...string) (found []*sql.Call) {
	visit := func(e sql.Expr) bool {
		if call, ok := e.(*sql.Call); ok && slices.Contains(names, call.Name) {
			found = append(found, call)
		}
		return true
	}
	items := s.items
	if s.next != nil {
		items = s.handed()
	}
	for _, item := range items {
		sql.Walk(item.Expr, visit)
	}
	sql.Walk(s.having, visit)
	return found
}
