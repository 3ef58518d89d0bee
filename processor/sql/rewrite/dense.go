package rewrite

import (
	"errors"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// A row's DENSE_RANK is the ROW_NUMBER of its values among the different ones. So the rows are joined with a ranking of those.

func isDenseRank(item sql.Item) bool {
	c, ok := item.Expr.(*sql.Call)
	return ok && c.Name == "dense_rank" && c.Over != nil && c.Over.OrderBy != nil
}

// FullRanks has the places of the calls of DENSE_RANK that no WHERE limits. That shows only after their queries are bound, so each takes
// another pass.
type FullRanks map[sql.Pos]bool

// maxFullRanks bounds those passes over a file.
const maxFullRanks = 32

// unlimitedRank is the error of a pass whose FullRanks lack a call.
type unlimitedRank struct {
	error
	call sql.Pos
}

func (e unlimitedRank) Unwrap() error { return e.error }

// Learn adds the call that the error of a pass blames, and reports whether another pass may do better.
func (f FullRanks) Learn(err error) bool {
	e, ok := errors.AsType[unlimitedRank](err)
	if !ok || f[e.call] || len(f) == maxFullRanks {
		return false
	}
	f[e.call] = true
	return true
}

func (p *Pass) joinsRank(item sql.Item) bool {
	return isDenseRank(item) && !p.FullRanks[item.Expr.Place()]
}

// joinDenseRank returns the rows of q, the translation of written, with a join in place of its first DENSE_RANK.
// The query that reads them says how many places are kept.
func (sc *Scope) joinDenseRank(written *sql.Select, q Rows) Rows {
	item, _ := lists.Find(written.Items, sc.joinsRank)
	over := item.Expr.(*sql.Call).Over
	at := slices.IndexFunc(q.Items, sc.joinsRank)
	t := &totals{scope: sc, parts: q.WithoutItems()}
	ranks := Rows{Select: &sql.Select{Pos: over.Pos}}
	var on sql.Expr
	match := func(e sql.Expr) sql.Expr {
		x := sc.Expr(e)
		forms := []string{asText}
		switch {
		case sc.isNative():
			forms = sc.nativeForms(e)
		case x.Type.IsNumber():
			forms = []string{"$1 IS NULL", "coalesce($1, 0)"}
		case !x.Type.HasOneSpelling():
			refuse(e, "texts, numbers, booleans, dates or timestamps", "DENSE_RANK by %s is not supported", x.Type)
		}
		part := t.add(&t.parts, x.Expr)
		ranks.GroupBy = append(ranks.GroupBy, part)
		ranked := t.add(&ranks, part)
		for _, form := range forms {
			on = sql.And(on, sql.Fill(e, "$1 = $2", sql.Fill(e, form, part), sql.Fill(e, form, ranked)))
		}
		return part
	}
	numbering := &sql.Over{Pos: over.Pos}
	for _, e := range over.PartitionBy {
		numbering.PartitionBy = append(numbering.PartitionBy, match(e))
	}
	for _, o := range over.OrderBy {
		o.Expr = match(o.Expr)
		numbering.OrderBy = append(numbering.OrderBy, sc.Order(o))
	}
	place := t.add(&ranks, &sql.Call{Pos: over.Pos, Name: "row_number", Over: numbering})

	out := Rows{Select: &sql.Select{Pos: q.Pos}}
	last := &sql.Literal{Pos: item.Expr.Place(), Kind: sql.Number, Text: "1"}
	for i, c := range q.Columns {
		if i == at {
			out.Add(place, Column{Name: c.Name, Type: c.Type, lastPlace: last})
		} else {
			out.Add(t.add(&t.parts, q.Items[i].Expr), Column{Name: c.Name, Type: c.Type})
		}
	}
	view := sc.dialect.AddView(sc.FreeName(q, "ranked"), t.parts)
	ranks.From = view.ReadBy(over)
	kept := ranks.Selecting(ranks.Columns)
	kept.Where = sql.Fill(over, "$1 <= $2", place, last)
	right := &sql.From{Name: sql.Name{Pos: over.Pos}, Query: kept.Select, As: sc.FreeName(over, "places")}
	out.From = &sql.From{Name: right.Name, Join: &sql.Join{Pos: over.Pos, Type: "inner", Left: view.ReadBy(q), Right: right, On: on}}
	sc.noteJoin(item.Expr.(*sql.Call), "DENSE_RANK by a join with a ranking of the different values")
	return out
}

// limitDenseRanks has each DENSE_RANK of the scope's relations keep the places that a WHERE needs.
func (sc *Scope) limitDenseRanks(where sql.Expr) {
	for _, r := range sc.Relations {
		for _, c := range r.Columns {
			if c.lastPlace == nil {
				continue
			}
			needed := sc.lastPlaceOf(c, where)
			if needed == 0 {
				RefuseUnlimited(c)
			}
			kept, _ := sql.WholeNumber(c.lastPlace)
			c.lastPlace.Text = strconv.FormatInt(max(needed, kept), 10)
		}
	}
}

// lastPlaceOf returns a value above which a condition rejects a column, or 0. It need not be the least one, since the condition is
// tested too. Running jobs have the number of the first limit that is not mirrored.
func (sc *Scope) lastPlaceOf(c *Column, where sql.Expr) (last int64) {
	for _, e := range sql.Conjuncts(where) {
		if l, ok := LimitOf(e); ok && l.N != 0 && sc.ColumnOf(l.Place) == c {
			if !l.Mirrored {
				return l.N
			}
			last = l.N
		}
	}
	return last
}

// RefuseUnlimited refuses a DENSE_RANK among columns of which all rows are needed.
func RefuseUnlimited(columns ...*Column) {
	if c, ok := lists.Find(columns, func(c *Column) bool { return c.lastPlace != nil }); ok {
		panic(unlimitedRank{sql.Errorf(c.lastPlace, sql.Unsupported, "it AS place in a subquery, and WHERE place <= 10 in the query that reads it",
			"a ranking of all rows is not supported"), c.lastPlace.Pos})
	}
}
