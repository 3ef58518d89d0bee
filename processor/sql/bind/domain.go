package bind

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// A subquery is grouped or ranked by what equalities tie it to. One that is tied by other comparisons too is first joined to its domain:
// the different values that the outer rows have for it. Those are then all that it is tied by.

// overDomain returns a subquery as one over its domain, or nil if it needs none or can't have one. inner has its own relations,
// and seek may be nil.
func (l *link) overDomain(q *sql.Select, inner namespace, seek *seek) *sql.Select {
	trial := link{outer: l.outer}
	trial.tie(q.Where, inner)
	if trial.loose == nil || (!groups(q) && !l.ordered && !l.isValue) || l.hasViews || (selectsStar(q) && !l.isValue) {
		return nil
	}
	_, isOuter := l.sides(inner)
	domain := &sql.Select{Pos: l.Pos, Distinct: true}
	var owners namespace
	var ties sql.Expr
	inDomain := func(e sql.Expr) sql.Expr {
		if i := sql.IndexOf(sql.Expressions(domain.Items), e); i >= 0 {
			return &sql.Column{Pos: e.Place(), Path: []sql.Name{domain.Items[i].As}}
		}
		return nil
	}
	// An outer row with a null equals no row of the domain. That is right only if some condition gives it no partner anyway.
	blocking, _ := lists.Partition(sql.Conjuncts(q.Where), func(e sql.Expr) bool {
		return sql.HasPart(e, func(e sql.Expr) bool { return !passesNull(e) && sql.HasPart(e, isOuter) })
	})
	isBlocked := func(name sql.Expr) bool {
		return sql.HasPart(sql.Conjunction(blocking), func(e sql.Expr) bool { return sql.Equal(e, name) })
	}
	sql.Walk(q.Where, func(e sql.Expr) bool {
		if isOuter(e) && inDomain(e) == nil {
			name := sql.Name{Pos: e.Place(), Text: fmt.Sprint("outer value ", len(domain.Items))}
			domain.Items = append(domain.Items, sql.Item{Expr: e, As: name})
			owners = append(owners, l.outer.names.having(e)...)
			tie := sql.Infix(e, "=", inDomain(e))
			if !isBlocked(e) {
				tie = sql.Fill(e, "($1 IS NULL) = ($2 IS NULL) AND or_zero($1) = or_zero($2)", e, inDomain(e))
			}
			ties = sql.And(ties, tie)
		}
		return true
	})

	// One relation that has all values is cheaper to read than the outer query's joins. But an outer join makes rows of nulls that it lacks.
	owners = slices.Compact(owners)
	switch alone := len(owners) == 1 && owners[0].from != nil && (len(blocking) == len(sql.Conjuncts(q.Where)) || !owners[0].mayLack); {
	case alone:
		domain.From = owners[0].from
	case seek != nil: // its join needs no domain
		return nil
	default:
		domain.From, domain.Where = l.outer.query.From, l.outer.query.Where
	}
	at := sql.Name{Pos: l.Pos}
	if seek != nil {
		q = seek.marked(q)
	}
	over := *q
	over.From = &sql.From{Name: at, Join: &sql.Join{Pos: q.Pos, Type: logical.Inner, Left: &sql.From{Name: at, Query: domain}, Right: q.From}}
	over.Where = sql.And(sql.Rewrite(q.Where, inDomain), ties)
	over.Items = lists.Map(q.Items, func(item sql.Item) sql.Item { return sql.Item{Expr: sql.Rewrite(item.Expr, inDomain), As: item.As} })
	return &over
}

// passesNull reports whether a node is known to be null if a part of it is.
func passesNull(e sql.Expr) bool {
	switch e := e.(type) {
	case *sql.Column, *sql.Cast:
		return true
	case *sql.Binary:
		return e.Op != "AND" && e.Op != "OR" && e.Op != "IS DISTINCT FROM"
	case *sql.Call:
		return slices.Contains([]string{"abs", "date_trunc", "extract", "if_defined", "lower", "upper"}, e.Name)
	}
	return false
}
