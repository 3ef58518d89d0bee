package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
)

// operand is one relation after FROM, or a join of several.
type operand struct {
	from  *sql.From
	names namespace
	parts []*operand // of a join that is still to be made
	rows  *stage     // nil until then
}

// conditions are those of one WHERE or ON that no stage tests yet, as they are written.
type conditions struct {
	list   []sql.Expr
	having map[sql.Expr]namespace // for each of their names, the relations that have it
}

func newConditions(clause sql.Expr, names namespace) *conditions {
	c := &conditions{list: sql.Conjuncts(clause), having: map[sql.Expr]namespace{}}
	sql.Walk(clause, func(e sql.Expr) bool {
		if isName(e) {
			c.having[e] = names.having(e)
		}
		return true
	})
	return c
}

// gather plans the relations after FROM, and leaves their joins open. Relations with commas between them are parts of one operand.
// where is the condition of the query, if that may be tested of these rows.
func (p *planner) gather(f *sql.From, where sql.Expr, sees []*definition) (*operand, error) {
	if f.Join == nil {
		s, r, err := p.from(f, sees)
		return &operand{from: f, names: namespace{r}, rows: s}, err
	}
	if err := p.countJoin(f.Join); err != nil {
		return nil, err
	}
	if f.Join.Right.Lateral {
		return p.lateral(f.Join, where, sees)
	}
	o := &operand{from: f}
	for i, side := range []*sql.From{f.Join.Left, f.Join.Right} {
		early := where
		if sql.MayLack(f.Join.Type, i) {
			early = nil
		}
		part, err := p.gather(side, early, sees)
		if err != nil {
			return nil, err
		}
		o.names = append(o.names, part.names...)
		if isProduct(f) && isProduct(side) {
			o.parts = append(o.parts, part.parts...)
		} else {
			o.parts = append(o.parts, part)
		}
	}
	o.names.preferAliases()
	return o, nil
}

// countJoin takes a join from what a file may have, before any work is done for it.
func (p *planner) countJoin(at sql.Node) error {
	p.joins++
	if p.joins > plan.MaxStages+1 {
		return tooManyStages(at)
	}
	return nil
}

func isProduct(f *sql.From) bool {
	return f.Join != nil && f.Join.On == nil && f.Join.Using == nil && !f.Join.Right.Lateral
}

// conditionsOf returns the conditions of a clause. It reports an unknown name now, or that would show as a join without an equality.
func (p *planner) conditionsOf(clause sql.Expr, names namespace) (*conditions, error) {
	b := &binder{planner: p, names: names}
	c := newConditions(clause, names)
	if name := first(clause, func(e sql.Expr) bool { return isName(e) && c.having[e] == nil }); name != nil {
		b.record(name)
		return nil, b.err
	}
	return c, nil
}

// build makes the joins of an operand. It tests each of some conditions as soon as it has all relations that this names.
func (p *planner) build(o *operand, open []*conditions) error {
	if o.parts == nil {
		timed := p.takeTimed(o, open...)
		if o.rows.readsTopic() && timed == nil { // its join sorts them
			return nil
		}
		return p.test(o, append(open, newConditions(timed, o.names)))
	}
	j := o.from.Join
	on, err := p.conditionsOf(j.On, o.names)
	if err != nil {
		return err
	}
	var timed sql.Expr // is tested after the join
	if needsEventTime(o.from) {
		if timed, err = p.timedAfter(o, on); err != nil {
			return err
		}
		timed = sql.And(timed, p.takeTimed(o, open...))
	}
	for i, part := range o.parts {
		var early []*conditions
		if !sql.MayLack(j.Type, i) {
			early = slices.Clone(open)
		}
		if !sql.MayLack(j.Type, 1-i) { // else its rows stay, whatever ON says
			early = append(early, on)
		}
		if err := p.build(part, early); err != nil {
			return err
		}
	}
	ofPairs, err := p.timedAfter(o, on)
	if err != nil {
		return err
	}
	return p.joinParts(o, on, append(open, newConditions(sql.And(timed, ofPairs), o.names)))
}

// joinParts joins the parts of an operand in their order. A part waits until an equality ties it to those before.
func (p *planner) joinParts(o *operand, on *conditions, open []*conditions) (err error) {
	joined := o.parts[0]
	rest := slices.Clone(o.parts[1:])
	for len(rest) > 0 {
		i := max(0, slices.IndexFunc(rest, func(next *operand) bool { return equalities(open, joined, next) != nil }))
		j := *o.from.Join
		j.On = allOf(on.list)
		if len(o.parts) > 2 {
			j.Pos = rest[i].from.Name.Pos
		}
		if joined, err = p.join(&j, joined, rest[i], open); err != nil {
			return err
		}
		if err := p.test(joined, open); err != nil {
			return err
		}
		rest = slices.Delete(rest, i, i+1)
	}
	o.rows = joined.rows
	o.names = joined.names
	if isProduct(o.from) { // * has the order of the text
		o.names = slices.Concat(lists.Map(o.parts, func(part *operand) namespace { return part.names })...)
	}
	return nil
}

// equalities returns the operands of the equalities between a and b, in this order.
func equalities(open []*conditions, a, b *operand) (pairs [][2]sql.Expr) {
	for _, c := range open {
		of := func(e sql.Expr, o *operand) bool { return first(e, isName) != nil && c.within(e, o) }
		for _, e := range c.list {
			switch x, y, ok := equality(e); {
			case readsClock(e):
			case ok && of(x, a) && of(y, b):
				pairs = append(pairs, [2]sql.Expr{x, y})
			case ok && of(y, a) && of(x, b):
				pairs = append(pairs, [2]sql.Expr{y, x})
			}
		}
	}
	return pairs
}

// within reports whether an operand has all relations that an expression may name.
func (c *conditions) within(e sql.Expr, o *operand) bool {
	lacks := func(r *relation) bool { return !slices.Contains(o.names, r) }
	return first(e, func(e sql.Expr) bool { return slices.ContainsFunc(c.having[e], lacks) }) == nil
}

// test takes the conditions that an operand can test, and filters its rows by them.
func (p *planner) test(o *operand, open []*conditions) error {
	var where sql.Expr
	for _, c := range open {
		var own []sql.Expr
		c.list, own = take(c.list, func(e sql.Expr) bool { return c.within(e, o) })
		where = sql.And(where, allOf(own))
	}
	return p.filter(o, where)
}

// filter keeps the operand's rows for which a condition is true. That is as it is written, or nil.
func (p *planner) filter(o *operand, where sql.Expr) error {
	if readsClock(where) {
		return p.filterByClock(o, where)
	}
	b := &binder{planner: p, names: o.names}
	where = b.record(where)
	if b.err != nil {
		return b.err
	}
	return p.advance(o, func(s *stage) (*stage, error) { return s.filter(where) })
}

// advance takes the operand's rows a step further. Its names follow them through the stages that this closes.
func (p *planner) advance(o *operand, step func(*stage) (*stage, error)) error {
	last, err := step(o.rows)
	for ; err == nil && o.rows != last; o.rows = o.rows.next {
		closed := o.rows
		o.names.move(func(e sql.Expr) sql.Expr {
			if p.lost == nil {
				e, p.lost = closed.handOn(e, "")
			}
			return e
		})
	}
	return err
}

// allOf joins conditions by AND. It returns nil for none.
func allOf(list []sql.Expr) (all sql.Expr) {
	for _, e := range list {
		all = sql.And(all, e)
	}
	return all
}
