// Package transpile rewrites an expression of Flink or RisingWave into one of Watershed's SQL that gives the same values, or refuses it.
// What the same text gives often depends on types that Watershed does not tell apart, such as INT and BIGINT, so the package infers the
// types of the other engine. Functions are taken from an allow-list. The package is pure.
package transpile

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Engine is a system whose SQL is read.
type Engine uint8

// The engines.
const (
	Watershed Engine = iota // its expressions stay as they are
	Flink
	RisingWave
)

// String returns the engine's name.
func (e Engine) String() string { return [...]string{"Watershed", "Flink", "RisingWave"}[e] }

// Typed is an expression of Watershed's SQL, with the type that the other engine gives it.
type Typed struct {
	Expr sql.Expr
	Type Type
}

// Scope is asked first about every node. It answers for columns, subqueries and whatever else needs the statement around them.
type Scope func(e sql.Expr) (x Typed, ok bool, err error)

// Rewriter rewrites the expressions of one script.
type Rewriter struct {
	Engine Engine
	Zone   string // of the session; "" is UTC
	// Note is told where a result depends on what the engine leaves open. It may be nil.
	Note func(at sql.Node, text string)
	// NoteSign is told of each value in which the sign of a zero would show. It may be nil.
	NoteSign func(Zeros)
	Checks   Zeros // those that fail
	// Joins reports whether an equality may be that of a join. It may be nil.
	Joins func(*sql.Binary) bool
	// MayBeKey reports whether a rewritten expression may be a key of GROUP BY. If it is nil, any may.
	MayBeKey func(sql.Expr) bool
}

// Rewrite rewrites an expression. Equal ones get equal results. Errors are *sql.Error, or those of the scope.
func (r Rewriter) Rewrite(e sql.Expr, s Scope) (Typed, error) {
	w := &rewriting{Rewriter: r, scope: s}
	x := w.expr(e)
	return x, w.err
}

// Assign casts a value as INSERT does. It returns the same expression if no value changes.
func (r Rewriter) Assign(x Typed, to sql.Type) (Typed, error) {
	w := &rewriting{Rewriter: r}
	from := x.Type
	switch t := r.Engine.TypeOf(to); {
	case x.Type.kind == unknown:
		x.Type = t
	case t.isNested():
		x = w.castNested(x, to)
	case t.isReal() && x.Type.isReal():
		x = fill(x.Expr, t, "round_float32($1)", x)
	default:
		x = w.convert(x, t)
	}
	x.Type = x.Type.WithZerosOf(from)
	return x, w.err
}

// Order says where the engine puts nulls, unless that is written. To Flink null is the least value, and to RisingWave the greatest.
func (r Rewriter) Order(o sql.Order) sql.Order {
	if !o.SaysNulls && r.Engine != Watershed {
		o.SaysNulls = true
		o.NullsFirst = o.Descending == (r.Engine == RisingWave)
	}
	return o
}

// SortedBy returns what an ORDER BY compares. To Flink null is the least value within arrays and rows too.
func (r Rewriter) SortedBy(x Typed) sql.Expr {
	if r.Engine == Flink && (x.Type.kind == array || x.Type.kind == row) {
		return sql.Fill(x.Expr, "nulls_first($1)", x.Expr)
	}
	return x.Expr
}

// rewriting keeps the first error. After it, all that is rewritten is null.
type rewriting struct {
	Rewriter
	scope    Scope
	err      error
	operands []Type // a stack: of the nodes that are being rewritten

	constructed int // see maxConstructed
}

func (w *rewriting) refuse(at sql.Node, expected, format string, args ...any) Typed {
	if w.err == nil {
		w.err = sql.Errorf(at, sql.Unsupported, expected, "%s's %s is not supported", w.Engine, fmt.Sprintf(format, args...))
	}
	return nothing(at)
}

func nothing(at sql.Node) Typed { return Typed{&sql.Literal{Pos: at.Place()}, Type{kind: null}} }

func exprsOf(list []Typed) []sql.Expr {
	return lists.Map(list, func(x Typed) sql.Expr { return x.Expr })
}

// fill is sql.Fill with types.
func fill(at sql.Node, t Type, text string, args ...Typed) Typed {
	return Typed{sql.Fill(at, text, exprsOf(args)...), t}
}

// around puts x into a text of fmt's verbs, where $1 stands. The values must not come from a script's texts.
func around(x Typed, t Type, format string, values ...any) Typed {
	return fill(x.Expr, t, fmt.Sprintf(format, values...), x)
}

func quoted(at sql.Node, s string) Typed {
	return Typed{&sql.Literal{Pos: at.Place(), Kind: sql.String, Text: s}, textType}
}

