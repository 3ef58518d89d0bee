package sql

import (
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
)

// Over is OVER (PARTITION BY ... ORDER BY ... frame). It has the parts of a window that it names.
type Over struct {
	Pos
	PartitionBy []Expr
	OrderBy     []Order
	Frame       *Frame // nil without
	IgnoreNulls bool   // these words stand before OVER

	Base Name // the window that it names; Text is "" without
}

// Frame is ROWS, RANGE or GROUPS BETWEEN From AND To.
type Frame struct {
	Pos
	Range    bool
	Groups   bool // it counts runs of equal rows; not in scripts
	From, To Bound
}

// Bound is one end of a Frame.
type Bound struct {
	Pos
	Side     int  // -1 for PRECEDING, 0 for CURRENT ROW, 1 for FOLLOWING
	Distance Expr // nil for UNBOUNDED and CURRENT ROW
}

// maxWindows bounds the entries of WINDOW.
const maxWindows = 100

// over reads what follows a window function, and returns nil if no OVER comes next.
func (p *parser) over() *Over {
	ignores := p.sees("ignore", "nulls", "over")
	if ignores || p.sees("respect", "nulls", "over") {
		p.at += 2
	}
	if !p.sees("over") {
		return nil
	}
	o := &Over{Pos: p.advance().Pos, IgnoreNulls: ignores}
	if p.sees("(") {
		p.windowParts(o)
	} else {
		o.Base = p.name("(PARTITION BY k ORDER BY ts), or the name of a window")
	}
	p.overs = append(p.overs, o)
	return o
}

// windowParts reads the parentheses after OVER, or after AS in WINDOW.
func (p *parser) windowParts(o *Over) {
	p.expect("(")
	if p.next().isName() && !p.seesAny("partition", "rows", "range", "groups") && !p.peek(1).is("by") {
		o.Base = p.name("a window")
	}
	if p.take("partition", "by") {
		o.PartitionBy = list(p, p.expr)
	}
	o.OrderBy = p.orderBy()
	if p.seesAny("rows", "range") || ((p.reading || p.script == nil) && p.sees("groups")) {
		o.Frame = p.frame()
	}
	if t := p.next(); !p.take("exclude", "no", "others") && p.seesAny("groups", "exclude") {
		refuse(t, strings.ToUpper(t.text)+" in a frame", "ROWS or RANGE, such as ROWS BETWEEN 3 PRECEDING AND 1 PRECEDING")
	}
	p.expect(")")
}

func (p *parser) frame() *Frame {
	t := p.advance()
	f := &Frame{Pos: t.Pos, Range: t.is("range"), Groups: t.is("groups"), To: Bound{Pos: t.Pos}}
	between := p.take("between")
	f.From = p.bound()
	if between {
		p.expect("and")
		f.To = p.bound()
	}
	return f
}

func (p *parser) bound() Bound {
	b := Bound{Pos: p.next().Pos}
	switch t := p.next(); {
	case p.take("current", "row"):
		return b
	case p.take("unbounded"):
	default:
		b.Distance = p.nested(p.joined)
		if l, ok := b.Distance.(*Literal); ok && l.Kind == String { // RANGE '1 day' PRECEDING
			b.Distance = cast(t.Pos, l, Type{Pos: t.Pos, Name: "interval"})
		}
	}
	switch {
	case p.take("preceding"):
		b.Side = -1
	case p.take("following"):
		b.Side = 1
	default:
		p.unexpected("PRECEDING or FOLLOWING")
	}
	return b
}

// seesWindows reports whether the clause WINDOW comes next. Elsewhere that word is a name.
func (p *parser) seesWindows() bool {
	return p.sees("window") && p.peek(1).isName() && p.peek(2).is("as")
}

// namedWindow is an entry of WINDOW.
type namedWindow struct {
	name string
	*Over
}

// windowClause reads WINDOW if it comes next.
func (p *parser) windowClause() (named []namedWindow) {
	for more := p.seesWindows() && p.take("window"); more; more = p.take(",") {
		name := p.name("a name for the window")
		if _, taken := findWindow(named, name); taken {
			fail(name, Syntax, "another name", "window %q is already defined", strict.Shorten(name.Text))
		}
		if len(named) == maxWindows {
			fail(name, TooComplex, "", "more than %d windows", maxWindows)
		}
		p.expect("as")
		o := &Over{Pos: name.Pos}
		p.windowParts(o)
		o.inherit(named)
		named = append(named, namedWindow{name.Text, o})
	}
	return named
}

// completeOvers gives the OVERs of a SELECT, those of p.overs from first on, the windows that they name.
func (p *parser) completeOvers(first int, named []namedWindow) {
	for _, o := range p.overs[first:] {
		o.inherit(named)
	}
	p.overs = p.overs[:first]
}

func findWindow(named []namedWindow, name Name) (namedWindow, bool) {
	return lists.Find(named, func(w namedWindow) bool { return w.name == name.Text })
}

// inherit takes the parts of the window that o names.
func (o *Over) inherit(named []namedWindow) {
	if o.Base.Text == "" {
		return
	}
	base, ok := findWindow(named, o.Base)
	if !ok {
		fail(o.Base, Syntax, "WINDOW "+strict.Shorten(o.Base.Written)+" AS (PARTITION BY k ORDER BY ts) at the end of the SELECT", "window %q does not exist%s",
			strict.Shorten(o.Base.Text), strict.DidYouMean(o.Base.Text, lists.Map(named, func(w namedWindow) string { return w.name })))
	}
	if o.PartitionBy != nil || (o.OrderBy != nil && base.OrderBy != nil) || (o.Frame != nil && base.Frame != nil) {
		fail(o.Base, Syntax, "only an ORDER BY or a frame that it lacks", "cannot override a clause of window %q", strict.Shorten(o.Base.Text))
	}
	o.PartitionBy = base.PartitionBy
	if o.OrderBy == nil {
		o.OrderBy = base.OrderBy
	}
	if o.Frame == nil {
		o.Frame = base.Frame
	}
}
