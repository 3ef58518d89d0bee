package sqljob

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file keeps rows in the order of their events where the engine's own order, by millisecond and offset, is not enough.

// byValue has, for each aggregate that goes by the order of events, the one that goes by a value.
var byValue = map[string]string{"first": "min_by", "first_value": "min_by", "last": "max_by", "last_value": "max_by", "collect": "bottomn"}

// ordered returns the stage's calls of the aggregates that go by the order of events.
func (s *stage) ordered() []*sql.Call { return s.calls(slices.Collect(maps.Keys(byValue))...) }

// followEvents has the stages before s hand on the event time, if its aggregates go by the order of events.
func (s *stage) followEvents() {
	if s.grouped && s.union == nil && s.ordered() != nil {
		s.eventTime = s.in.fineTime(s)
		use(s.eventTime)
	}
}

// fineTime returns the event time of the source's rows, or nil if they have none that can have microseconds.
func (s *source) fineTime(at sql.Node) sql.Expr {
	if s.before == nil {
		if s.watermarked == "" || s.explodes {
			return nil
		}
		if c := s.find(sql.Name{Text: s.watermarked, Written: s.time}); c.Type.Micros {
			return c.at(at)
		}
		return nil
	}
	e, err := s.before.handOn(s.before.fineTime(at), "")
	switch {
	case e == nil || err != nil: // the rows have no room for it
		return nil
	case s != s.before.next.in:
		return s.copyOf(columnOf(e), at).at(at)
	}
	return e
}

// fineTime is that of source for the rows that the stage gives. A pair has the time that rows.Event gives it.
func (s *stage) fineTime(at sql.Node) sql.Expr {
	switch {
	case s.join != nil:
		side := s.join.sides[0]
		if side.in.table && !s.join.sides[1].in.table {
			side = s.join.sides[1]
		}
		if side.next != nil {
			return nil
		}
		if e := side.in.fineTime(at); e != nil && !s.join.lacks(e) {
			return e
		}
	case s.ranking != nil:
		e := s.in.fineTime(at)
		if e == nil || sql.IndexOf(s.groups, e) >= 0 {
			return e
		}
		if c, err := s.newColumn(&s.ranking.kept, e, stemOf(e)); err == nil {
			return c.at(at)
		}
	case !s.grouped && s.union == nil:
		return s.in.fineTime(at)
	}
	return nil
}

// byMicros returns a call of first, last or collect as one that goes by the microseconds of the event time, if that has them. Other calls stay.
func (s *stage) byMicros(call sql.Call) sql.Call {
	before := s.in.before
	listed := call.Name == "collect" && before != nil && before.ranking.explodes() // those rows keep the order of their places
	if byValue[call.Name] == "" || !hasMicros(s.eventTime) || listed {
		return call
	}
	a, err := scalar.TranslateAggregate(&call, s.in.scope)
	if err != nil { // the call's own translation reports it
		return call
	}
	tie := untyped("$order")
	if before == nil {
		tie = s.in.find(sql.Name{Written: "$offset"}).Expr
	}
	by := &column{Expr: scalar.Row(scalar.Pack(columnOf(s.eventTime).Expr), tie)}
	present := &column{Expr: scalar.Not(scalar.IsNull(a.Args[0]))}
	call.Name = byValue[call.Name]
	call.Args = slices.Concat([]sql.Expr{call.Args[0], by.at(call.Pos)}, call.Args[1:])
	call.Filter = sql.And(call.Filter, present.at(call.Pos)) // they all skip null
	return call
}

// filler returns the aggregate of a stage that asks for none, as with DISTINCT. If a later stage goes by the order of events, it is
// one that gives each row the place of its first record.
func (s *stage) filler() *sql.Call {
	if len(s.groups) > 0 && s.inOrder {
		return &sql.Call{Pos: s.Pos, Name: "first", Args: []sql.Expr{sql.Whole(s, 1)}}
	}
	if s.showsAppendOnly && len(s.groups) > 0 && s.windows == nil {
		return s.firstOfKey()
	}
	return &sql.Call{Pos: s.Pos, Name: "count"}
}

// askForOrder tells the stages that s reads if it or a later one goes by the order of events.
func (s *stage) askForOrder() {
	needs := s.inOrder || s.ordered() != nil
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
