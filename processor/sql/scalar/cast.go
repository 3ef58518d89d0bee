package scalar

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/times"
)

func (t *translator) literal(e *sql.Literal, want Type) Expr {
	switch e.Kind {
	case sql.Null:
		return Null
	case sql.Bool:
		return truths[e.Text]
	case sql.Number:
		if x, ok := t.number(e.Text); ok {
			return x
		}
		return t.fail(e, sql.WrongValue, "", "the number %s is out of range", strict.Shorten(e.Text))
	}
	if want.IsTextual() {
		return t.textualLiteral(e, want)
	}
	if want.Is(ArrayForm) {
		return t.arrayLiteral(e, want)
	}
	if x, ok := t.jsonLiteral(e, want); ok {
		return x
	}
	if x, ok := t.localLiteral(e, want); ok {
		return x
	}
	if want.IsInterval() {
		if written, ok := sql.AsInterval(e); ok {
			return t.interval(written)
		}
	}
	x, ok := t.read(e.Text, want.Base())
	if !ok {
		return t.fail(e, sql.WrongValue, map[Kind]string{Timestamptz: "a time such as '2026-03-05 09:00:00+00'"}[want.Base()], "'%s' is no %s", strict.Shorten(e.Text), want)
	}
	return x
}

var truths = map[string]Expr{"true": True, "t": True, "yes": True, "y": True, "on": True, "1": True,
	"false": False, "f": False, "no": False, "n": False, "off": False, "0": False}

// read returns the constant that a text in quotes stands for where a kind is wanted.
func (t *translator) read(s string, kind Kind) (Expr, bool) {
	switch bare := strings.TrimSpace(s); kind {
	case Bool:
		truth, ok := truths[strings.ToLower(bare)]
		return truth, ok
	case Int, Float, Decimal:
		x, ok := t.number(bare)
		if kind == Decimal && x.Type.Kind == Int {
			x = convert(x, Type{Kind: Decimal})
		} else if kind == Float {
			x = convert(x, Type{Kind: Float})
		}
		return x, ok && (kind != Int || x.Type.Kind == Int)
	case Timestamptz:
		at, ok := instant(bare)
		if us := at.UnixMicro(); us%1000 != 0 {
			return Call("timestamp_us", Type{Kind: Timestamptz, Micros: true}, Quoted(times.MicroText(us))), ok
		}
		return Call("timestamp", Type{Kind: Timestamptz}, Quoted(at.UTC().Format("2006-01-02T15:04:05.000Z"))), ok
	case Unknown:
		return Quoted(s).As(Type{}), true
	}
	return Quoted(s), kind != List
}

// instant reads a time as ISO 8601 and PostgreSQL write it. Without an offset it is in UTC.
func instant(s string) (time.Time, bool) {
	if s == "epoch" {
		return time.Unix(0, 0), true
	}
	s = strings.Replace(strings.TrimSuffix(s, " UTC"), " ", "T", 1)
	for _, clock := range []string{"T15:04:05", "T15:04", ""} {
		for _, offset := range []string{"Z07:00", "", "Z07", "Z0700", " Z07:00", " Z07", " Z0700"} {
			if at, err := time.Parse("2006-01-02"+clock+offset, s); err == nil {
				return at, at.UTC().Year() >= 1 && at.UTC().Year() <= 9999
			}
		}
	}
	return time.Time{}, false
}

var numeral = regexp.MustCompile(`^([+-]?)([0-9]*)(?:\.([0-9]*))?([eE][+-]?[0-9]+)?$`)

// number returns a constant: an integer, or a decimal if it has a point or is beyond 64 bits. It is a float if it has an exponent, or
// more places than a decimal can have.
func (t *translator) number(s string) (Expr, bool) {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return Whole(n), true
	}
	m := numeral.FindStringSubmatch(s)
	f, err := strconv.ParseFloat(s, 64)
	if m == nil || err != nil {
		return Null, false
	}
	digits, places := strings.TrimLeft(m[2], "0"), m[3]
	if m[4] != "" || (places != "" && len(digits)+len(places) > expr.MaxPlaces) {
		return float(f), true
	}
	if digits == "" {
		digits = "0"
	}
	digits = strings.TrimPrefix(m[1], "+") + strings.TrimSuffix(digits+"."+places, ".")
	return decimal(Quoted(digits), len(places)), true
}

func float(f float64) Expr {
	s := strconv.FormatFloat(f, 'g', -1, 64)
	if f == math.Trunc(f) && math.Abs(f) < 1e15 {
		s = strconv.FormatFloat(f, 'f', 1, 64)
	}
	return build(numberForm, s, Type{Kind: Float})
}

