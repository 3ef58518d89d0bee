package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// ranking is ROW_NUMBER() or RANK(). Its stage groups by the partition, and keeps the first rows of each in one aggregate. If that is more
// than one row, the next stage explodes the list.
type ranking struct {
	call      *sql.Call
	partition []sql.Expr
	order     []sql.Order // none keeps the last event
	n         int         // the last place that is kept
	place     *column     // what the call gives
	kept      []*column   // of each row
	ofKey     bool        // it keeps the last row of a primary key, and no query has written it
	where     scalar.Expr // its stage's counts, once it is written
	written   bool        // a query has written its call
	keepsTime bool        // as in logical.Timing
}

// topN returns the first rows of each partition. The items of its stage stand for the columns of the node's input.
func (p *planner) topN(n *logical.TopN) (*operand, error) {
	if n.Within > 0 {
		return p.recentFirst(n)
	}
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	call := &sql.Call{Pos: n.Pos, Name: "row_number", Over: cmp.Or(n.Over, &sql.Over{Pos: n.Pos})}
	if n.Ties {
		call.Name = "rank"
	}
	r := &ranking{call: call, partition: o.exprs(n.Partition), order: o.order(n.Order), n: n.N, place: newPlace(call), written: n.Over != nil, keepsTime: p.KeepsEventTime}
	s, err := o.rows.rank(r)
	if err != nil {
		return nil, err
	}
	s.items = append(s.items, sql.Item{Expr: r.place.at(n), As: n.Rank.Name})
	if !r.written && r.explodes() { // the stage of a written one gets the name of its view first
		if s, err = s.close(); err != nil {
			return nil, err
		}
	}
	return p.operandOf(s, n.Columns()), nil
}

// newPlace returns the column of a ranking's call. It is 1 until the ranking knows of other places.
func newPlace(call *sql.Call) *column {
	return &column{Expr: scalar.Whole(1).As(bigint), name: call.Name, notNull: true}
}

// parts returns the places of the ranking's expressions. r may be nil.
func (r *ranking) parts() []*sql.Expr {
	if r == nil {
		return nil
	}
	parts := pointers(r.partition)
	for i := range r.order {
		parts = append(parts, &r.order[i].Expr)
	}
	return parts
}

func (r *ranking) ties() bool { return r.call.Name == "rank" }

// explodes reports whether a partition can have several rows. r may be nil.
func (r *ranking) explodes() bool { return r != nil && (r.n > 1 || r.ties()) }

// gives reports whether a column is one of the ranked rows'. r may be nil.
func (r *ranking) gives(c *column) bool {
	return r != nil && (c == r.place || slices.Contains(r.kept, c))
}

// rank returns the stage that ranks the rows of s, which is s itself if that only reads records.
func (s *stage) rank(r *ranking) (_ *stage, err error) {
	r.breakTies(s)
	if s.combines() || s.in.table {
		if s, err = s.close(r.parts()...); err != nil {
			return nil, err
		}
	}
	if w := s.windows; w != nil && w.node != nil {
		if _, apart := w.apart(r.partition); !apart {
			return nil, sql.Errorf(r.call.Over, sql.WrongGrouping, "PARTITION BY window_start, window_end; or no window after FROM, for a ranking over all time",
				"the ranking is not by its window")
		}
	}
	if err := s.group(r.call, r.partition); err != nil {
		return nil, err
	}
	s.ranking = r
	for i, item := range s.items {
		s.items[i].Expr = sql.Rewrite(item.Expr, func(e sql.Expr) sql.Expr {
			switch {
			case err != nil || s.windows.nameOf(e) != "" || sql.IndexOf(s.groups, e) >= 0:
				return e
			case columnOf(e) == nil:
				return nil
			}
			var c *column
			c, err = s.newColumn(&r.kept, e, stemOf(e))
			return c.at(e)
		})
	}
	return s, err
}

// addTo adds the ranking's aggregate to its stage, and tells its columns where their values are.
func (r *ranking) addTo(row *row) error {
	by, greatest, err := r.by(row.stage)
	if err != nil {
		return err
	}
	if row.counts != nil {
		r.where, err = scalar.Translate(row.counts, sqltype.Type{Kind: sqltype.Bool}, row.in.scope)
		if err != nil {
			return err
		}
	}
	used := lists.Filter(r.kept, func(c *column) bool { return c.used })
	values := lists.Map(used, func(c *column) scalar.Expr { return scalar.Pack(copied(c.of, columnOf(c.of).Expr)) })
	for _, c := range used {
		if _, _, err := columnOf(c.of).read(c.of); err != nil {
			return err
		}
	}
	counted := r.ties() && r.n > 1 && r.place.used
	if counted {
		values = append(values, by)
	}
	if values == nil {
		values = []scalar.Expr{scalar.True}
	}
	name := r.add(row, "best", r.aggregate(row.stage, scalar.Row(values...), by, greatest))
	for i, c := range used {
		item := scalar.Item(untyped(name), i, len(values), c.Type)
		c.Expr = item
		if !r.explodes() {
			c.Expr = scalar.Typed(item)
		}
		// Typed leaves a decimal without a scale. Only a key needs its type, and sinks have given it columns of any type.
		if !r.explodes() && c.inKey && c.Equal(item) {
			c.Expr = scalar.OfKey(item)
		}
	}
	if r.explodes() {
		row.next.in.setExplode(text(r.call, "explode", name))
	}
	switch {
	case counted: // rows that tie have the place of the first of them
		places := r.add(row, "places", r.aggregate(row.stage, by, by, greatest))
		own := scalar.Item(untyped(name), len(used), len(values), sqltype.Type{})
		r.place.Expr = scalar.Infix(scalar.Call("index_of", bigint, untyped(places), own), "+", scalar.Whole(1), bigint)
	case r.n > 1:
		r.place.Expr = scalar.Field(bigint, "$rank")
	}
	return nil
}

