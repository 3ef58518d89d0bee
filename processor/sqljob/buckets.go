package sqljob

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// A join without an equality is a broadcast join. Each row of its large side goes to one bucket, and each row of its small side to all
// of them, so every pair meets once. The bucket is the join's key.

// buckets bounds the shards that share such a join, and is also the number of copies of its small side.
const buckets = 16

// extent estimates how many rows a stage has. There are no statistics before a job runs.
type extent uint8

const (
	ofTable  extent = iota + 1 // one for each primary key
	ofGroups                   // one for each group
	ofEvents                   // one for each record
)

// extent returns that of the stage's rows. known has the answers so far, since joins and unions may share their stages.
func (s *stage) extent(known map[*stage]extent) extent {
	if s.grouped {
		return ofGroups
	}
	if known[s] != 0 {
		return known[s]
	}
	inputs := s.inputs()
	if s.join != nil && (s.join.typ == "semi" || s.join.typ == "anti") {
		inputs = inputs[:1]
	}
	known[s] = slices.Max(lists.Map(inputs, func(input *stage) extent {
		switch {
		case input.in.before != nil:
			return input.in.before.extent(known)
		case input.in.table:
			return ofTable
		}
		return ofEvents
	}))
	return known[s]
}

// keyOfKeyless returns the conditions that give a key to a join in which an earlier try has found none, or nil. loose says that the
// join may also run without one.
func (p *planner) keyOfKeyless(j *sql.Join, sides [2]*operand, open []*conditions) (on sql.Expr, loose bool, err error) {
	if sql.HasPart(j.On, isNearestOf) { // each bucket would have a nearest row
		return nil, true, nil
	}
	if !p.choices.keyless[j.Pos] {
		return nil, false, nil
	}
	all := []*conditions{newConditions(j.On, slices.Concat(sides[0].names, sides[1].names))}
	if j.Type == "inner" {
		all = append(all, open...)
	}
	if alternatives := alternativesOf(all, sides[0], sides[1]); alternatives != nil {
		on, err = p.keyOfAlternatives(j, sides, alternatives)
		return on, true, err
	}
	known := map[*stage]extent{}
	extents := [2]extent{sides[0].rows.extent(known), sides[1].rows.extent(known)}
	if min(extents[0], extents[1]) == ofEvents {
		return nil, false, nil
	}
	small := 1
	if preserves(j, 1) || (!preserves(j, 0) && extents[0] < extents[1]) {
		small = 0
	}
	hasKey := j.Using != nil || equalities(all, sides[0], sides[1]) != nil // the joins of one rewrite share their position
	if hasKey || preserves(j, small) || extents[small] == ofEvents || sides[small].rows.windows != nil {
		return nil, true, nil
	}
	on, err = p.broadcast(j, sides[small], sides[1-small], all)
	return on, true, err
}

// preserves reports whether a join gives a row of one side by itself. Each copy of that row would then give one.
func preserves(j *sql.Join, side int) bool {
	return sql.MayLack(j.Type, 1-side) || (side == 0 && (j.Type == "semi" || j.Type == "anti"))
}

// broadcast copies the small side into all buckets, and returns the equality of both sides' buckets. It returns nil if nothing tells the
// rows of the large side apart.
func (p *planner) broadcast(j *sql.Join, small, large *operand, all []*conditions) (sql.Expr, error) {
	by, err := large.rows.identity(j)
	if by == nil && err == nil {
		by, err = p.comparedColumns(large, all)
	}
	if by == nil || err != nil {
		return nil, err
	}
	numbers := make([]sql.Expr, buckets)
	for i := range numbers {
		numbers[i] = number(j, int64(i))
	}
	each, err := p.explodeOperand(small, callAt(j, scalar.Elements, callAt(j, "array", numbers...)))
	if err != nil {
		return nil, err
	}
	if copied := small.rows.in.before; copied != nil {
		copied.broadcasts = true
	}
	one := callAt(j, "hash_bucket", callAt(j, "row", by...), number(j, buckets))
	return infix(large.addHidden(j, "bucket", one), "=", small.addHidden(j, "copy", each)), nil
}

// isBroadcastTotal reports whether the side has one row, in a copy for each bucket.
func (s *side) isBroadcastTotal() bool {
	copied := s.in.before
	return copied != nil && copied.broadcasts && copied.isSingle()
}

// identity returns columns that differ between most of the rows that the stage reads, and that no update changes, or nil. A row that
// stays in its bucket is updated in one step. Offsets would not do: the duplicates of a record must meet under one key.
func (s *stage) identity(at sql.Node) (by []sql.Expr, _ error) {
	columns := s.in.key
	switch before := s.in.before; {
	case before != nil && before.union == nil:
		for _, e := range before.groups {
			c, err := before.newColumn(&before.next.in.columns, e, stemOf(e))
			if err != nil {
				return nil, err
			}
			columns = append(columns, c)
		}
	case before == nil && !s.in.table && s.in.time != recordTime:
		columns = lists.Filter(s.in.columns, func(c *column) bool { return s.in.isEventTime(c.at(at)) })
	}
	for _, c := range columns {
		by = append(by, callAt(at, scalar.NullsFirst, c.at(at)))
	}
	return by, nil
}

// comparedColumns returns the first column of an operand that each of a join's conditions names, as far as a key can have it.
func (p *planner) comparedColumns(o *operand, all []*conditions) (by []sql.Expr, _ error) {
	const most = 4
	b := &binder{planner: p, names: o.names}
	isOwn := func(e sql.Expr) bool { return columnOf(e) != nil && !columnOf(e).given && !isWindow(e) }
	for _, c := range all {
		for _, e := range c.list {
			name := first(e, func(e sql.Expr) bool { return c.having[e] != nil && c.within(e, o) })
			if own := first(b.record(name), isOwn); own != nil && indexOf(by, own) < 0 && len(by) < most {
				by = append(by, own)
			}
		}
	}
	return by, b.err
}

// addHidden gives the operand a column that no query can name, and returns its name for the conditions of a join.
func (o *operand) addHidden(j *sql.Join, what string, e sql.Expr) sql.Expr {
	name := sql.Name{Pos: j.Pos, Text: fmt.Sprintf("%s %d at %d:%d", what, len(o.names), j.Line, j.Column)}
	o.names = append(slices.Clip(o.names), &relation{unnamed: true, items: []sql.Item{{Expr: e, As: name}}})
	return &sql.Column{Pos: j.Pos, Path: []sql.Name{name}}
}
