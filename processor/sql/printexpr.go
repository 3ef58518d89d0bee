package sql

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/internal/interval"
	"github.com/watershed-db/watershed/internal/lists"
)

// How tightly the forms of expressions bind.
const (
	bindsOr = iota + 1
	bindsAnd
	bindsNot
	bindsTest
	bindsJoined
	bindsSum
	bindsProduct
	bindsSign
	bindsOperand
)

// chained has the operators that group to the left.
var chained = map[string]int{
	"OR": bindsOr, "AND": bindsAnd, "||": bindsJoined, "->": bindsJoined, "->>": bindsJoined, "~": bindsJoined, "~*": bindsJoined,
	"@>": bindsJoined, "<@": bindsJoined, "&&": bindsJoined, "?": bindsJoined, "?|": bindsJoined, "?&": bindsJoined,
	"&": bindsJoined, "|": bindsJoined, "#": bindsJoined, "^@": bindsJoined, "<<": bindsJoined, "<<=": bindsJoined, ">>=": bindsJoined,
	"+": bindsSum, "-": bindsSum, "*": bindsProduct, "/": bindsProduct, "%": bindsProduct,
}

func (p printer) expr(e Expr) string { return p.operand(e, 0) }

// operand returns an expression, in parentheses if it binds less tightly than its place needs.
func (p printer) operand(e Expr, needs int) string {
	s, binds := p.operation(e)
	if binds < needs {
		return "(" + s + ")"
	}
	return s
}

func (p printer) operation(e Expr) (_ string, binds int) {
	switch e := e.(type) {
	case *Unary:
		return p.unary(e)
	case *Binary:
		if binds := chained[e.Op]; binds != 0 {
			return p.operand(e.X, binds) + " " + e.Op + " " + p.operand(e.Y, binds+1), binds
		}
		if e.Op == "= ANY" {
			return p.operand(e.X, bindsJoined) + " = ANY ((" + p.expr(e.Y) + "))", bindsTest // ARRAY[a, b] alone would be read as IN
		}
		if e.Op == "^" || e.Op == "AT TIME ZONE" {
			return p.operand(e.X, bindsOperand) + " " + e.Op + " " + p.operand(e.Y, bindsOperand), bindsProduct
		}
		return p.operand(e.X, bindsJoined) + " " + e.Op + " " + p.operand(e.Y, bindsJoined), bindsTest
	case *In:
		return p.operand(e.X, bindsJoined) + " IN (" + commas(e.List, p.expr) + ")", bindsTest
	case *Subquery:
		if e.In != nil {
			return p.operand(e.In, bindsJoined) + " IN " + p.queryOf(e), bindsTest
		}
	case *Quantified:
		return p.operand(e.X, bindsJoined) + " " + e.Op + when(e.All, " ALL") + when(!e.All, " ANY") + " (" + p.expr(e.Of) + ")", bindsTest
	case *Literal:
		if e.Kind == Number && strings.HasPrefix(e.Text, "-") {
			return e.Text, bindsSign
		}
	}
	return p.primary(e), bindsOperand
}

func (p printer) unary(e *Unary) (_ string, binds int) {
	switch e.Op {
	case "-", "+":
		return e.Op + p.operand(e.X, bindsOperand), bindsSign
	case "NOT":
		if test, ok := e.X.(*Unary); ok && strings.HasPrefix(test.Op, "IS ") {
			return p.operand(test.X, bindsJoined) + " IS NOT" + strings.TrimPrefix(test.Op, "IS"), bindsTest
		}
		return "NOT " + p.operand(e.X, bindsJoined), bindsNot
	}
	return p.operand(e.X, bindsJoined) + " " + e.Op, bindsTest
}

