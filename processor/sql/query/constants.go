package query

import (
	"context"
	"errors"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Parameters and the functions of the session are written into the expressions as constants, so each run translates the query again. That
// costs a fraction of a millisecond, and lets a parameter stand wherever a constant must: as a pattern, a zone or a unit.

// maxParams is the protocol's limit.
const maxParams = 1<<16 - 1

// maxWritten bounds the bytes of parameters in all places where they are written.
const maxWritten = 16 << 20

var (
	textType = scalar.Type{Kind: scalar.Text}
	timeType = scalar.Type{Kind: scalar.Time}
	boolType = scalar.Type{Kind: scalar.Bool}
	intType  = scalar.Type{Kind: scalar.Int}
)

// standIns has what takes the place of a parameter while a query is described. One of the texts fits each place that wants a constant.
var standIns = map[scalar.Kind][]scalar.Expr{
	scalar.Int:  {scalar.Whole(1)},
	scalar.Text: {scalar.Quoted(""), scalar.Quoted("UTC"), scalar.Quoted("second")},
}

// maxRefused bounds the places for which the first stand-in does not fit, since each costs another translation.
const maxRefused = 32

// describe finds the types of the query's parameters and columns.
func (q *Query) describe(ctx context.Context) error {
	refused := map[sql.Pos]int{}
	plan := func() (*plan, error) {
		for {
			p := &planner{Query: q, meter: pace.NewMeter(ctx), refused: refused, texts: map[sql.Pos]bool{}}
			plan, err := p.plan()
			at, ok := errors.AsType[*sql.Error](err)
			if !ok || !p.texts[at.Pos] || refused[at.Pos] == len(standIns[scalar.Text])-1 || len(refused) > maxRefused {
				return plan, err
			}
			refused[at.Pos]++
		}
	}
	p, err := plan()
	if err == nil && len(q.Params) > 0 { // again, since a parameter may have got its type after its first use
		for i, t := range q.Params {
			if t.Kind == scalar.Unknown {
				q.Params[i] = textType
			}
		}
		p, err = plan()
	}
	if err != nil {
		return err
	}
	for i, it := range p.items {
		t := p.values[i].Type
		c := Column{Name: it.name, Type: scalar.Type{Kind: t.Kind, Scale: t.Scale}}
		if t.Kind == scalar.Decimal && has(it.expr, is[*sql.Param]) {
			c.Type.Scale = -1 // it may depend on the parameter's value
		}
		q.Columns = append(q.Columns, c)
	}
	return nil
}

// constants is the scope in which nothing is read from a row. The other scopes end in it.
func (p *planner) constants(e sql.Expr, want scalar.Type) (scalar.Expr, bool, error) {
	if err := p.meter.Check(); err != nil {
		return scalar.Expr{}, true, err
	}
	switch e := e.(type) {
	case *sql.Literal:
		p.literals += len(e.Text) + 1
		if p.literals > sql.MaxConstantBytes {
			return scalar.Expr{}, true, sql.TooManyConstants(e)
		}
	case *sql.Param:
		x, err := p.param(e, want)
		return x, true, err
	case *sql.Call:
		if e.Name == "current_setting" {
			x, err := p.setting(e)
			return x, true, err
		}
		if v, t := p.ofSession(e.Name); !v.IsNull() && len(e.Args) == 0 {
			x, err := constant(e, v, t)
			return x, true, err
		}
	case *sql.Column:
		return scalar.Expr{}, true, sql.Errorf(e, wrongReference, "a constant or a parameter", "a column can't stand here")
	}
	return scalar.Expr{}, false, nil
}

func (p *planner) param(e *sql.Param, want scalar.Type) (scalar.Expr, error) {
	i := e.Number - 1
	if i < 0 || i >= maxParams || p.running && i >= len(p.args) {
		return scalar.Expr{}, sql.Errorf(e, unknownParam, "", "there is no parameter $%d", e.Number)
	}
	if p.running {
		v, ok := Conform(p.args[i], p.Params[i])
		if !ok {
			return scalar.Expr{}, sql.Errorf(e, sql.WrongType, p.Params[i].String(), "parameter $%d is %s", e.Number, show(v))
		}
		p.written += len(v.Text())
		if p.written > maxWritten {
			return scalar.Expr{}, sql.Errorf(e, sql.TooComplex, "", "the parameters have more than %d MiB in all places where they stand", maxWritten>>20)
		}
		return constant(e, v, p.Params[i])
	}
	for len(p.Params) <= i {
		p.Params = append(p.Params, scalar.Type{})
	}
	t := &p.Params[i]
	if t.Kind == scalar.Unknown {
		t.Kind = want.Kind
	}
	if t.Kind == scalar.Decimal {
		t.Scale = -1
	}
	if t.Kind == scalar.Time {
		return scalar.Null.As(scalar.Type{Kind: scalar.Time, Micros: true}), nil
	}
	p.texts[e.Pos] = t.Kind == scalar.Text
	if tries := standIns[t.Kind]; tries != nil {
		return tries[p.refused[e.Pos]].As(*t), nil
	}
	return scalar.Null.As(*t), nil
}

// constant writes a value of a type as an expression.
func constant(at sql.Node, v crdt.Value, t scalar.Type) (scalar.Expr, error) {
	var kind scalar.Kind
	switch v.Kind() {
	case crdt.KindNull:
		return scalar.Null.As(t), nil
	case crdt.KindText:
		if t.Kind != scalar.Time {
			return scalar.Quoted(v.Text()).As(t), nil
		}
		t.Micros = true
		return scalar.Call("timestamp_us", t, scalar.Quoted(v.Text())), nil
	case crdt.KindList:
		return scalar.Expr{}, sql.Errorf(at, sql.Unsupported, "a parameter for each item", "a list is not supported as a parameter")
	case crdt.KindBool:
		kind = scalar.Bool
	case crdt.KindInt:
		kind = scalar.Int
	case crdt.KindFloat:
		kind = scalar.Float
	default:
		kind = scalar.Decimal
	}
	none := func(sql.Expr, scalar.Type) (scalar.Expr, bool, error) { return scalar.Expr{}, false, nil }
	return scalar.Translate(&sql.Literal{Pos: at.Place(), Kind: sql.String, Text: string(v.AppendJSON(nil))}, scalar.Type{Kind: kind}, none)
}

// ofSession returns what a function without arguments says of the session, or null if there is no such function.
func (p *planner) ofSession(function string) (crdt.Value, scalar.Type) {
	s := p.session
	switch function {
	case "now", "current_timestamp", "localtimestamp", "transaction_timestamp", "statement_timestamp", "clock_timestamp":
		return Time(s.Now.UnixMilli()), timeType
	case "current_date":
		return Time(s.Now.Truncate(24 * time.Hour).UnixMilli()), timeType
	case "version":
		return crdt.Text(s.Version), textType
	case "current_user", "session_user", "current_role", "user":
		return crdt.Text(s.User), textType
	case "current_database", "current_catalog":
		return crdt.Text(s.Database), textType
	case "pg_is_in_recovery":
		return crdt.Bool(false), boolType
	case "pg_advisory_unlock_all": // pools send it; there are no locks
		return crdt.Text(""), textType
	case "current_schema":
		return crdt.Text(schema), textType
	}
	return crdt.Null(), scalar.Type{}
}

// setting translates current_setting(name) and current_setting(name, missing_ok).
func (p *planner) setting(c *sql.Call) (scalar.Expr, error) {
	if len(c.Args) != 1 && len(c.Args) != 2 {
		return scalar.Expr{}, sql.Errorf(c, sql.UnknownFunction, "current_setting('name')", "current_setting with %d arguments", len(c.Args))
	}
	name, err := p.evaluate(c.Args[0], textType, "the name of a setting")
	mayLack := crdt.Null()
	if err == nil && len(c.Args) == 2 {
		mayLack, err = p.evaluate(c.Args[1], boolType, "argument 2 of current_setting")
	}
	switch {
	case err != nil:
		return scalar.Expr{}, err
	case !p.running:
		return constant(c, crdt.Text("UTC"), textType) // it may be used as a zone
	case p.session.Setting != nil:
		if value, ok := p.session.Setting(name.Text()); ok {
			return constant(c, crdt.Text(value), textType)
		}
	}
	if name.IsNull() || mayLack.Bool() {
		return constant(c, crdt.Null(), textType)
	}
	return scalar.Expr{}, sql.Errorf(c, unknownSetting, "", "there is no setting %q", strict.Shorten(name.Text()))
}

// evaluate returns the value of an expression that reads no row. While the query is described that is null. what names its place.
func (p *planner) evaluate(e sql.Expr, want scalar.Type, what string) (crdt.Value, error) {
	t, err := p.typed(e, want, p.constants, what)
	if err != nil || !p.running {
		return crdt.Null(), err
	}
	return t.eval(nil)
}
