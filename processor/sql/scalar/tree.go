package scalar

import (
	"math"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Expr is a translated expression: a tree of what a job file with `nulls: sql` can write, whose parts know their place in the SQL.
type Expr struct {
	root *part
	Type Type
}

// part is a node of the tree. It never changes, so trees share their parts.
type part struct {
	form form
	name string
	path []string // of a field
	args []*part
	at   sql.Pos // zero: that of the part around it
	size int     // its bytes in print, in which a shared part counts each time
	days *part   // of an interval, if they may differ from its whole periods of 24 hours; not printed
	note string  // a warning; not printed
}

type form uint8

const (
	wordForm   form = iota // name is null, true or false
	numberForm             // name has its digits and sign
	textForm               // name is its value
	fieldForm
	callForm   // name is the function
	prefixForm // name is ! or -
	infixForm  // name is the operator
	choiceForm // args are the condition and the two branches
	indexForm  // args are a list and the number of an item
	listForm   // after in
)

func build(f form, name string, typ Type, args ...Expr) Expr {
	p := &part{form: f, name: name, args: lists.Map(args, func(x Expr) *part { return x.root })}
	return Expr{p.measured(), typ}
}

// The constants that are words. Null has no type.
var (
	Null  = build(wordForm, "null", Type{})
	True  = build(wordForm, "true", boolean)
	False = build(wordForm, "false", boolean)
)

// Field returns the expression that reads a field, or a member of one.
func Field(typ Type, path ...string) Expr {
	p := &part{form: fieldForm, path: path}
	return Expr{p.measured(), typ}
}

// Call returns a call of a job file's function.
func Call(name string, typ Type, args ...Expr) Expr { return build(callForm, name, typ, args...) }

// Infix returns two operands with an operator of a job file between them.
func Infix(x Expr, op string, y Expr, typ Type) Expr { return build(infixForm, op, typ, x, y) }

// Not negates a condition.
func Not(x Expr) Expr { return build(prefixForm, "!", boolean, x) }

// IsNull returns the condition that x is null.
func IsNull(x Expr) Expr { return Call("isnull", boolean, x) }

// Choice returns x where a condition is true, and y elsewhere.
func Choice(condition, x, y Expr, typ Type) Expr { return build(choiceForm, "", typ, condition, x, y) }

// Quoted returns a constant text.
func Quoted(s string) Expr { return build(textForm, s, Type{Kind: Text}) }

// Whole returns a constant integer.
func Whole(n int64) Expr {
	if n == math.MinInt64 { // its digits are no integer without the sign
		return Infix(Whole(n+1), "-", Whole(1), Type{Kind: Int})
	}
	return build(numberForm, strconv.FormatInt(n, 10), Type{Kind: Int, Narrow: n == int64(int32(n))})
}

// negative returns -x. That of a positive constant is a constant.
func negative(x Expr) Expr {
	if x.root.form == numberForm && x.root.level() == levelAtom {
		return build(numberForm, "-"+x.root.name, x.Type)
	}
	return build(prefixForm, "-", x.Type, x)
}

// item returns an item of a list, counted from 0.
func item(list, i Expr) Expr { return build(indexForm, "", Type{Kind: Any}, list, i) }

// fromZero turns a position that counts from 1 into one that counts from 0.
func fromZero(x Expr) Expr {
	if n, ok := integer(x); ok {
		return Whole(n - 1)
	}
	return Infix(x, "-", Whole(1), x.Type)
}

// As returns the same expression with another type.
func (x Expr) As(typ Type) Expr { return Expr{x.root, typ} }

// Under returns the expression with a name before each of its fields, as a join reads those of a source.
func (x Expr) Under(name string) Expr { return Expr{x.root.under(name), x.Type} }

func (p *part) under(name string) *part {
	q := &part{form: p.form, name: p.name, at: p.at, note: p.note, args: lists.Map(p.args, func(arg *part) *part { return arg.under(name) })}
	if p.form == fieldForm {
		q.path = append([]string{name}, p.path...)
	}
	if p.days != nil {
		q.days = p.days.under(name)
	}
	return q.measured()
}

// placed returns x at a place of the SQL, unless it has one. A constant can't fail, and long lists of them would fill a source map.
func (x Expr) placed(at sql.Pos) Expr {
	if constant := x.root.form < fieldForm; !constant && x.root.at == (sql.Pos{}) {
		x.root = new(*x.root)
		x.root.at = at
	}
	return x
}

// IsZero reports whether there is no expression, but at most a type.
func (x Expr) IsZero() bool { return x.root == nil }

// Equal reports whether two expressions compute the same, whatever their types and places are.
func (x Expr) Equal(y Expr) bool { return x.root.equal(y.root) }

func (p *part) equal(q *part) bool {
	if p == q || p == nil || q == nil {
		return p == q
	}
	return p.form == q.form && p.name == q.name && slices.Equal(p.path, q.path) && slices.EqualFunc(p.args, q.args, (*part).equal)
}

// Path returns the names of the field that the expression is, or nil if it is anything else.
func (x Expr) Path() []string { return x.root.path }

// integer returns the value of an integer constant.
func integer(x Expr) (int64, bool) {
	if x.root.form != numberForm {
		return 0, false
	}
	n, err := strconv.ParseInt(x.root.name, 10, 64)
	return n, err == nil
}

// text returns the value of a constant text.
func text(x Expr) (string, bool) {
	if x.root.form != textForm {
		return "", false
	}
	return x.root.name, true
}

// argumentOf returns the first argument, without its type, if x is a call of a function.
func argumentOf(function string, x Expr) (Expr, bool) {
	if x.root.form != callForm || x.root.name != function {
		return Null, false
	}
	return Expr{root: x.root.args[0]}, true
}