// add adds an aggregate to a row, and returns its name.
func (r *ranking) add(row *row, stem string, a scalar.Aggregate) string {
	name := row.freeName(stem)
	n := formula(r.call, name, a.Call())
	if !r.where.IsZero() {
		n = mapping(r.call, name, formula(r.call, "of", a.Call()), formula(row.counts, "where", r.where))
	}
	row.aggregates = append(row.aggregates, member{node: n, of: r.call})
	if r.explodes() {
		row.names = append(row.names, name)
	}
	return name
}

// aggregate returns the cheapest aggregate that keeps x of the first rows.
func (r *ranking) aggregate(s *stage, x, by scalar.Expr, greatest bool) scalar.Aggregate {
	either := func(most, least string, args ...scalar.Expr) scalar.Aggregate {
		if greatest {
			return scalar.Aggregate{Name: most, Args: args}
		}
		return scalar.Aggregate{Name: least, Args: args}
	}
	n := scalar.Whole(int64(r.n))
	switch {
	case len(r.order) == 0:
		return scalar.Aggregate{Name: "last", Args: []scalar.Expr{x}}
	case r.byArrival(s) && r.n == 1:
		return either("last", "first", x)
	case s.showsAppendOnly && s.in.before != nil && s.keepsFirst():
		return scalar.Aggregate{Name: "first", Args: []scalar.Expr{x}}
	case r.byArrival(s) && s.in.before != nil:
		return either("topn", "bottomn", x, untyped("$order"), n)
	case r.byArrival(s) && !greatest: // of equal records the first wins
		return scalar.Aggregate{Name: "bottomn", Args: []scalar.Expr{x, scalar.Whole(0), n}}
	case r.ties():
		return either("topn", "bottomn", x, by, n, scalar.Quoted("ties"))
	case r.n > 1:
		return either("topn", "bottomn", x, by, n)
	case len(r.order) == 1 && s.in.isEventTime(r.order[0].Expr) && hasMicros(r.order[0].Expr): // first and last go by milliseconds
		by = scalar.Row(by, s.in.find(sql.Name{Written: "$offset"}).Expr)
	case len(r.order) == 1 && s.in.isEventTime(r.order[0].Expr):
		s.in.keepTimestampOrder(r.call)
		return either("last", "first", x)
	case len(r.order) == 1 && s.in.before != nil && wasEventTime(r.order[0].Expr):
		by = scalar.Row(by, untyped("$order")) // equal times go by the order of the records, as in the first stage
	}
	return either("argmax", "argmin", by, x)
}

// wasEventTime reports whether an expression is the event time of a topic, which stages have handed on as it is.
func wasEventTime(e sql.Expr) bool {
	c := columnOf(e)
	if c != nil && c.of != nil {
		return wasEventTime(c.of)
	}
	return c != nil && c.source != nil && c.source.isEventTime(e)
}

// by returns the one value that rows are ranked by, and whether the greatest comes first.
func (r *ranking) by(s *stage) (_ scalar.Expr, greatest bool, err error) {
	order := r.order
	if len(order) == 0 {
		return scalar.Expr{}, false, nil
	}
	// Of equal rows an aggregate keeps the earliest anyway.
	if last := order[len(order)-1]; len(order) > 1 && !r.ties() && !last.Descending && s.in.isEventTime(last.Expr) && !hasMicros(last.Expr) {
		order = order[:len(order)-1]
	}
	terms := make([]scalar.Expr, len(order))
	greatest = slices.ContainsFunc(order, func(o sql.Order) bool { return o.Descending })
	for i, o := range slices.Backward(order) {
		if terms[i], err = scalar.Translate(o.Expr, sqltype.Type{}, s.in.scope); err != nil {
			return scalar.Expr{}, false, err
		}
		terms[i] = scalar.SortKey(terms[i])
		if _, ok := scalar.Reversed(terms[i]); !ok { // the others follow its direction
			greatest = o.Descending
		}
	}
	var parts []scalar.Expr
	for i, o := range order {
		x, ok := terms[i], true
		// Null is the least of all values.
		if o.NullsFirst == greatest && !s.neverNull(o.Expr) {
			parts = append(parts, scalar.IsNull(x))
		}
		if o.Descending != greatest {
			x, ok = scalar.Reversed(x)
		}
		if !ok {
			x = scalar.Descending(terms[i])
		}
		parts = append(parts, x)
	}
	if len(parts) == 1 && s.neverNull(order[0].Expr) { // an aggregate skips null, and a row is never null
		return parts[0], greatest, nil
	}
	return scalar.Row(parts...), greatest, nil
}