func decimal(x Expr, scale int) Expr {
	if inner, ok := argumentOf("numeric", x); ok { // decimal reads it as well
		x = inner
	}
	return Call("decimal", Type{Kind: Decimal, Scale: scale}, x, Whole(int64(scale)))
}

var plainDigits = regexp.MustCompile(`^-?[0-9]+\.?([0-9]*)$`)

// digitsOf returns the digits of a constant that is an integer or a decimal.
func digitsOf(x Expr) (string, bool) {
	if written, ok := argumentOf("decimal", x); ok {
		digits, _ := text(written)
		m := plainDigits.FindStringSubmatch(digits)
		return digits, m != nil && len(m[1]) <= x.Type.Scale
	}
	_, ok := integer(x)
	return x.root.name, ok
}

// convert gives x a type that it has in common with others.
func convert(x Expr, to Type) Expr {
	digits, constant := digitsOf(x)
	switch from := x.Type; {
	case x.Equal(Null):
	case to.Kind == Float && constant:
		f, _ := strconv.ParseFloat(digits, 64)
		return float(f)
	case to.Kind == Float && from.Kind != Float:
		return Call("float", to, x)
	case to.Kind == Decimal && to.Scale >= 0 && (from.Kind != Decimal || from.Scale != to.Scale):
		if constant && from.Kind == Decimal {
			x = Quoted(digits)
		}
		return decimal(x, to.Scale)
	case to.Kind == Decimal && from.Kind == Int:
		x = decimal(x, 0)
	case to.IsTime() && !from.IsTime():
		return timestamp(to, x)
	}
	return x.As(to)
}

func (t *translator) cast(e *sql.Cast) Expr {
	if e.Try {
		return t.tryCast(*e)
	}
	if e.To.Parts != nil {
		return t.castNested(e)
	}
	if e.To.Name == "cidr" {
		return t.expr(sql.Fill(e, "network($1::inet)", e.X), Type{})
	}
	if to, _ := ColumnType(e.To); to.IsTextual() {
		return t.castTextual(e, to)
	}
	if e.To.Name == "interval" {
		x := t.expr(e.X, intervalType)
		if x.Type.Kind == sqltype.TimeOfDay {
			return t.sinceMidnight(e, x)
		}
		if x.Type.Kind == Text {
			return t.intervalOfText(e, x)
		}
		if !x.Type.IsInterval() && !x.Equal(Null) {
			return t.fail(e, sql.Unsupported, "n * INTERVAL '1 second'", "a cast of %s to interval is not supported", x.Type)
		}
		return x.As(intervalType)
	}
	if e.To.Name == "date" {
		return Call("truncate_time", dateType, t.castTo(e, Type{Kind: sqltype.Timestamp}), Quoted("day"))
	}
	to, err := TypeOf(e.To)
	if err != nil {
		t.err = err
		return Null
	}
	if to.IsTime() && len(e.To.Args) > 0 && e.To.Args[0] < 3 {
		return t.roundedTime(*e)
	}
	if namesLocalTime(e.To) {
		to.Kind = sqltype.Timestamp
	}
	to.Verbatim = e.To.Name == "json"
	to.Micros = to.IsTime() && (len(e.To.Args) == 0 || e.To.Args[0] > 3)
	x := t.castTo(e, to)
	if IsPadded(e.To) {
		return Unpadded(t.formula(e, "left($1, $2)", x, Whole(int64(slices.Concat(e.To.Args, []int{1})[0]))))
	}
	if to.Base() == Text && len(e.To.Args) > 0 {
		return Call("left", to, x, Whole(int64(e.To.Args[0])))
	}
	return x
}

// roundedTime casts to a time of less than three places. As in PostgreSQL, halves round away from the year 2000.
func (t *translator) roundedTime(e sql.Cast) Expr {
	const year2000 = 946684800e6
	unit := Whole([]int64{1e6, 1e5, 1e4}[e.To.Args[0]])
	e.To.Args = nil
	x := t.cast(&e)
	micros := t.formula(&e, "$3 + ($1 - $3 + CASE WHEN $1 < $3 THEN -$2 ELSE $2 END / 2) / $2 * $2", ticks(x, x.Type.Widened()), unit, Whole(year2000))
	return timestamp(Type{Kind: x.Type.Kind}, micros, Quoted("us"))
}

// IsPadded reports whether a type is CHAR, in which spaces at the end mean nothing.
func IsPadded(t sql.Type) bool { return t.Name == "char" || t.Name == "character" }

// Unpadded returns a text as a value of such a type.
func Unpadded(x Expr) Expr { return Call("rtrim", Type{Kind: Text}, x, Quoted(" ")) }

