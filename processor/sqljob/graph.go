package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// fork returns one more reader of the rows that s reads, with its condition and items, and what rewrites an expression of s to be over
// that reader. The bounds of the windows of s become those of w, or plain values if w is nil.
func (s *stage) fork(w *windowing) (*stage, func(sql.Expr) sql.Expr) {
	in := &source{before: s.in.before, node: tall(mapping(s, ""))}
	copied := func(e sql.Expr) sql.Expr {
		return sql.Rewrite(e, func(e sql.Expr) sql.Expr {
			if c := columnOf(e); c != nil && (w == nil || w.nameOf(e) == "") {
				return in.copyOf(c, e).at(e)
			}
			return nil
		})
	}
	move := func(e sql.Expr) sql.Expr { return copied(s.windows.as(w, e)) }
	other := &stage{Pos: s.Pos, in: in, windows: w, where: copied(s.where)}
	for _, item := range s.items {
		other.items = append(other.items, sql.Item{Expr: move(item.Expr), As: item.As})
	}
	return other, move
}

// copyOf returns a fork's own column for one of the stage that it reads. That tells apart two readers of one stage.
func (s *source) copyOf(c *column, at sql.Node) *column {
	c = c.original()
	own, ok := lists.Find(s.copies, func(own *column) bool { return own.original() == c })
	if !ok {
		own = &column{Expr: c.Expr, name: c.name, notNull: c.notNull, fork: s, of: c.at(at)}
		s.copies = append(s.copies, own)
	}
	return own
}

// original returns the column that c is a copy of, or else c.
func (c *column) original() *column {
	if c.fork != nil {
		return columnOf(c.of)
	}
	return c
}

// connect makes the source read the stage before it, which is written: only then is it known where its values are.
func (s *source) connect(at sql.Node) {
	s.node.add(text(at, "stage", s.before.name))
	if explode := s.before.next.in.explosion; explode != nil && s != s.before.next.in {
		s.setExplode(explode)
	}
	for _, c := range s.copies {
		c.Expr = c.original().Expr
	}
}

// combines reports whether the stage does more than compute and filter what one source gives.
func (s *stage) combines() bool { return s.grouped || s.join != nil || s.union != nil || s.over != nil }

// readsTopic reports whether the stage only computes and filters what one topic gives.
func (s *stage) readsTopic() bool { return !s.combines() && s.in.before == nil }

// cuts reports whether the stage puts its rows into windows of its own.
func (s *stage) cuts() bool { return s.windows != nil && s.windows.node != nil }

// reader returns a stage with the same rows that only reads one source.
func (s *stage) reader() (*stage, error) {
	if s.combines() {
		return s.close()
	}
	return s, nil
}

// inputs returns what has the stage's sources, each with its condition.
func (s *stage) inputs() []*stage {
	switch {
	case s.join != nil:
		return lists.Map(s.join.sides[:], (*side).input)
	case s.union != nil:
		return s.union.branches
	}
	return []*stage{s}
}

// appendTo adds the stage to a list that lacks it, after all that it reads.
func (s *stage) appendTo(stages []*stage) []*stage {
	if s == nil || slices.Contains(stages, s) {
		return stages
	}
	for _, input := range s.inputs() {
		stages = input.in.before.appendTo(stages)
	}
	return append(stages, s)
}

// markGlobal finds the stages whose rows are for all time. A select or UNION ALL of events is one if all its readers are. In slices of time
// its rows would wait for the watermark, which none of those needs.
func markGlobal(stages []*stage) {
	readers := map[*stage][]*stage{}
	for _, s := range stages {
		s.global = s.windows == nil && (s.prompt || s.grouped || s.sortsRows() || (s.join != nil && s.join.global()))
		for _, input := range s.inputs() {
			before := input.in.before
			readers[before] = append(readers[before], s)
			s.global = s.global || (s.union != nil && before != nil && (before.global || (before.readsTopic() && before.in.table)))
		}
	}
	for _, s := range slices.Backward(stages[:len(stages)-1]) {
		if s.windows == nil && (s.union != nil || (s.readsTopic() && !s.in.table)) {
			s.global = s.global || lists.All(readers[s], func(reader *stage) bool { return reader.global })
		}
	}
}

// timeIn reports whether an expression is the time of the source's rows plus a constant, and returns that in milliseconds.
func (s *source) timeIn(e sql.Expr) (ms int64, ok bool) {
	c := columnOf(e)
	switch {
	case c == nil:
		return 0, false
	case s.before == nil:
		return 0, s.isEventTime(e) && !s.table
	}
	c = c.original()
	if c.windows != nil {
		return c.windows.of.AfterTime(c.name)
	}
	return 0, c.of != nil && s.before.goesBy(c.of)
}

// isTime reports whether an expression is the time of the source's rows.
func (s *source) isTime(e sql.Expr) bool {
	ms, ok := s.timeIn(e)
	return ok && ms == 0
}

// goesBy reports whether an expression is the time of the rows that the stage gives.
func (s *stage) goesBy(e sql.Expr) bool {
	switch {
	case s.ranking != nil:
		return s.ranksWithTime(e)
	case s.grouped || s.windows != nil || s.sortsRows():
		return false
	case s.over != nil && !s.over.forgets():
		return s.in.isTime(e) && s.over.keepsTime
	case s.join != nil:
		return s.requirePairTime(e, sql.Name{}) == nil
	case s.union != nil:
		return s.union.goesBy(e)
	}
	return s.in.isTime(e)
}

// isSingle reports whether the stage has at most one row.
func (s *stage) isSingle() bool {
	if s.grouped {
		return s.windows == nil && len(s.groups) == 0 && !s.ranking.explodes()
	}
	return !s.combines() && s.in.before != nil && !s.in.before.exploded && s.in.before.isSingle()
}