// primary returns an expression that needs no parentheses, or "" for nil.
func (p printer) primary(e Expr) string {
	switch e := e.(type) {
	case *Literal:
		return [...]string{Null: "NULL", Bool: e.Text, Number: e.Text, String: quote(e.Text)}[e.Kind]
	case *Interval:
		return spellInterval(e)
	case *Column:
		return strings.Join(lists.Map(e.Path, spell), ".")
	case *Ref:
		return fmt.Sprint(e.To)
	case *Star:
		return when(e.Of.Text != "", spell(e.Of)+".") + "*"
	case *Param:
		return fmt.Sprint("$", e.Number)
	case *Subquery:
		return when(e.Exists, "EXISTS ") + when(e.Array, "ARRAY") + p.queryOf(e)
	case *Case:
		var b strings.Builder
		for i := range e.When {
			b.WriteString(" WHEN " + p.expr(e.When[i]) + " THEN " + p.expr(e.Then[i]))
		}
		return "CASE" + b.String() + optional(" ELSE ", p.expr(e.Else)) + " END"
	case *Cast:
		return when(e.Try, "TRY_") + "CAST(" + p.expr(e.X) + " AS " + e.To.String() + ")"
	case *Index:
		if member, ok := e.At.(*Literal); ok && e.Dot {
			return "(" + p.expr(e.X) + ")." + spell(Name{Text: member.Text})
		}
		return p.operand(e.X, bindsOperand) + "[" + p.expr(e.At) + "]"
	case *Call:
		return p.call(e)
	}
	return ""
}

// queryOf returns the query of a subquery. One that has a plan is given by its place, under which EXPLAIN prints that.
func (p printer) queryOf(e *Subquery) string {
	if e.Plan != nil {
		return fmt.Sprintf("(subquery %d:%d)", e.Line, e.Column)
	}
	return p.subquery(e.Query)
}

// quote returns a text as a constant. A file's line ends may be changed, so they are escaped.
func quote(s string) string {
	s = "'" + strings.ReplaceAll(s, "'", "''") + "'"
	if strings.ContainsAny(s, "\r\n") {
		return "E" + strings.NewReplacer(`\`, `\\`, "\r", `\r`, "\n", `\n`).Replace(s)
	}
	return s
}

func spellInterval(i *Interval) string {
	switch {
	case i.Months != 0 && i.Millis != 0:
		return fmt.Sprintf("INTERVAL '%d months %d ms'", i.Months, i.Millis)
	case i.Months != 0:
		return fmt.Sprintf("INTERVAL '%d' MONTH", i.Months)
	}
	unit, _ := lists.Find([]string{"day", "hour", "minute", "second", "millisecond"}, func(unit string) bool { return i.Millis%interval.Units[unit].Millis == 0 })
	return fmt.Sprintf("INTERVAL '%d' %s", i.Millis/interval.Units[unit].Millis, strings.ToUpper(unit))
}

func (p printer) call(c *Call) string {
	name := c.Name
	if !plainWord.MatchString(name) || strings.ToLower(name) != name {
		name = spell(Name{Text: name})
	}
	s := name + "(" + when(c.Distinct, "DISTINCT ") + commas(c.Args, p.expr) + optional(" ORDER BY ", commas(c.OrderBy, p.order)) + ")"
	if IsOrderedSet(c) {
		s = name + "(" + commas(c.Args, p.expr) + ") WITHIN GROUP (ORDER BY " + p.order(c.OrderBy[0]) + ")"
	}
	if c.Filter != nil {
		s += " FILTER (WHERE " + p.expr(c.Filter) + ")"
	}
	o := c.Over
	if o == nil {
		return s
	}
	parts := optional(" PARTITION BY ", commas(o.PartitionBy, p.expr)) + optional(" ORDER BY ", commas(o.OrderBy, p.order))
	if f := o.Frame; f != nil {
		parts += when(f.Range, " RANGE") + when(f.Groups, " GROUPS") + when(!f.Range && !f.Groups, " ROWS") + " BETWEEN " + p.bound(f.From) + " AND " + p.bound(f.To)
	}
	return s + when(o.IgnoreNulls, " IGNORE NULLS") + " OVER (" + strings.TrimPrefix(parts, " ") + ")"
}

func (p printer) bound(b Bound) string {
	if b.Side == 0 {
		return "CURRENT ROW"
	}
	return when(b.Distance == nil, "UNBOUNDED") + p.operand(b.Distance, bindsJoined) + when(b.Side < 0, " PRECEDING") + when(b.Side > 0, " FOLLOWING")
}

// FormatExpr returns an expression as text. A Ref is printed as what it points to.
func FormatExpr(e Expr) string { return printer{}.expr(e) }
