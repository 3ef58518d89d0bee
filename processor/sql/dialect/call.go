package dialect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/meaning"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// call is part for a call.
func (sc *scope) call(c *sql.Call) (none meaning.Typed) {
	switch f := sc.functions[c.Name]; {
	case f != nil:
		return sc.ownCall(f, c)
	case c.Over != nil && c.Over.OrderBy != nil:
		return sc.ordered(c)
	case slices.Contains(clocks, c.Name):
		return sc.stamp(c)
	case c.Name == "unnest" && len(c.Args) == 1:
		x := sc.unnested(c.Args[0])
		return meaning.Typed{Expr: &sql.Call{Pos: c.Pos, Name: c.Name, Args: []sql.Expr{x.Expr}}, Type: x.Type.Element()}
	case (c.Name == "convert_from" || (c.Name == "decode" && sc.isFlink())) && len(c.Args) == 2 && isUTF8(c.Args[1]):
		if x := sc.expr(c.Args[0]); x.Type.String() == "text" { // see bytesAsText
			return must(sc.Decode(x))
		}
	case c.Name == "unix_timestamp" && len(c.Args) == 0 && sc.isFlink():
		return meaning.Typed{Expr: sql.Fill(c, "div(unix_millis($1), 1000)", sc.stamp(c).Expr), Type: sc.typeNamed("bigint")}
	case boundCall.MatchString(c.Name):
		return sc.groupBound(c)
	}
	return none
}

// ordered translates a call whose OVER has an order. Flink's streams have their own rules for rows of equal time.
func (sc *scope) ordered(c *sql.Call) meaning.Typed {
	by := sc.columnOf(c.Over.OrderBy[0].Expr)
	sc.noteOrder(c, by)
	switch frame := c.Over.Frame; {
	case !sc.isFlink() || sc.batch || len(c.Over.OrderBy) > 1:
	case c.Name == "lag":
		return sc.flinkLag(c, by)
	case by.isArrival() && scalar.IsAggregate(c) && (frame == nil || (frame.Range && frame.From.Side < 0 && frame.From.Distance == nil && frame.To.Side == 0)):
		// Each row is computed as it arrives, so it has no peers.
		c = new(*c)
		c.Over = new(*c.Over)
		c.Over.Frame = &sql.Frame{Pos: c.Over.Pos, From: sql.Bound{Side: -1}}
	}
	return sc.rewrite(c, c)
}

func (sc *scope) flinkLag(c *sql.Call, by *column) meaning.Typed {
	x := sc.rewrite(c, c)
	sc.count(c, x.Type.Size())
	if !by.isArrival() {
		sc.note(c, "replaced: LAG: the order of arrival among rows of equal time by that of the log. As in Flink, all get the value of the last one")
		x = must(sc.LagOfLastPeer(x))
	}
	if len(c.Args) == 3 && !hasPart(c.Args[2], isColumnOrNull) {
		x = must(sc.LagNotNull(x))
	}
	return x
}

func isColumnOrNull(e sql.Expr) bool {
	_, isColumn := e.(*sql.Column)
	return isColumn || sql.Equal(e, &sql.Literal{})
}

func isUTF8(e sql.Expr) bool {
	l, ok := e.(*sql.Literal)
	return ok && strings.EqualFold(strings.ReplaceAll(l.Text, "-", ""), "utf8")
}

// unnested translates the argument of UNNEST. RisingWave would take all levels of an array apart, and Watershed takes one.
func (sc *scope) unnested(e sql.Expr) meaning.Typed {
	x := sc.expr(e)
	if x.Type.IsHeaders() {
		refuse(e, meaning.HeaderAdvice, "UNNEST of headers is not supported")
	}
	if !sc.isFlink() && x.Type.Element().IsArray() {
		refuse(e, "an array of single values or of structs", "UNNEST of an array of arrays is not supported")
	}
	return x
}

// ownCall translates a call of a function that the script creates. One in SQL is written out, with the meaning of the script's engine.
func (sc *scope) ownCall(f *sql.CreateFunction, c *sql.Call) meaning.Typed {
	name := strict.Shorten(f.Name.Written)
	switch {
	case f.Body == nil && f.Call == nil:
		refuse(c, fmt.Sprintf("a processor that serves it, and in line %d: CREATE FUNCTION %s(x STRING) RETURNS STRING AS 'processor.function'", f.Line, name),
			"the function %s is code for another engine", name)
	case len(c.Args) != len(f.Takes) || c.Over != nil || c.Filter != nil || c.Distinct || c.OrderBy != nil:
		refuse(c, "a plain call", "the function %s takes %d arguments", name, len(f.Takes))
	}
	sc.measureType(c, sql.Type{Parts: f.Takes})
	sc.measureType(c, f.Returns)
	body := &scope{result: sc.result, takes: f.Takes}
	for i, arg := range c.Args {
		body.arguments = append(body.arguments, must(sc.Assign(sc.expr(arg), f.Takes[i].Type)))
	}
	if f.Body != nil {
		defer sc.enter(c)()
		return must(sc.Assign(body.expr(f.Body), f.Returns))
	}
	if !slices.Contains(sc.statements, sql.Statement(f)) {
		for i := range f.Table {
			f.Table[i].Name = sc.spelled(f.Table[i].Name)
		}
		sc.statements = append(sc.statements, f)
	}
	args := lists.Map(body.arguments, func(x meaning.Typed) sql.Expr { return x.Expr })
	return meaning.Typed{Expr: &sql.Call{Pos: c.Pos, Name: c.Name, Args: args}, Type: sc.Engine.TypeOf(f.Returns)}
}
