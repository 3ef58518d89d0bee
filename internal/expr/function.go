package expr

import (
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/decimal"
)

// function is one built-in of expressions. Running jobs pin its version, so a change of what it computes is a new version.
type function struct {
	usage    string
	takes    []Type // of each argument
	optional int    // the last arguments that a call may leave out
	folds    bool   // it takes any number of its one argument, two by two from the left
	nulls    bool   // it is evaluated with null arguments too; else one of them makes the result null
	// later is the first number of arguments that came after the function itself, or 0. Such a call has a pin of its own, NAME.more.
	later int

	gives   Type
	numbers Numbers

	evaluate evaluator
	// prepare looks at a call whose arguments are checked. It reads those that must be literals, and may narrow the call's type. If it
	// returns an evaluator, that takes the place of evaluate.
	prepare func(c *check, call *Node) evaluator
}

// evaluator computes a function of its first three arguments. Those that a call leaves out are null. The reason of a failure is one of
// functionReasons.
type evaluator func(x, y, z crdt.Value) (v crdt.Value, reason string)

// functions is the allow-list, beside coalesce, which compiles to control flow.
//
// lower, upper and trim follow the Unicode tables of the Go release: another Unicode version is another version of them.
var functions = map[string]function{
	"abs":   {usage: "abs(x)", takes: []Type{Number}, gives: Number, evaluate: fnAbs},
	"ceil":  {usage: "ceil(x)", takes: []Type{Number}, gives: Number, evaluate: rounding(math.Ceil, 1)},
	"floor": {usage: "floor(x)", takes: []Type{Number}, gives: Number, evaluate: rounding(math.Floor, -1)},
	"round": {usage: roundUsage, takes: []Type{Number, Number}, optional: 1, later: 2, gives: Number, evaluate: rounding(math.Round, 0), prepare: checkRound},
	"div":   {usage: "div(x, y), cut towards zero", takes: []Type{Number, Number}, gives: Number, numbers: Integers, evaluate: fnDiv},
	"min":   {usage: "min(x, y, ...) of numbers", takes: []Type{Number}, folds: true, gives: Number, evaluate: fnLeast(-1)},
	"max":   {usage: "max(x, y, ...) of numbers", takes: []Type{Number}, folds: true, gives: Number, evaluate: fnLeast(1)},

	"int":    {usage: "int(x), cut towards zero", takes: []Type{Number | Text}, gives: Number, numbers: Integers, evaluate: fnInt},
	"float":  {usage: "float(x)", takes: []Type{Number | Text}, gives: Number, numbers: Floats, evaluate: fnFloat},
	"string": {usage: "string(x)", takes: []Type{Bool | Number | Text}, gives: Text, evaluate: fnString},

	decimalName: {usage: decimalUsage, takes: []Type{Number | Text, Number}, gives: Number, numbers: Decimals, prepare: checkDecimal},

	"geohash": {usage: geohashUsage, takes: []Type{Number, Number, Number}, gives: Text, evaluate: fnGeohash, prepare: checkGeohash},

	"len":   {usage: "len(text), in characters", takes: []Type{Text}, gives: Number, evaluate: fnLen},
	"lower": {usage: "lower(text)", takes: []Type{Text}, gives: Text, evaluate: textFunction(strings.ToLower)},
	"upper": {usage: "upper(text)", takes: []Type{Text}, gives: Text, evaluate: textFunction(strings.ToUpper)},
	"trim":  {usage: "trim(text)", takes: []Type{Text}, gives: Text, evaluate: textFunction(strings.TrimSpace)},
}

const coalesceName = "coalesce"

// Functions lists the names of the built-in functions, sorted.
var Functions = slices.Sorted(slices.Values(append(slices.Collect(maps.Keys(functions)), coalesceName, rowName)))

// argument converts v to a type that a function takes: an untyped text to a number where it takes no texts.
func argument(v crdt.Value, takes Type) (crdt.Value, bool) {
	switch v.Kind() {
	case crdt.KindInt, crdt.KindFloat, crdt.KindDecimal:
		return v, takes&Number != 0
	case crdt.KindText:
		return v, takes&Text != 0
	case crdt.KindRaw:
		if takes&Text != 0 {
			return crdt.Text(v.Text()), true
		}
		return number(v)
	case crdt.KindBool:
		return v, takes&Bool != 0
	}
	return v, false
}

