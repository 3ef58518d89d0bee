package query

import (
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// call translates the functions that only reads have. It reports whether c is one.
func (s scope) call(c *sql.Call) (x scalar.Expr, ok bool, err error) {
	f, ofCatalog := pgcatalog.Functions[c.Name]
	switch v, t := s.ofSession(c.Name); {
	case c.Over != nil:
		x, err = s.windows.add(c)
	case isAggregate(c) || isGrouping(c):
		err = sql.Errorf(c, sql.WrongGrouping, "aggregates in the select list and in HAVING, and not inside each other", "aggregate function %s is not allowed here", c.Name)
	case windowFunctions[c.Name].usage != "":
		err = sql.Errorf(c, sql.WrongWindow, "OVER (ORDER BY ...) after it", "%s needs OVER", c.Name)
	case isSeries(c):
		x, err = s.sets.add(c)
	case c.Name == "current_setting" && !slices.ContainsFunc(c.Args, func(e sql.Expr) bool { return logical.HasPart(e, isComputed) }):
		x, err = s.setting(c)
	case c.Name == logical.RowInJSON || c.Name == logical.RowInJSONB:
		x, err = s.rowInJSON(c)
	case c.Name == "set_config":
		x, err = s.function(c, pgcatalog.Function{Takes: []sqltype.Type{textType, textType, boolType}, Gives: textType, Call: s.setConfig})
	case c.Name == "pg_typeof" && len(c.Args) == 1:
		x, err = s.translate(c.Args[0], sqltype.Type{})
		x = scalar.Quoted(pgcatalog.TypeOf(x.Type).Name)
	case !v.IsNull() && len(c.Args) == 0:
		x, err = constant(c, v, t)
	case ofCatalog:
		x, err = s.function(c, f)
	default:
		declared, err := s.declared(c)
		if declared == nil {
			return x, err != nil, err
		}
		x, err = s.inline(declared, c)
		return x, true, err
	}
	return x, true, err
}

// isComputed reports whether a node may need a row.
func isComputed(e sql.Expr) bool {
	return logical.IsColumn(e) || is[*sql.Call](e) || is[*sql.Subquery](e)
}

// argument translates an argument of a type, or of any for the zero Type. A float stands for every number.
func (s scope) argument(c *sql.Call, e sql.Expr, want sqltype.Type) (*term, error) {
	if want.Kind == sqltype.Unknown {
		return s.result(e)
	}
	t, err := s.term(e, want)
	if err != nil {
		return nil, err
	}
	switch has := t.Type.Base(); {
	case has == sqltype.Any, want.Kind == sqltype.Float && (has == sqltype.Int || has == sqltype.Float || has == sqltype.Decimal):
		t.Type = want
	case has != want.Base():
		return nil, sql.Errorf(e, sql.WrongType, sql.CastOrOther, "an argument of %s must be %s, not %s", c.Name, want, t.Type)
	case has == sqltype.Text:
		t.Type = want
	}
	return t, nil
}

func (s scope) function(c *sql.Call, f pgcatalog.Function) (scalar.Expr, error) {
	if len(c.Args) > len(f.Takes) || len(c.Args) < len(f.Takes)-f.Optional || c.Distinct || c.Filter != nil || c.OrderBy != nil {
		return scalar.Expr{}, sql.Errorf(c, sql.UnknownFunction, "", "function %s does not exist for these arguments", c.Name)
	}
	args, err := each(upTo(len(c.Args)), func(i int) (*term, error) {
		if f.Prints {
			return s.result(castTo("text", c.Args[i]))
		}
		return s.argument(c, c.Args[i], f.Takes[i])
	})
	if err != nil {
		return scalar.Expr{}, err
	}
	return s.callOf(c, c.Name, f, args...), nil
}

func (s scope) callOf(at sql.Node, name string, f pgcatalog.Function, args ...*term) scalar.Expr {
	return s.apply(name, f.Gives, args, func(values []crdt.Value) (crdt.Value, error) {
		if i := slices.IndexFunc(values, crdt.Value.IsNull); i == 0 || (i > 0 && !f.Nulls) {
			return crdt.Null(), nil
		}
		v, err := f.Call(s.catalog, values)
		if e, ok := errors.AsType[*sql.Error](err); ok {
			return v, sql.Errorf(at, e.Code, e.Expected, "%s", e.What)
		}
		if len(v.Text()) > maxValueBytes {
			return v, valueTooLarge(at)
		}
		return v, err
	})
}

func (p *planner) setConfig(_ *pgcatalog.Catalog, args []crdt.Value) (crdt.Value, error) {
	if p.session.Set == nil {
		return crdt.Null(), sql.Errorf(p.sel, sql.Unsupported, "", "there are no settings here")
	}
	value, err := p.session.Set(args[0].Text(), args[1].Text(), args[2].Bool())
	return crdt.Text(value), err
}

// cast translates the casts of parameters and constants to arrays, and those to and from the types of the catalog. It reports whether e is one.
func (s scope) cast(e *sql.Cast) (x scalar.Expr, ok bool, err error) {
	to, ofCatalog := pgcatalog.CastTarget(e.To.Name)
	switch {
	case e.Try:
		return x, false, nil
	case e.To.Name == "array" && e.To.Parts[0].Type.Parts == nil && (isUntyped(e.X) || isOfCatalog(e.To.Parts[0].Type)):
		x, err = s.castArray(e)
	case ofCatalog:
		x, err = s.reference(e.X, to)
	case s.isReference(e.X) && slices.Contains([]string{"text", "name", "varchar", "character varying"}, e.To.Name):
		x, err = s.nameOfReference(e.X)
	default:
		return x, false, nil
	}
	return x, true, err
}

func isOfCatalog(t sql.Type) bool {
	_, ok := pgcatalog.CastTarget(t.Name)
	return ok
}

// isReference reports whether an expression is a number of the catalog that is shown as a name.
func (s scope) isReference(e sql.Expr) bool {
	switch e := e.(type) {
	case *sql.Cast:
		to, _ := pgcatalog.CastTarget(e.To.Name)
		return pgcatalog.IsReference(to)
	case *sql.Call:
		return pgcatalog.IsReference(pgcatalog.Functions[e.Name].Gives)
	}
	column := s.slotOf(e)
	return column != nil && pgcatalog.IsReference(column.Type)
}

func (s scope) nameOfReference(e sql.Expr) (scalar.Expr, error) {
	t, err := s.result(e)
	if err != nil {
		return scalar.Expr{}, err
	}
	return s.apply("name of "+t.Type.Alias, textType, []*term{t}, func(args []crdt.Value) (crdt.Value, error) { return s.catalog.NameOf(t.Type, args[0]) }), nil
}

// reference casts a name or a number to a type of the catalog.
func (s scope) reference(e sql.Expr, to sqltype.Type) (scalar.Expr, error) {
	want := textType
	if !pgcatalog.IsReference(to) {
		want = to
	}
	t, err := s.term(e, want)
	switch {
	case err != nil:
		return scalar.Expr{}, err
	case t.Type.Kind == sqltype.Int && to.Kind == sqltype.Int:
		return t.As(to), nil
	}
	t.Type = textType
	return s.callOf(e, "to "+to.Alias, pgcatalog.Cast(to), t), nil
}
