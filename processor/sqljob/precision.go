package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// An event time without a precision is read in milliseconds, which is what windows and watermarks go by. This file declares it as
// TIMESTAMP(6) where its microseconds may show in the rows. Other jobs don't pay for them.

// precisionSearch follows the columns that matter down to the scans.
type precisionSearch struct {
	*script
	madeOf map[*logical.Column][]sql.Expr
	times  map[*logical.Column]*logical.Table // the columns of scans that have their event time
	seen   map[*logical.Column]bool
	shown  map[*logical.Table]bool
	within map[*logical.Column]*logical.Aggregate // that gives each
}

// refineEventTimes declares those times with six places.
func (s *script) refineEventTimes() {
	nodes := logical.Nodes(s.bound.Root)
	search := precisionSearch{
		script: s, madeOf: logical.Sources(nodes), times: map[*logical.Column]*logical.Table{}, within: map[*logical.Column]*logical.Aggregate{},
		seen: map[*logical.Column]bool{}, shown: map[*logical.Table]bool{},
	}
	ranks, explodes := s.keepsLastRows(), map[*logical.Table]bool{}
	for _, n := range nodes {
		switch n := n.(type) {
		case *logical.Scan:
			for _, r := range n.Reads {
				if r.Field.Origin == s.derived.EventTimeOf(n.Table) {
					search.times[r.Column] = n.Table
				}
			}
		case *logical.Aggregate:
			for _, c := range n.Columns() {
				search.within[c] = n
			}
		case *logical.TopN:
			ranks = true
		}
		if rows := s.derived.Of(n); rows.Records != nil && (rows.Exploded || slices.ContainsFunc(logical.AllExprs(n), s.callsProcessor)) {
			explodes[rows.Records.Table] = true
		}
	}
	for _, n := range nodes {
		search.node(n)
	}
	for _, c := range s.bound.Root.Columns() {
		search.column(c)
	}
	for table := range search.shown {
		// Only the engine's first and last know the order of one record's rows, and they go by milliseconds.
		if def := s.sources[table].unrefined(); def != nil && !(ranks && explodes[table]) {
			def.Type.Args = []int{6}
		}
	}
}

func (s *script) callsProcessor(whole sql.Expr) bool {
	return sql.HasPart(whole, func(e sql.Expr) bool {
		call, ok := e.(*sql.Call)
		return ok && s.bound.Functions[call.Name] != nil
	})
}

// node follows what decides which rows a node has.
func (p precisionSearch) node(n logical.Node) {
	deciding := n.Exprs()
	switch n := n.(type) {
	case *logical.Join: // its interval takes all that may match
		deciding = p.derived.Matching(n).Rest
	case *logical.Over:
		if !p.derived.Sorts(n) {
			deciding = []sql.Expr{n.Order[0].Expr}
		}
	case *logical.Aggregate:
		p.aggregates(n, n.Having)
	}
	for _, e := range deciding {
		p.expr(e)
	}
}

func (p precisionSearch) expr(whole sql.Expr) {
	sql.Walk(whole, func(e sql.Expr) bool {
		if c := logical.ColumnOf(e); c != nil {
			p.column(c)
		}
		return !p.isCoarse(e)
	})
}

func (p precisionSearch) column(c *logical.Column) {
	if p.seen[c] {
		return
	}
	p.seen[c] = true
	if table := p.times[c]; table != nil {
		p.shown[table] = true
	}
	for _, e := range p.madeOf[c] {
		if groups := p.within[c]; groups != nil {
			p.aggregates(groups, e)
		}
		p.expr(e)
	}
}

// aggregates notes the time of a node's rows if an expression has an aggregate that goes by their order.
func (p precisionSearch) aggregates(n *logical.Aggregate, whole sql.Expr) {
	byOrder := func(e sql.Expr) bool { return scalar.Aggregates(e) && byValue[e.(*sql.Call).Name] != "" }
	if table := p.timedBy(n.Input); table != nil && sql.HasPart(whole, byOrder) {
		p.shown[table] = true
	}
}

// timedBy returns the table whose records give the rows of a node their time, or nil; as stage.fineTime does.
func (p precisionSearch) timedBy(n logical.Node) *logical.Table {
	if rows := p.derived.Of(n); rows.Records != nil && rows.Exploded {
		return nil
	}
	switch n := n.(type) {
	case *logical.Scan:
		return n.Table
	case *logical.Aggregate, *logical.Union:
		return nil
	case *logical.Join:
		side := 0
		if n.Type == logical.Right {
			side = 1
		}
		if p.derived.Of(n.Sides[side]).IsTable() && !p.derived.Of(n.Sides[1-side]).IsTable() {
			side = 1 - side
		}
		if sql.MayLack(n.Type, side) {
			return nil
		}
		return p.timedBy(n.Sides[side])
	}
	return p.timedBy(logical.Inputs(n)[0])
}

// isCoarse reports whether an expression takes no notice of the microseconds of a column.
func (p precisionSearch) isCoarse(e sql.Expr) bool {
	switch e := e.(type) {
	case *sql.Unary:
		return e.Op == "IS NULL" && p.wasEventTime(e.X)
	case *sql.Call:
		plain := lists.All(e.Args, func(arg sql.Expr) bool { return logical.IsConstant(arg) || p.wasEventTime(arg) })
		return plain && sql.IsCall(e, "date", "date_bin", "date_trunc", "year", "month", "day", "hour", "minute", "second")
	}
	return false
}

// wasEventTime reports whether an expression is the event time of a source, which nodes have handed on as it is.
func (p precisionSearch) wasEventTime(e sql.Expr) bool {
	c := logical.ColumnOf(e)
	if from := p.madeOf[c]; len(from) == 1 {
		return p.wasEventTime(from[0])
	}
	return p.times[c] != nil
}

// unrefined returns the declaration of the source's event time, if it has no precision and may need six places. Else it returns nil.
func (s *source) unrefined() *sql.ColumnDef {
	w := s.create.Watermark
	for i, def := range s.create.Columns {
		if w != nil && def.Name.Text == w.Column.Text && def.As == nil && def.Metadata == nil && len(def.Type.Args) == 0 && s.mayHaveMicros(def) &&
			def.Name.Written != recordTime {
			return &s.create.Columns[i]
		}
	}
	return nil
}

// mayRefine reports whether a column is such an event time.
func (s *source) mayRefine(c *column) bool { return s.unrefined() != nil && c.field == s.time }