// written returns the value of a text in quotes.
func written(x Typed) (string, bool) {
	if l, ok := x.Expr.(*sql.Literal); ok && l.Kind == sql.String {
		return l.Text, true
	}
	return "", false
}

// counted returns the value of an integer that is written out.
func counted(x Typed) (int, bool) {
	if l, ok := x.Expr.(*sql.Literal); ok && l.Kind == sql.Number {
		n, err := strconv.Atoi(l.Text)
		return n, err == nil
	}
	return 0, false
}

// constant is written for a text that must be. what describes it.
func (w *rewriting) constant(x Typed, what string) string {
	s, ok := written(x)
	if !ok {
		w.refuse(x.Expr, "a constant in quotes", "computed %s", what)
	}
	return s
}

// maxParts bounds a result, beside the items of its lists. Some rules repeat an operand, so nested ones would grow without bound.
const maxParts = 4000

func tooLarge(e sql.Expr) bool {
	parts := 0
	listed := map[*sql.In]bool{}
	sql.Walk(e, func(part sql.Expr) bool {
		if in, ok := part.(*sql.In); ok && !listed[in] {
			listed[in] = true
			parts -= len(in.List)
		}
		parts++
		return parts <= maxParts
	})
	return parts > maxParts
}

func (w *rewriting) expr(e sql.Expr) Typed {
	switch {
	case e == nil:
		return Typed{}
	case w.err != nil:
		return nothing(e)
	}
	x, ok, err := w.scope(e)
	w.err = err
	if !ok && err == nil {
		first := len(w.operands)
		x = w.node(e)
		x.Type = w.computed(e, x.Type, w.operands[first:])
		w.operands = w.operands[:first]
	}
	if w.err == nil && tooLarge(x.Expr) {
		w.err = sql.Errorf(e, sql.TooComplex, "fewer calls within each other", "the expression is too large")
	}
	if w.err != nil {
		return nothing(e)
	}
	w.operands = append(w.operands, x.Type)
	return x
}

// computed completes the type of a node by what its operands hand on.
func (w *rewriting) computed(e sql.Expr, t Type, operands []Type) Type {
	switch e.(type) {
	case *sql.Cast, *sql.Index: // their lengths are declared
	default:
		if t.kind == text {
			t.length = computedLength(e, operands)
		}
	}
	if t.hasFloats() {
		t.zeros = w.zerosOf(e, operands)
	}
	return t
}

func (w *rewriting) node(e sql.Expr) Typed {
	if w.Engine == Watershed {
		return w.unchanged(e)
	}
	switch e := e.(type) {
	case *sql.Literal:
		return Typed{e, literalType(e)}
	case *sql.Interval:
		return Typed{e, Type{kind: interval, summed: true}}
	case *sql.Unary:
		return w.unary(e)
	case *sql.Binary:
		return w.binary(e)
	case *sql.In:
		items := exprsOf(w.compared(e, lists.Map(append([]sql.Expr{e.X}, e.List...), w.expr)...))
		return Typed{&sql.In{Pos: e.Pos, X: items[0], List: items[1:]}, booleanType}
	case *sql.Case:
		return w.choice(e)
	case *sql.Cast:
		return w.cast(e)
	case *sql.Index:
		return w.index(e)
	case *sql.Call:
		return w.call(e)
	}
	return Typed{Expr: e}
}

func literalType(l *sql.Literal) Type {
	if l.Kind != sql.Number {
		return Type{kind: map[sql.LiteralKind]kind{sql.Null: null, sql.Bool: boolean, sql.String: text}[l.Kind]}
	}
	switch n, err := strconv.ParseInt(l.Text, 10, 64); {
	case err == nil && n == int64(int32(n)):
		return intType
	case err == nil:
		return bigintType
	case strings.ContainsAny(l.Text, "eE"):
		return doubleType
	}
	whole, places, _ := strings.Cut(strings.TrimPrefix(l.Text, "-"), ".")
	return Type{kind: decimal, size: len(whole) + len(places), scale: len(places)}
}

func (w *rewriting) choice(e *sql.Case) Typed {
	out := &sql.Case{Pos: e.Pos, When: exprsOf(lists.Map(e.When, w.expr))}
	branches := slices.Clone(e.Then)
	if e.Else != nil {
		branches = append(branches, e.Else)
	}
	results, t := w.either(e, lists.Map(branches, w.expr))
	out.Then = exprsOf(results[:len(e.Then)])
	if e.Else != nil {
		out.Else = results[len(e.Then)].Expr
	}
	return Typed{out, t}
}

