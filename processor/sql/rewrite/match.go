package rewrite

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// This file translates MATCH_RECOGNIZE, and writes out where an engine differs from the standard.

// recognition is the MATCH_RECOGNIZE whose measures and conditions a scope translates.
type recognition struct {
	variables []string
	time      sql.Expr // the first item of its ORDER BY, as it is written
}

// matches translates a relation with MATCH_RECOGNIZE.
func (sc *Scope) matches(q *sql.Select) Rows {
	m := *q.Match
	out := Rows{Select: &sql.Select{Pos: q.Pos, From: sc.from(q.From), Match: &m}}
	add := func(e sql.Expr, c Column) {
		c.Name, c.Ordered = UnusedName(c.Name, out.Columns), true
		out.Columns = append(out.Columns, &c)
		sc.measure(e)
	}
	m.PartitionBy = lists.Map(m.PartitionBy, func(written sql.Expr) sql.Expr {
		name, ok := written.(*sql.Column)
		if !ok {
			refuse(written, "columns, which a subquery can compute", "an expression in the PARTITION BY of MATCH_RECOGNIZE is not supported")
		}
		e, c := sc.Item(name, sc.Spelled(name.Path[len(name.Path)-1]).Text)
		sc.UseAsKey(c.Type)
		add(e, c)
		return e
	})
	sc.Stamps = true
	time := m.OrderBy[0].Expr
	sc.dialect.UseAsTime(sc.ColumnOf(time))
	m.OrderBy = lists.Map(m.OrderBy, func(o sql.Order) sql.Order {
		o.Expr = sc.SortedBy(sc.Expr(o.Expr))
		return sc.Order(o)
	})
	sc.Stamps = false

	sc.recognition = &recognition{variables: m.Pattern.Variables(), time: time}
	m.Measures = lists.Map(m.Measures, func(item sql.Item) sql.Item {
		x := sc.Expr(item.Expr)
		c := Column{Name: sc.Spelled(item.As).Text, Type: x.Type}
		if sql.IsCall(item.Expr, "match_rowtime", "match_proctime") {
			c.Origins = sc.ColumnOf(time).Origins
		}
		add(x.Expr, c)
		return sql.Item{Expr: x.Expr, As: sql.NameAt(item.As, out.Columns[len(out.Columns)-1].Name)}
	})
	m.Define = lists.Map(m.Define, func(item sql.Item) sql.Item { return sql.Item{Expr: sc.Expr(item.Expr).Expr, As: item.As} })
	switch sc.Engine {
	case transpile.Flink:
		sc.followFlink(&m)
	case transpile.RisingWave:
		m.Inclusive = m.Within != nil
	}
	return out
}

// ofMatch translates a node that reads the rows of a match. It returns nothing for others.
func (sc *Scope) ofMatch(e sql.Expr) (none transpile.Typed) {
	switch e := e.(type) {
	case *sql.Column:
		if len(e.Path) < 2 || sql.VariableOf(sc.recognition.variables, e.Path[0]) < 0 {
			return none
		}
		x := sc.name(&sql.Column{Pos: e.Pos, Path: e.Path[1:]})
		x.Expr = sql.Rewrite(x.Expr, func(part sql.Expr) sql.Expr {
			if name, ok := part.(*sql.Column); ok {
				return sql.Reference(slices.Concat(e.Path[:1], name.Path)...)
			}
			return nil
		})
		return x
	case *sql.Call:
		switch {
		case sql.IsCall(e, "first", "last", "prev") && len(e.Args) > 0:
			x, call := sc.Expr(e.Args[0]), *e
			call.Args = slices.Concat([]sql.Expr{x.Expr}, e.Args[1:])
			return transpile.Typed{Expr: &call, Type: x.Type}
		case sql.IsCall(e, "match_rowtime", "match_proctime") && !(sc.isNative() && e.Name == "match_proctime"):
			if e.Name == "match_proctime" {
				sc.Note(e, "MATCH_PROCTIME() by the time of the match's last row")
			}
			stamping := *sc
			stamping.Stamps, stamping.recognition = true, nil
			return transpile.Typed{Expr: sql.CallAt(e, "match_rowtime"), Type: stamping.Expr(sc.recognition.time).Type}
		case sql.IsCall(e, "next", "classifier", "match_number") && !e.Declared:
			refuse(e, "FIRST, LAST, PREV or an aggregate", "%s is not supported in MATCH_RECOGNIZE", strings.ToUpper(e.Name))
		}
	}
	return none
}

// followFlink gives a pattern Flink's rules. It goes on at the next row by default, and takes the match that ends first. After a greedy
// quantifier it takes no row that could have been one more repetition.
func (sc *Scope) followFlink(m *sql.Match) {
	if m.Skip == nil {
		m.Skip = &sql.Skip{To: pattern.NextRow}
	}
	terms := []*pattern.Node{m.Pattern}
	if m.Pattern.Variable == "" && !m.Pattern.Choice && !m.Pattern.IsRepeated() {
		terms = m.Pattern.Parts
	}
	if !runsInFlink(terms) || len(m.Pattern.Variables()) < len(terms) {
		sc.Note(m.PatternAt, "this pattern, which Flink rejects, by what it means in the SQL standard")
		return
	}
	own, mayTie := &pattern.Node{Min: 1, Max: 1}, false
	for _, n := range terms {
		n = new(*n)
		mayTie = mayTie || m.Shortest && n.Min != n.Max
		if isGreedy(n) {
			n.Greed = pattern.Possessive
		} else if n.Min != n.Max { // among the shortest matches, Flink mostly takes the one whose earlier variables have more rows
			n.Greed, m.Shortest = pattern.Greedy, true
		}
		own.Parts = append(own.Parts, n)
	}
	if mayTie {
		sc.Note(m.PatternAt, "Flink's undefined choice among matches of the same rows by the one whose earlier variables have the most")
	}
	if len(terms) > 1 {
		m.Pattern = own
	}
}

// isGreedy reports whether Flink takes a quantifier for greedy. It does not for ?.
func isGreedy(n *pattern.Node) bool { return n.Greed == pattern.Greedy && n.Min != n.Max && n.Max != 1 }

// runsInFlink reports whether the terms of a pattern are variables, and whether one that needs a row follows each greedy one.
func runsInFlink(terms []*pattern.Node) bool {
	for i, n := range terms {
		if n.Variable == "" || isGreedy(n) && (i+1 == len(terms) || terms[i+1].Min == 0) {
			return false
		}
	}
	return true
}
