package expr

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Scope says what the names in an expression mean.
type Scope struct {
	What   string // for messages, such as "the record"
	Record bool   // the names are fields of a record; else members of a row
	Raw    bool   // a value may be an untyped text
	Digits bool   // texts may be Debezium's decimals; see loosen
	// Field returns what a name stands for, or what is wrong with it.
	Field func(path []string) (b Binding, problem string)
	// Exact is Field for a name under decimal(x, s), which must not have gone through a float. It may be nil.
	Exact func(path []string) (b Binding, problem string)
	// TimeOf returns a slot that holds the milliseconds of a field's time where its source knows them, as it does of its event time and of
	// a schema's timestamps, and null elsewhere. Microseconds make them a decimal. It may be nil.
	TimeOf func(path []string) (slot int, ok bool)
	// Locate returns the place in the SQL of a character of the expression, from 0. It is nil unless the job was written in SQL.
	Locate func(character int) string
}

// Binding is what a Scope knows of a name. Its members are as in Node.
type Binding struct {
	Slot    int
	Type    Type
	Numbers Numbers
	Scale   int
	Time    bool
	Texts   *crdt.Notation
	Shape   *Shape
	// Declared says that the field has its type even where it is named plainly.
	Declared bool
	// Compute gives the value in place of a Slot, and only when it is needed. No job has it: reads do, for subqueries and the like.
	Compute func(rec []crdt.Value) (crdt.Value, error)
}

// Use says where an expression stands, and what is asked of it there.
type Use struct {
	Where string // for messages, such as sources[0].where
	Scope Scope
	Want  Type // what it must be able to give, beside null
	// NullFails makes an operator or function over null an error. A null fare is neither above 0 nor at most 0, so `fare > 0`
	// fails on it.
	NullFails bool
	// Aggregated says that an aggregate takes the value. A stored text that had no type then comes untyped, as it would from a record.
	Aggregated bool
}

// Checker checks and compiles the expressions of one job.
type Checker struct {
	IsAggregate func(name string) bool // for a hint where one is called as a function
	// SQLNulls makes ==, != and in give null for a null operand, and lets null pass wherever a Use says NullFails.
	SQLNulls bool
	// SQLNumbers keeps the types of integers and floats through arithmetic and choices, and the digits of sums beyond 64 bits.
	SQLNumbers bool
	// Totals names the sums among the members of rows. From the first expression on that reads one, integers beyond 64 bits are decimals
	// in expressions over rows: what is derived from a sum may be read again.
	Totals []string
	// ReadsMicros is set once an expression may read the microseconds of a field's time.
	ReadsMicros bool
	// Interrupt, if set, is called during long searches, which fail if it does. Only one goroutine may then use the programs.
	Interrupt func() error

	listed      int // numbers and texts in lists; see MaxListItems
	patterns    int // see MaxPatterns
	readsTotals bool
	matchers    map[string]*matcher // by pattern; see sharedMatcher
}

// MaxProblems bounds what is reported of one expression, since an inner error often causes outer ones.
const MaxProblems = 3

// maxParts bounds the nodes of an expression, and so what one evaluation costs: a < b < c has b twice, and so on inwards.
const maxParts = 2000

// Check checks an expression and compiles it. It returns a program or problems, never both.
func (k *Checker) Check(p Parsed, use Use) (*Program, []Problem) {
	use.NullFails = use.NullFails && !k.SQLNulls
	c := &check{job: k, Use: use}
	tree := c.node(p.root)
	if use.Want == Any && tree.Type&List != 0 {
		c.fail(tree.At, "a single value", "%s can't be a list", use.Where)
	} else {
		c.want(tree, use.Want, use.Where)
	}
	if c.problems != nil {
		return nil, c.problems
	}
	g := compiler{Use: use, sqlNulls: k.SQLNulls, sqlNumbers: k.SQLNumbers}
	if !use.Scope.Record {
		k.readsTotals = k.readsTotals || tree.Has(func(n *Node) bool { return n.Op == Field && slices.Contains(k.Totals, n.Name) })
		g.exactTotals = k.readsTotals
	}
	prog := &Program{source: p.source, place: use.Scope.place(tree.At), tree: tree, bare: -1, compiler: g.settings()}
	switch path, named := pathOf(p.root); {
	case named && tree.Op == Literal:
		return prog.converted(nullWord, constant(crdt.Null())), nil
	case tree.Op == Computed:
		prog.eval = tree.compute
	case named && !g.isTotal(tree) && (!use.Aggregated || use.Scope.Record || tree.Texts == nil):
		b, _ := use.Scope.Field(path)
		prog.bare, prog.eval = b.Slot, use.Scope.loosen(use.Scope.bareField(b.Slot, path, prog.place))
	case tree.Copies && tree.Op == Field && !g.isTotal(tree) && tree.Texts == nil:
		prog.bare, prog.eval = tree.Slot, g.compile(tree)
	case tree.Op == Row:
		prog.row = g.row(tree)
		prog.eval = prog.row.eval
	default:
		prog.eval = g.compile(tree)
	}
	if use.Want == Bool {
		prog.eval = g.truth(prog.eval)
	}
	if !use.Aggregated {
		prog.eval = use.Scope.tighten(prog.eval)
	}
	return prog, nil
}

