package sqljob

import (
	"fmt"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// This file warns of each plan that keeps state for ever, where its SQL reads as if that state would end.

const boundState = "To bound it, give the view a ttl; to accept it, retention = 'forever'"

// unbounded has such choices, beside those that the logical plan shows.
type unbounded struct {
	comparisons   []sql.Pos // with the clock, which are values of single events
	unwatermarked *sql.Name // a time that a source goes by, and has no watermark for; or nil
}

// fallbackNotes returns those warnings. A script's retention is that of its engine, and does not show that its author accepts them.
func (s *script) fallbackNotes(isScript bool) (notes []dialect.Note) {
	note := func(at sql.Node, format string, args ...any) {
		notes = append(notes, dialect.Note{Pos: at.Place(), Text: "replaced: " + fmt.Sprintf(format, args...)})
	}
	for _, at := range s.bound.NullTests {
		note(at, rewrite.NotInNote)
	}
	if s.view == nil || s.anyViewHas("ttl") || boundedByClock(s.stages) {
		return notes
	}
	retention := optionAt(s.view.Options, "retention")
	if retention != nil && !isScript {
		return notes
	}
	advice := boundState
	if isScript {
		advice = "To bound it, SET 'watershed.ttl' = '7d'"
	}
	for call := range s.derived.AsColumns {
		note(call, "these windows by columns of a global window, so the state of %s is unbounded. Windows close only if they go by a WATERMARK, "+
			"and the query groups or joins by window_start or window_end itself. %s", s.result, advice)
	}
	for _, at := range s.bound.OpenSessions {
		note(at, "these sessions by window functions, so the state of %s is unbounded. Sessions close only if they read a source's own events. %s", s.result, advice)
	}
	for _, at := range s.unbounded.comparisons {
		note(at, "this comparison by a join with the clock, so the state of %s is unbounded. A lower bound such as ts > now() - INTERVAL '1' DAY "+
			"in WHERE deletes older events. %s", s.result, advice)
	}
	if name := s.unbounded.unwatermarked; name != nil && (retention == nil || retention.Text == "forever") {
		note(name, "the missing WATERMARK for %s by waiting for ever, so the state of %s is unbounded. %s", name.Written, s.result, advice)
	}
	for _, own := range s.stages {
		if own.missesInterval() {
			note(own.join, "this interval join by a regular join, so the state of %s is unbounded. Its bounds must be on the event times of both sides; "+
				"after deduplication or OVER, set keep_event_time = true. %s", s.result, advice)
		}
	}
	return notes
}

// notes returns the warnings about the expressions in a node.
func (n *node) notes() (notes []dialect.Note) {
	if n.kind == formulaKind && !n.expr.IsZero() {
		for at, text := range n.expr.Notes {
			notes = append(notes, dialect.Note{Pos: at, Text: "replaced: " + text})
		}
	}
	for _, part := range n.parts {
		notes = append(notes, part.notes()...)
	}
	return notes
}

// missesInterval reports whether the stage has a join that keeps all records, although its conditions bound the distance between two times.
func (s *stage) missesInterval() bool {
	j := s.join
	if j == nil || j.needsNearest() || !j.global() || s.windows != nil || j.sides[0].in.table || j.sides[1].in.table {
		return false
	}
	type pair [2]*column
	below := map[pair]bool{} // the first is less than the second, give or take a constant
	for _, e := range sql.Conjuncts(j.on) {
		c, ok := e.(*sql.Binary)
		if !ok || c.Op == "=" || sql.Mirrored[c.Op] == "" || min(j.sideOf(c.X), j.sideOf(c.Y)) < 0 || j.sideOf(c.X) == j.sideOf(c.Y) {
			continue
		}
		less, more := timeOf(c.X), timeOf(c.Y)
		if c.Op[0] == '>' {
			less, more = more, less
		}
		if less != nil && more != nil && below[pair{more, less}] {
			return true
		}
		below[pair{less, more}] = true
	}
	return false
}

// timeOf returns the first column of times in an expression, or nil.
func timeOf(e sql.Expr) *column {
	return columnOf(sql.FirstPart(e, func(e sql.Expr) bool { return columnOf(e) != nil && columnOf(e).Type.IsTime() }))
}
