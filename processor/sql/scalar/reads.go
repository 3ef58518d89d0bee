package scalar

import (
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has what only reads need.

// Integer is an Int of 32 bits to PostgreSQL.
var Integer = Type{Kind: Int, Narrow: true}

// AsArray gives the parts of a text the type of an array of texts. As a column they have none, and are jsonb to clients.
func (x Expr) AsArray() Expr {
	if x.Type.Kind == List && isSplit(x) {
		return x.As(sqltype.ArrayOf(Type{Kind: Text}))
	}
	return x
}

// Fields returns the first names of the fields that an expression reads.
func (x Expr) Fields() []string { return x.root.appendFields(nil) }

func (p *part) appendFields(names []string) []string {
	if p.form == fieldForm {
		return append(names, p.path[0])
	}
	for _, arg := range p.args {
		names = arg.appendFields(names)
	}
	return names
}

// Equated returns the two sides of an equality, as they are compared, and nil for other expressions.
func (x Expr) Equated() []Expr {
	if x.root.form != infixForm || x.root.name != "==" {
		return nil
	}
	return []Expr{{x.root.args[0], Type{Kind: Any}}, {x.root.args[1], Type{Kind: Any}}}
}

// Reader translates in a session, whose time zone says what the local time of an instant is.
type Reader struct {
	Zone      string // "" for UTC
	Midnights bool   // the text of a date has its time
}

func (r Reader) translator(s Scope) *translator {
	return &translator{scope: s, reader: &r}
}

// Translate is that of a job.
func (r Reader) Translate(e sql.Expr, want Type, s Scope) (Expr, error) {
	t := r.translator(s)
	x := t.expr(e, want)
	return x, t.err
}

// TranslateAs is that of a job.
func (r Reader) TranslateAs(e sql.Expr, typ Type, s Scope) (Expr, error) {
	x, err := r.Translate(e, typ, s)
	return convert(r.meet(x, typ), typ).As(typ), err
}

// TranslateAggregate is that of a job, and leaves FILTER to the caller.
func (r Reader) TranslateAggregate(c *sql.Call, s Scope) (Aggregate, error) {
	t := r.translator(s)
	a := t.aggregate(c)
	return a, t.err
}

// meet converts between instants and local times, so that x is what a type is. r is nil in a job.
func (r *Reader) meet(x Expr, to Type) Expr {
	if r == nil || !x.Type.IsTime() || !to.IsTime() || x.Type.IsLocal() == to.IsLocal() {
		return x
	}
	typ := Type{Kind: timestampKind(to.IsLocal()), Micros: x.Type.Micros}
	switch {
	case r.Zone == "" || x.Equal(Null):
		return x.As(typ)
	case to.IsLocal():
		return Call("to_zone", typ, x, Quoted(r.Zone))
	}
	return fromZone(x, Quoted(r.Zone))
}

var instants = Type{Kind: Timestamptz}

// translated stands in a tree for an operand, so that it is not translated twice.
type translated struct {
	sql.Pos
	x Expr
}

// withOffset matches a time that says its own zone.
var withOffset = regexp.MustCompile(`(:\d\d(\.\d*)? ?[+-][\d:]+|-\d\d-\d\d ?[+-][\d:]+|Z|UTC|epoch)\s*$`)

// inSession translates what depends on the session's zone. It reports whether e is such an expression.
func (t *translator) inSession(e sql.Expr, want Type) (Expr, bool) {
	if t.reader == nil {
		return Null, false
	}
	if c, ok := e.(*sql.Call); ok {
		return t.callInSession(*c)
	}
	if c, ok := e.(*sql.Cast); ok && t.reader.Midnights && kinds[c.To.Name] == Text {
		return t.castInSession(*c)
	}
	if t.reader.Zone == "" {
		return Null, false
	}
	switch e := e.(type) {
	case *sql.Literal:
		if e.Kind == sql.String && want.IsTime() && !want.IsLocal() && !withOffset.MatchString(e.Text) {
			x := t.literal(e, want)
			if x.Type.Kind == Timestamptz {
				x.Type.Kind = sqltype.Timestamp
			}
			return t.reader.meet(x, instants), true
		}
	case *sql.Cast:
		return t.castInSession(*e)
	case *sql.Binary:
		return t.shiftInSession(*e)
	}
	return Null, false
}

func (t *translator) castInSession(e sql.Cast) (Expr, bool) {
	to, err := TypeOf(e.To)
	if err != nil || (!to.IsTime() && to.Base() != Text) || (e.Try && isUntyped(e.X)) {
		return Null, false
	}
	if namesLocalTime(e.To) {
		to.Kind = sqltype.Timestamp
	}
	x := t.expr(e.X, to)
	if _, written := e.X.(*sql.Literal); !written {
		x = t.reader.meet(x, to)
	}
	if to.Base() == Text {
		x = t.reader.printed(x)
	}
	e.X = translated{e.X.Place(), x}
	cast := t.cast(&e)
	if x.Type.Base() != Text || !to.IsTime() || to.IsLocal() {
		return cast, true
	}
	return Choice(Infix(x, "matches", Quoted(withOffset.String()), boolean), cast, t.reader.meet(cast.As(localType), to), cast.Type), true
}

// printed returns the text of an instant in the session's zone, a date as the session prints it, and all else as it is. r is nil in a job.
func (r *Reader) printed(x Expr) Expr {
	if r != nil && r.Midnights {
		x.Type = undated(x.Type)
	}
	if r == nil || r.Zone == "" || !x.Type.IsTime() || x.Type.IsLocal() {
		return x
	}
	typ := Type{Kind: Text}
	return Call("regexp_replace", typ, Call("format_time", typ, x, Quoted(layout(x.Type)+":00"), Quoted(r.Zone)), Quoted(":00$"), Quoted(""))
}

// shiftInSession adds months and days by the calendar of the zone, and then the rest of an interval.
func (t *translator) shiftInSession(e sql.Binary) (Expr, bool) {
	if _, first := e.X.(*sql.Interval); first && e.Op == "+" {
		e.X, e.Y = e.Y, e.X
	}
	if e.Op != "+" && e.Op != "-" {
		return Null, false
	}
	by, ok := sql.AsInterval(e.Y)
	if !ok || (by.Months == 0 && by.Days == 0) {
		return Null, false
	}
	shift := func(x Expr, months, millis int64) Expr {
		return t.binary(&sql.Binary{Pos: e.Pos, Op: e.Op, X: translated{e.X.Place(), x}, Y: &sql.Interval{Pos: by.Pos, Months: months, Millis: millis}})
	}
	x := t.expr(e.X, instants)
	if x.Type.IsInterval() {
		return t.temporal(&e, x, t.interval(by))
	}
	days := by.Days * millisPerDay
	return shift(t.reader.meet(shift(t.reader.meet(x, localType), by.Months, days), x.Type), 0, by.Millis-days), true
}

// timeArguments has the functions that read a clock or a calendar, and the position of their time.
var timeArguments = map[string]int{
	"extract": 1, "date_part": 1, "date_trunc": 1, "date_bin": 1, "to_char": 0,
	"date": 0, "year": 0, "month": 0, "day": 0, "hour": 0, "minute": 0, "second": 0,
}

func (t *translator) callInSession(c sql.Call) (Expr, bool) {
	r := t.reader
	if c.Name == "to_timestamp" && len(c.Args) == 2 && r.Zone != "" {
		return withZone(t.call(&c), r.Zone), true
	}
	i, ok := timeArguments[c.Name]
	if !ok || i >= len(c.Args) || (r.Zone == "" && c.Name != "date_trunc") {
		return Null, false
	}
	c.Args = slices.Clone(c.Args)
	x := t.expr(c.Args[i], instants)
	switch c.Name {
	case "date_trunc", "to_char":
		if r.Midnights {
			x.Type = undated(x.Type)
		}
		if x.Type.IsDate() || len(c.Args) == 3 {
			x = r.meet(x, instants)
		}
	case "date_bin":
		if len(c.Args) == 3 {
			c.Args[2] = translated{c.Args[2].Place(), r.meet(t.expr(c.Args[2], x.Type), x.Type)}
		}
	default:
		if i == 0 || !strings.EqualFold(t.constant(c.Args[0], "a field"), "epoch") {
			x = r.meet(x, localType)
		}
	}
	c.Args[i] = translated{c.Args[i].Place(), x}
	result := t.call(&c)
	if (c.Name == "date_trunc" || c.Name == "to_char") && !x.Type.IsLocal() {
		result = withZone(result, r.Zone)
	}
	return result, true
}

// withZone gives a zone to a call of a job file's function that takes one, and has none.
func withZone(x Expr, zone string) Expr {
	p := x.root
	if zone == "" || p.form != callForm || len(p.args) != 2 || !slices.Contains([]string{"truncate_time", "format_time", "parse_time", "parse_time_us"}, p.name) {
		return x
	}
	return Call(p.name, x.Type, Expr{root: p.args[0]}, Expr{root: p.args[1]}, Quoted(zone))
}