// Named returns the program of a field that is named plainly, as in a list of a key's members. It gives the value as it is, and
// has no type unless its binding is Declared.
func Named(path []string, s Scope) (p *Program, problem string) {
	b, problem := s.Field(path)
	if problem != "" {
		return nil, problem
	}
	tree := &Node{Op: Field, Type: Any, Name: strings.Join(path, "."), Path: path, Slot: b.Slot, Texts: b.Texts}
	if b.Declared {
		tree.Type, tree.Numbers, tree.Scale, tree.Time, tree.Shape = b.Type, b.Numbers, b.Scale, b.Time, b.Shape
	}
	return &Program{source: tree.Name, tree: tree, eval: s.bareField(b.Slot, path, s.place(0)), bare: b.Slot}, ""
}

// check makes the tree of one expression.
type check struct {
	Use
	job      *Checker
	problems []Problem
	exact    []ast.Node // see exactParts
	tooLarge bool       // that has been reported
	parts    int        // checked so far
	listed   int        // of these, in lists of numbers and texts, which maxParts does not count
}

// fail reports a problem at a character. It returns a node that stands for the broken part, and fits everywhere.
func (c *check) fail(at int, expected, format string, args ...any) *Node {
	if len(c.problems) < MaxProblems {
		c.problems = append(c.problems, Problem{At: at, What: fmt.Sprintf(format, args...), Expected: expected})
	}
	return &Node{Type: Any, At: at}
}

// want reports a part that can never have a type that its position accepts.
func (c *check) want(n *Node, t Type, what string) {
	if !n.Type.fits(t) {
		c.fail(n.At, t.String(), "%s is %s", what, n.Type)
	}
}

// passesNull finishes a part that gives null where an operand is null: it fails there instead, if the Use says so.
func (c *check) passesNull(n *Node) *Node {
	if c.NullFails && n.Type&Null != 0 {
		n.Type, n.NullFails = n.Type&^Null, true
	}
	return n
}

func (c *check) node(n ast.Node) *Node {
	out := scaled(c.unscaled(n))
	if c.job.SQLNumbers {
		out.Numbers = out.narrowest()
	}
	out.Time = out.Time || allTimes(out.choices()...)
	return out
}

func (c *check) unscaled(n ast.Node) *Node {
	at := n.Location().From
	c.parts++
	if c.tooLarge {
		return &Node{Type: Any, At: at}
	}
	if c.parts > maxParts+c.listed {
		c.tooLarge = true
		return c.fail(at, fmt.Sprintf("at most %d parts, beside %d numbers and texts in the file's lists", maxParts, MaxListItems), "the expression is too large")
	}
	literal := func(v crdt.Value, t Type, canon string) *Node {
		return &Node{Op: Literal, Type: t, At: at, Name: canon, Value: v}
	}
	if id, ok := n.(*ast.IdentifierNode); ok && id.Value == "null" {
		return literal(crdt.Null(), Null, "nil")
	}
	if path, ok := pathOf(n); ok {
		return c.field(at, path, slices.Contains(c.exact, n))
	}
	switch n := n.(type) {
	case *ast.NilNode:
		return literal(crdt.Null(), Null, "nil")
	case *ast.BoolNode:
		return literal(crdt.Bool(n.Value), Bool, strconv.FormatBool(n.Value))
	case *ast.IntegerNode:
		return literal(crdt.Int(int64(n.Value)), Number, strconv.Itoa(n.Value))
	case *ast.FloatNode:
		if math.IsInf(n.Value, 0) || math.IsNaN(n.Value) {
			return c.fail(at, "a number that a float64 holds", "a float out of range")
		}
		return literal(crdt.Float(n.Value), Number, "float:"+strconv.FormatFloat(n.Value, 'g', -1, 64))
	case *ast.StringNode:
		if !utf8.ValidString(n.Value) {
			return c.fail(at, "UTF-8", "a text that is not UTF-8")
		}
		return literal(crdt.Text(n.Value), Text, strconv.Quote(n.Value))
	case *ast.UnaryNode:
		return c.unary(at, n)
	case *ast.BinaryNode:
		return c.binary(at, n)
	case *ast.ConditionalNode:
		cond, a, b := c.node(n.Cond), c.node(n.Exp1), c.node(n.Exp2)
		c.want(cond, Bool, "the condition of ?:")
		return &Node{Op: Conditional, Type: a.Type | b.Type, At: at, Name: "?", Args: []*Node{cond, a, b}, Texts: eitherTexts(a, b)}
	case *ast.CallNode:
		if id, ok := n.Callee.(*ast.IdentifierNode); ok && id.Value == rowName {
			return c.row(at, n)
		}
		return c.call(at, n)
	case *ast.MemberNode:
		if _, named := n.Property.(*ast.StringNode); !named && !n.Optional {
			return c.index(at, n)
		}
	}
	return c.fail(at, "fields, literals, operators and functions", "%s is not supported", construct(n))
}

