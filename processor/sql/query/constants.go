package query

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/times"
)

// Parameters and the functions of the session are written into the expressions as constants, so each run translates the query again. That
// costs a fraction of a millisecond, and lets a parameter stand wherever a constant must: as a pattern, a zone or a unit.

// maxParams is the protocol's limit.
const maxParams = 1<<16 - 1

// maxWritten bounds the bytes of parameters in all places where they are written.
const maxWritten = 16 << 20

var (
	textType = sqltype.Type{Kind: sqltype.Text}
	timeType = sqltype.Type{Kind: sqltype.Timestamptz}
	boolType = sqltype.Type{Kind: sqltype.Bool}
	intType  = sqltype.Type{Kind: sqltype.Int}
)

// standIns has what takes the place of a parameter while a query is described. One of the texts fits each place that wants a constant.
var standIns = map[sqltype.Kind][]scalar.Expr{
	sqltype.Int:  {scalar.Whole(1)},
	sqltype.Text: {scalar.Quoted(""), scalar.Quoted("UTC"), scalar.Quoted("second")},
}

// maxRefused bounds the places for which the first stand-in does not fit, since each costs another translation.
const maxRefused = 32

// describe finds the types of the query's parameters and columns.
func (q *Query) describe(ctx context.Context) error {
	refused := map[sql.Pos]int{}
	plan := func() (*table, error) {
		for {
			texts := map[sql.Pos]bool{}
			describing := func() *planner {
				p := q.planner(ctx, Session{})
				p.refused, p.texts = refused, texts
				return p
			}
			plan, err := (*table)(nil), describing().bind()
			if err == nil {
				plan, err = describing().described()
			}
			at, ok := errors.AsType[*sql.Error](err)
			if !ok || !texts[at.Pos] || refused[at.Pos] == len(standIns[sqltype.Text])-1 || len(refused) > maxRefused {
				return plan, err
			}
			refused[at.Pos]++
		}
	}
	p, err := plan()
	if err == nil && len(q.Params) > 0 { // again, since a parameter may have got its type after its first use
		for i, t := range q.Params {
			if t.Kind == sqltype.Unknown {
				q.Params[i] = textType
			}
		}
		p, err = plan()
	}
	if err != nil {
		return err
	}
	q.mixes = p.mixes
	result := q.plan.Columns()
	for i, c := range p.columns {
		c.Type = c.Type.Declared()
		if pgcatalog.IsReference(c.Type) {
			c.Type = textType
		}
		if c.Type.Kind == sqltype.Decimal && len(q.Params) > 0 {
			c.Type.Scale = -1 // it may depend on a parameter's value
		}
		q.Columns = append(q.Columns, c)
		result[i].Type = c.Type
	}
	return nil
}

// described returns the table of the query's plan, which can't run.
func (p *planner) described() (*table, error) {
	defer p.memory.release()
	return p.table(p.plan, surroundings{})
}

// literal counts a constant, and reads those that only queries have: arrays, and names that stand for numbers of the catalog.
func (s scope) literal(e *sql.Literal, want sqltype.Type) (x scalar.Expr, ok bool, err error) {
	s.literals += len(e.Text) + 1
	switch {
	case s.literals > sql.MaxConstantBytes:
		err = sql.TooManyConstants(e)
	case e.Kind == sql.String && want.Is(sqltype.ArrayForm):
		x, err = s.arrayLiteral(e, want)
	case e.Kind == sql.String && pgcatalog.IsReference(want):
		x, err = s.reference(e, want)
	default:
		return x, false, nil
	}
	return x, true, err
}

func (l *level) param(e *sql.Param, want sqltype.Type) (scalar.Expr, error) {
	p := l.planner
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
		if v.Kind() == crdt.KindList {
			return l.list(v, p.Params[i]), nil
		}
		return constant(e, v, p.Params[i])
	}
	for len(p.Params) <= i {
		p.Params = append(p.Params, sqltype.Type{})
	}
	t := &p.Params[i]
	if t.Kind == sqltype.Unknown {
		*t = want.Declared()
	}
	if t.Kind == sqltype.Decimal {
		t.Scale = -1
	}
	if t.IsTime() {
		t.Micros = !t.IsDate()
	}
	if t.IsInterval() || t.IsJSON() {
		return scalar.Null.As(*t), nil
	}
	p.texts[e.Pos] = t.Base() == sqltype.Text
	if tries := standIns[t.Base()]; tries != nil {
		return tries[p.refused[e.Pos]].As(*t), nil
	}
	return scalar.Null.As(*t), nil
}

// constant writes a value of a type as an expression.
func constant(at sql.Node, v crdt.Value, t sqltype.Type) (scalar.Expr, error) {
	var kind sqltype.Kind
	switch v.Kind() {
	case crdt.KindNull:
		return scalar.Null.As(t), nil
	case crdt.KindText:
		if !t.IsTime() {
			return scalar.Quoted(v.Text()).As(t), nil
		}
		t.Micros = true
		return scalar.Call("timestamp_us", t, scalar.Quoted(v.Text())), nil
	case crdt.KindBool:
		kind = sqltype.Bool
	case crdt.KindInt:
		kind = sqltype.Int
	case crdt.KindFloat:
		kind = sqltype.Float
	default:
		kind = sqltype.Decimal
	}
	none := func(sql.Expr, sqltype.Type) (scalar.Expr, bool, error) { return scalar.Expr{}, false, nil }
	return scalar.Translate(&sql.Literal{Pos: at.Place(), Kind: sql.String, Text: string(v.AppendJSON(nil))}, sqltype.Type{Kind: kind}, none)
}

// ofSession returns what a function without arguments says of the session, or null if there is no such function.
func (p *planner) ofSession(function string) (crdt.Value, sqltype.Type) {
	s := p.session
	local := time.UnixMilli(times.ToLocal(s.Now.UnixMilli(), cmp.Or(s.Zone, time.UTC)))
	switch function {
	case "now", "current_timestamp", "transaction_timestamp", "statement_timestamp", "clock_timestamp":
		return Time(s.Now.UnixMilli()), timeType
	case "current_date":
		return Time(local.Truncate(24 * time.Hour).UnixMilli()), sqltype.Of(sqltype.Date)
	case "localtimestamp":
		return Time(local.UnixMilli()), sqltype.Of(sqltype.Timestamp)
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
		return crdt.Text(pgcatalog.Public), textType
	}
	return crdt.Null(), sqltype.Type{}
}

// setting translates current_setting of a constant as a constant.
func (s scope) setting(c *sql.Call) (scalar.Expr, error) {
	x, err := s.function(c, pgcatalog.Functions[c.Name])
	if err != nil || !s.running {
		return scalar.Quoted("UTC"), err // it may be used as a zone
	}
	t, err := s.compile(x, c)
	if err != nil {
		return x, err
	}
	v, err := t.eval(nil)
	if err != nil {
		return x, err
	}
	return constant(c, v, textType)
}

// evaluate returns the value of an expression that reads no row. While the query is described that is null. what names its place.
func (p *planner) evaluate(e sql.Expr, want sqltype.Type, what string) (crdt.Value, error) {
	t, err := p.level(surroundings{}).constants().typed(e, want, what)
	if err != nil || !p.running {
		return crdt.Null(), err
	}
	return t.eval(nil)
}