// tryCast translates TRY_CAST, which also gives null for a decimal of too many digits.
func (t *translator) tryCast(e sql.Cast) Expr {
	e.Try = false
	if l, ok := e.X.(*sql.Literal); ok && l.Kind == sql.String { // else it is read now, and refused
		e.X = sql.Fill(l, "$1::text", l)
	}
	x := t.cast(&e)
	if scale := x.Type.Scale; x.Type.Kind == Decimal && len(e.To.Args) > 0 && t.err == nil {
		most, _ := t.number(strings.Repeat("9", e.To.Args[0]-scale) + "." + strings.Repeat("9", scale))
		x = Call("within", x.Type, x, negative(most), most)
	}
	return Call("try", x.Type, x)
}

func (t *translator) castTo(e *sql.Cast, to Type) Expr {
	want := to
	switch {
	case to.IsJSON() && isLiteral(e.X): // the cast drops a constant's white space
		want.Kind = Text
	case e.To.Name == "date" && !isLiteral(e.X): // clients send a date's parameter as an instant
		want.Kind = Timestamptz
	}
	x := t.expr(e.X, want)
	from := x.Type.Base()
	readable := from.IsNumber() || from == Text || from == Any
	if from == Timestamptz {
		to.Micros = to.Micros && x.Type.Micros
	}
	switch {
	case x.Type.Micros && to.IsTime() && !to.Micros:
		return timestamp(to, x)
	case to.IsJSON() && !x.Type.IsJSON():
		return t.asJSON(t.require(e.X, x, Text, "what is cast to JSON"), to)
	case x.Type.IsInterval() && to.Base() != Text:
		from = Timestamptz // for the advice
	case to.Base() == Text && x.Type.Kind == sqltype.Inet:
		return t.formula(e, "host($1) || '/' || masklen($1)", x)
	case to.Kind == Text && x.Type.IsJSON():
		return asText(x)
	case to.Kind == Bool && from == Text:
		return Call("bool", to, x)
	case x.Type.Wide && to.Kind == Float:
		return Call("float", to, x)
	case x.Type.Total && to.Kind == Int:
		return Call("int", to, x)
	case x.Equal(Null), from == to.Base() && from != Decimal, from == Any && to.Kind == Bool:
		return x.As(to)
	case to.Base() == Text && from != List:
		return asText(x)
	case to.Kind == Text && isFlatArray(x):
		return t.arrayText(e, x)
	case to.Kind == Bool && from == Int:
		return Infix(x, "!=", Whole(0), to)
	case to.Kind == Int && from == Bool:
		return Choice(IsNull(x), Null, Choice(x, Whole(1), Whole(0), to), to)
	case to.IsTime() && (from == Text || from == Any):
		return convert(t.localText(x, to), to)
	case to.Kind.IsNumber() && readable:
		return t.asNumber(x, to)
	}
	expected := map[Kind]string{Timestamptz: "to_timestamp(seconds)", Bool: "a comparison"}[to.Base()]
	if from == Timestamptz {
		expected = "extract(epoch FROM t)"
	}
	return t.fail(e, sql.WrongType, expected, "cannot cast type %s to %s", x.Type, to)
}

// asNumber casts a number or a text to a type of numbers.
func (t *translator) asNumber(x Expr, to Type) Expr {
	from := x.Type.Base()
	if from == Text {
		x = Call("trim", x.Type, x)
	}
	switch {
	case to.Kind == Int && from == Float && !x.Type.Exact:
		return Call("int", to, Call("round_even", x.Type, x))
	case to.Kind == Int && (from == Decimal || from == Float):
		return Call("int", to, Call("round", x.Type, x))
	case to.Kind == Int:
		return Call("int", to, decimal(x, 0))
	case to.Kind == Decimal && to.Scale >= 0 && x.Type.Unscaled:
		return decimal(x, to.Scale)
	case to.Kind == Float || to.Scale >= 0:
		return convert(x, to)
	case from == Int:
		return decimal(x, 0)
	case from != Decimal:
		return Call("numeric", to, x)
	case from == Text:
		return Call("float", Type{Kind: Float}, x)
	}
	return x // numeric without a scale leaves a number as it is
}

// asText casts to text.
func asText(x Expr) Expr {
	switch typ := (Type{Kind: Text}); {
	case x.Type.Base() == Text || x.Type.Kind == Unknown:
		return printedJSON(x).As(typ)
	case !x.Type.IsTime():
		return Call("string", typ, x)
	default:
		return Call("format_time", typ, x, Quoted(layout(x.Type)))
	}
}

// layout returns how PostgreSQL writes a type of times.
func layout(t Type) string {
	if t.IsDate() {
		return time.DateOnly
	}
	layout := time.DateTime + ".999"
	if t.Micros {
		layout += "999"
	}
	if !t.IsLocal() {
		layout += "-07"
	}
	return layout
}