// Why a function fails; each call has a prebuilt error for each reason.
const (
	overflows   = "is beyond 64 bits"
	noNumber    = "of a text that is no number"
	offEarth    = "of a place that is not on Earth"
	wrongLength = "has a length that is not 1 to 12"
)

var functionReasons = []string{overflows, noNumber, offEarth, wrongLength, byZero, tooLong, wrongPlaces}

func fnAbs(v, _, _ crdt.Value) (crdt.Value, string) {
	switch {
	case v.Kind() == crdt.KindFloat:
		return crdt.Float(math.Abs(v.Float())), ""
	case v.Kind() == crdt.KindDecimal && decimal.Sign(v) < 0:
		return decimalResult(decimal.Negate(v))
	case v.Kind() == crdt.KindDecimal:
	case v.Int() == math.MinInt64:
		return v, overflows
	case v.Int() < 0:
		return crdt.Int(-v.Int()), ""
	}
	return v, ""
}

// rounding leaves integers unchanged, rounds a float to a float by f, and a decimal as toWhole does.
func rounding(f func(float64) float64, sign int) evaluator {
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		switch x.Kind() {
		case crdt.KindInt:
			return x, ""
		case crdt.KindDecimal:
			return decimalResult(toWhole(x, sign))
		}
		return crdt.Float(f(x.Float())), ""
	}
}

// fnLeast returns x unless y compares as sign to it.
func fnLeast(sign int) evaluator {
	return func(x, y, _ crdt.Value) (crdt.Value, string) {
		if crdt.Compare(y, x) == sign {
			return y, ""
		}
		return x, ""
	}
}

func fnInt(v, _, _ crdt.Value) (crdt.Value, string) {
	if v.Kind() == crdt.KindText {
		n, err := crdt.ParseNumber(v.Text())
		switch {
		case err != nil:
			return v, noNumber
		case n.Kind() == crdt.KindBig:
			return v, overflows
		}
		v = n
	}
	if v.Kind() == crdt.KindDecimal {
		return fnDiv(v, crdt.Int(1), crdt.Null())
	}
	if v.Kind() == crdt.KindFloat {
		f := math.Trunc(v.Float())
		if f < -(1<<63) || f >= 1<<63 {
			return v, overflows
		}
		return crdt.Int(int64(f)), ""
	}
	return v, ""
}

func fnFloat(v, _, _ crdt.Value) (crdt.Value, string) {
	if v.Kind() == crdt.KindText {
		n, ok := number(crdt.Raw(v.Text()))
		if !ok {
			return v, noNumber
		}
		v = n
	}
	return crdt.Float(asFloat(v)), ""
}

func fnString(x, _, _ crdt.Value) (crdt.Value, string) { return crdt.Text(plain(x)), "" }

func fnLen(x, _, _ crdt.Value) (crdt.Value, string) {
	return crdt.Int(int64(utf8.RuneCountInString(x.Text()))), ""
}

func textFunction(f func(string) string) evaluator {
	return func(x, _, _ crdt.Value) (crdt.Value, string) { return crdt.Text(f(x.Text())), "" }
}

// plain writes a value as text: numbers and booleans as rows print them.
func plain(v crdt.Value) string {
	if isText(v) {
		return v.Text()
	}
	return string(v.AppendJSON(nil))
}

const geohashUsage = "geohash(latitude, longitude, length 1 to 12)"

func checkGeohash(c *check, call *Node) evaluator {
	if length := call.Args[2]; length.Op == Literal && !lengthOK(length.Value) {
		c.fail(length.At, geohashUsage, "a geohash of length %s", plain(length.Value))
	}
	return nil
}

func lengthOK(n crdt.Value) bool {
	return n.Kind() == crdt.KindInt && n.Int() >= 1 && n.Int() <= maxGeohash
}

func fnGeohash(lat, lon, length crdt.Value) (crdt.Value, string) {
	if !lengthOK(length) {
		return crdt.Value{}, wrongLength
	}
	var buf [maxGeohash]byte
	hash, ok := appendGeohash(buf[:0], asFloat(lat), asFloat(lon), int(length.Int()))
	if !ok {
		return crdt.Value{}, offEarth
	}
	return crdt.Text(string(hash)), ""
}