// shared returns the type that some values have in common. A text in quotes takes that of the others, if it adapts.
func (w *rewriting) shared(at sql.Node, list []Typed, adapts bool) Type {
	all := Type{kind: null}
	anyText := false
	for _, x := range list {
		_, isText := written(x)
		switch both := w.Engine.Common(all, x.Type); {
		case x.Type.kind == unknown:
			return Type{}
		case isText && adapts && !x.Type.bytes:
			anyText = true
		case both.kind == unknown:
			w.refuse(at, "a CAST of one of them", "mix of %s and %s", all, x.Type)
		default:
			all = both
		}
	}
	if anyText && all.kind == null {
		return textType
	}
	return all
}

// either gives values of which one is the result their common type.
func (w *rewriting) either(at sql.Node, list []Typed) ([]Typed, Type) {
	t := w.shared(at, list, w.Engine == RisingWave)
	return lists.Map(list, func(x Typed) Typed {
		if t.kind == unknown || t.isNested() || x.Type.kind == null {
			return x
		}
		if t.kind == instant && x.Type.kind != instant && w.Engine == Flink && w.zoned() { // each function has a way of its own
			return w.refuse(at, "a CAST of one of them", "mix of %s and %s in the session's time zone", x.Type, t)
		}
		if t.bytes {
			x = w.asBytes(x)
		}
		return w.convert(x, t)
	}), t
}

func (w *rewriting) index(e *sql.Index) Typed {
	x := w.expr(e.X)
	at := w.expr(e.At)
	if x.Type.kind == jsonb {
		return fill(e, jsonType, "$1 -> $2", x, at)
	}
	part := Typed{&sql.Index{Pos: e.Pos, X: x.Expr, At: at.Expr, Dot: e.Dot}, x.Type.at(at.Expr)}
	if x.Type.headers {
		return header(part, x, at)
	}
	return part
}

var wholeHours = regexp.MustCompile(`^(?:GMT|UTC)?([+-])0?(\d\d?)(?::00)?$`)

// ZoneName turns one of Java's offsets of whole hours into the name of its zone, which has the other sign.
func ZoneName(s string) string {
	if m := wholeHours.FindStringSubmatch(s); m != nil {
		return "Etc/GMT" + map[string]string{"+": "-", "-": "+"}[m[1]] + m[2]
	}
	return s
}

func (w *rewriting) zoned() bool { return w.Zone != "" && !strings.EqualFold(w.Zone, "UTC") }

// zone returns the name of the session's zone.
func (w *rewriting) zone(at sql.Node) Typed {
	if w.Engine == Flink {
		return quoted(at, ZoneName(w.Zone))
	}
	return quoted(at, w.Zone)
}

// onClocks returns what the session's clocks show at an instant. Other values stay.
func (w *rewriting) onClocks(x Typed) Typed {
	if x.Type.kind != instant {
		return x
	}
	x.Type.kind = timestamp
	if !w.zoned() {
		return x
	}
	return fill(x.Expr, x.Type, "$1::timestamptz AT TIME ZONE $2", x, w.zone(x.Expr))
}

// offClocks undoes onClocks.
func (w *rewriting) offClocks(x Typed) Typed {
	x.Type.kind = instant
	if !w.zoned() {
		return x
	}
	return w.instantOf(x.Expr, x, w.zone(x.Expr))
}

// instantOf returns when a zone's clocks show a time. If they do twice, Flink takes the first, and RisingWave the second.
func (w *rewriting) instantOf(at sql.Node, x, zone Typed) Typed {
	x.Type.kind = instant
	first := w.firstInstant(fill(at, x.Type, "$1::timestamp", x), zone)
	if name, _ := written(zone); !w.followsRisingWave() || strings.EqualFold(name, "UTC") {
		return first
	}
	later := w.firstInstant(fill(at, x.Type, "$1::timestamp + INTERVAL '3 hours'", x), zone)
	byNextOffset := fill(at, x.Type, "$1 - INTERVAL '3 hours'", later)
	return fill(at, x.Type, "CASE WHEN $1 AT TIME ZONE $2 = $3::timestamp THEN $1 ELSE $4 END", byNextOffset, zone, x, first)
}

// firstInstant returns when a zone's clocks first show a local time. It keeps the type.
func (w *rewriting) firstInstant(local, zone Typed) Typed {
	return fill(local.Expr, local.Type, "from_zone($1, $2)", local, zone)
}

func (w *rewriting) followsRisingWave() bool { return w.Engine == RisingWave }

func (w *rewriting) note(at sql.Node, text string) {
	if w.Note != nil {
		w.Note(at, text)
	}
}
