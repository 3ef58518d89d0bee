package bind

import (
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// function is a CREATE FUNCTION.
type function struct {
	*sql.CreateFunction
	open bool // its body is being bound
}

func (b *binder) defineFunction(f *sql.CreateFunction) {
	name := f.Name.Text
	if b.functions[name] != nil || scalar.IsAggregate(&sql.Call{Name: name, Declared: true}) {
		fail(sql.Errorf(f.Name, sql.WrongValue, "another name", "function %q already exists", name))
	}
	for _, o := range f.Options {
		if path := strings.Join(o.Path, "."); path != "version" && (path != "gives" || f.Table != nil) {
			fail(sql.Errorf(o, sql.WrongValue, "version; or gives, for the name of a single result", "a function has no option %s", strict.Shorten(path)))
		}
	}
	b.functions[name] = &function{CreateFunction: f}
	if f.Call != nil && f.Table == nil {
		b.Functions[name] = f
	}
}

// ownCall binds a call of a declared function. One in SQL is replaced by its body.
func (sc *scope) ownCall(f *function, call *sql.Call) sql.Expr {
	bound := sc.arguments(f, call)
	switch {
	case f.Table != nil:
		refuse(call, "it after FROM: LATERAL TABLE("+call.Name+"(...))", "%s returns a table", call.Name)
	case f.Call != nil:
		return bound
	case f.open:
		refuse(call, "", "%s calls itself", call.Name)
	}
	parameters := new(relation)
	for i, def := range f.Takes {
		parameters.items = append(parameters.items, sql.Item{Expr: bound.Args[i], As: def.Name})
	}
	f.open = true
	body := (&scope{binder: sc.binder, names: namespace{parameters}}).record(sql.CopyInZone(f.Body, call.Zone))
	f.open = false
	return &sql.Cast{Pos: call.Pos, X: body, To: f.Returns}
}

// arguments returns a call whose arguments are bound, and have the types of the parameters.
func (sc *scope) arguments(f *function, call *sql.Call) *sql.Call {
	if len(call.Args) != len(f.Takes) || call.Distinct || call.Filter != nil || call.OrderBy != nil || call.Over != nil {
		names := lists.Map(f.Takes, func(def sql.ColumnDef) string { return def.Name.Written })
		fail(sql.Errorf(call, sql.UnknownFunction, call.Name+"("+strings.Join(names, ", ")+")", "function %s does not exist for these arguments", call.Name))
	}
	bound := &sql.Call{Pos: call.Pos, Name: call.Name, Declared: true}
	for i, arg := range call.Args {
		bound.Args = append(bound.Args, &sql.Cast{Pos: arg.Place(), X: sc.expr(arg), To: f.Takes[i].Type})
	}
	return bound
}

// resultType returns the type of what a processor's function gives.
func resultType(declared sql.Type) (sqltype.Type, error) {
	t, err := scalar.ColumnType(declared)
	return scalar.AsDeclared(t, declared), err
}

// tableFunction joins the rows that a function returns to the operand's, and returns their columns.
func (o *operand) tableFunction(from *sql.From) []sql.Item {
	f := o.functions[from.Call.Name]
	switch {
	case f == nil || f.Table == nil:
		fail(sql.Errorf(from.Call, sql.UnknownFunction, "UNNEST, or a CREATE FUNCTION with RETURNS TABLE", "table function %q does not exist", strict.Shorten(from.Call.Name)))
	case from.Ordinality:
		refuse(from.Call, "a number among its columns", "WITH ORDINALITY of a function is not supported")
	}
	n := &logical.TableFunction{Pos: from.Call.Pos, Input: o.node, Function: f.CreateFunction, Call: o.scope().arguments(f, from.Call)}
	for _, def := range f.Table {
		t, err := resultType(def.Type)
		check(err)
		n.Gives = append(n.Gives, o.newColumn(def.Name, t))
	}
	o.node = n
	return itemsOf(n, n.Gives)
}