func (c *check) field(at int, path []string, exact bool) *Node {
	bind := c.Scope.Field
	if exact && c.Scope.Exact != nil {
		bind = c.Scope.Exact
	}
	b, problem := bind(path)
	if problem != "" {
		return c.fail(at, "a field of "+c.Scope.What, "%s", problem)
	}
	if b.Compute != nil {
		return &Node{Op: Computed, Type: b.Type, Numbers: b.Numbers, Scale: b.Scale, Time: b.Time, At: at, Name: strings.Join(path, "."), compute: b.Compute}
	}
	return &Node{Op: Field, Type: b.Type, Numbers: b.Numbers, Scale: b.Scale, Time: b.Time, At: at, Name: strings.Join(path, "."), Path: path, Slot: b.Slot, Texts: b.Texts,
		Shape: b.Shape}
}

func (c *check) unary(at int, n *ast.UnaryNode) *Node {
	x := c.node(n.Node)
	switch n.Operator {
	case "!", "not":
		c.want(x, Bool, "what ! negates")
		return &Node{Op: Unary, Type: Bool | x.Type&Null, At: at, Name: "!", Args: []*Node{x}}
	case "-", "+":
		c.want(x, Number, "what "+n.Operator+" is put before")
		return c.passesNull(&Node{Op: Unary, Type: Number | x.Type&Null, At: at, Name: n.Operator, Args: []*Node{x}})
	}
	return c.fail(at, "! or -", "operator %s is not supported", n.Operator)
}

func (c *check) binary(at int, n *ast.BinaryNode) *Node {
	op := n.Operator
	if op == "in" {
		return c.in(at, n)
	}
	a, b := c.node(n.Left), c.node(n.Right)
	if op == "matches" {
		return c.apply(at, op, a, b)
	}
	nulls := (a.Type | b.Type) & Null
	out := &Node{Op: Binary, Type: Bool | nulls, At: at, Name: op, Args: []*Node{a, b}}
	takes := func(t Type) {
		c.want(a, t, "the left of "+op)
		c.want(b, t, "the right of "+op)
	}
	unlike := func() { c.fail(at, "two numbers or two texts", "%s between %s and %s", op, a.Type, b.Type) }
	switch op {
	case "??":
		return firstOf(at, op, out.Args)
	case "&&", "and", "||", "or":
		takes(Bool)
		out.Name = cmp.Or(map[string]string{"and": "&&", "or": "||"}[op], op)
		return out
	case "==", "!=":
		out.Type = Bool
		return c.compares(out)
	case "<", "<=", ">", ">=":
		if a.Type&b.Type&(Number|Text) == 0 && a.Type != Null && b.Type != Null {
			unlike()
		}
	case "+", "-", "*", "/", "%":
		t := Number
		if op == "+" {
			t |= Text
		}
		takes(t)
		out.Type = nulls | a.Type&b.Type&t
		if c.problems == nil && out.Type == 0 {
			unlike()
		}
	case "contains", "startsWith", "endsWith":
		takes(Text)
	default:
		return c.fail(at, "one of + - * / % == != < <= > >= && || ! in contains startsWith endsWith matches ?? ?:", "operator %s is not supported", op)
	}
	return c.passesNull(out)
}

// in checks x in [a, b, ...].
func (c *check) in(at int, n *ast.BinaryNode) *Node {
	x := c.node(n.Left)
	list, ok := n.Right.(*ast.ArrayNode)
	if !ok {
		return c.fail(n.Right.Location().From, `a list such as ["a", "b"]`, "the right of in is no list")
	}
	if parts, literal := literalParts(list); literal && c.job.listed+len(list.Nodes) <= MaxListItems {
		c.job.listed += len(list.Nodes)
		c.listed += parts
	}
	return c.compares(&Node{Op: In, Type: Bool, At: at, Name: "in", Args: append([]*Node{x}, lists.Map(list.Nodes, c.node)...)})
}

// firstOf returns the node that gives the first of its parts that is not null.
func firstOf(at int, name string, parts []*Node) *Node {
	out := &Node{Op: Coalesce, Type: parts[len(parts)-1].Type & Null, At: at, Name: name, Args: parts, Texts: eitherTexts(parts...)}
	for _, p := range parts {
		out.Type |= p.Type &^ Null
	}
	return out
}
