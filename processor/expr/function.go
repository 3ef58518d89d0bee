package expr

import (
	"math"
	"slices"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/decimal"
)

// function is one built-in of expressions: its signature, and its entry in the reference.
type function struct {
	name string
	// subject is what its errors call it, if users know it by other names.
	subject string

	usage    string
	takes    []Type // of each argument; nil for coalesce and row, which compile to nodes of their own
	optional int    // the last arguments that a call may leave out
	folds    bool   // it takes any number of its one argument, two by two from the left
	nulls    bool   // it is evaluated with null arguments too; else one of them makes the result null

	gives   Type
	numbers Numbers
	time    bool // it gives a time
	micros  bool // it reads the microseconds of a text or a number

	evaluate evaluator
	// prepare looks at a call whose arguments are checked. It reads those that must be literals, and may narrow the call's type. If it
	// returns an evaluator, that takes the place of evaluate.
	prepare func(c *check, call *Node) evaluator

	// sql has the names of the SQL functions that take the same arguments. They get their signatures from this row; see SQLFunctions.
	sql []string
	// doc says what it returns, and inSQL what else there is to know about SQL, both in Markdown.
	doc, inSQL string
}

// sameInSQL is for a function that SQL has under the same name, and with a signature of its own.
const sameInSQL = "the same"

// evaluator computes a function of its first three arguments. Those that a call leaves out are null. The reason of a failure is one of
// functionReasons.
type evaluator func(x, y, z crdt.Value) (v crdt.Value, reason string)

// functions is the allow-list of calls.
//
// lower, upper, the trims and regular expressions follow the Unicode tables of the Go release: another Unicode version is another version of them.
var functions map[string]function

// tables has all functions, as docs/reference/expressions.md has them in its tables.
var tables = [][]function{numberFunctions, listFunctions, textFunctions, jsonFunctions, patternFunctions, timeFunctions, javaTimeFunctions}

func byName() map[string]function {
	all := map[string]function{}
	for _, f := range slices.Concat(tables...) {
		if f.takes != nil {
			f.takes = lists.Map(f.takes, func(t Type) Type { return t &^ wholeBit })
			all[f.name] = f
		}
	}
	return all
}

// Functions lists the names of the built-in functions, sorted.
var Functions []string

// The function each checks an expression, which may call functions, so these can't be the variables' initial values.
func init() {
	functions = byName()
	Functions = slices.Sorted(slices.Values(lists.Map(slices.Concat(tables...), func(f function) string { return f.name })))
}

// anything is what a function takes that looks only at whether values are null or equal.
const anything = Any | List

const coalesceName, coalesceUsage = "coalesce", "coalesce(x, y, ...)"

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
	overflows      = "is beyond 64 bits"
	noNumber       = "of a text that is no number"
	offEarth       = "of a place that is not on Earth"
	wrongLength    = "has a length that is not 1 to 12"
	notWhole       = "takes a whole number"
	negative       = "of a negative number"
	negativeCount  = "has a negative count"
	longText       = "makes a text of more than 1 MiB"
	longerText     = "makes a text of more than 10 MiB"
	longPattern    = "has a pattern of more than 1024 bytes"
	noOrder        = "of values that have no order"
	outOfYears     = "is not in the years 1 to 9999"
	noZone         = "has an unknown time zone"
	noStride       = "takes a whole number of milliseconds above 0"
	otherLayout    = "of a text that is no time in its layout"
	otherForm      = "of a value that does not have its form"
	noUUID         = "of a text that is not a UUID"
	noTimeOfDay    = "of a value that is not a time from 00:00:00 to 24:00:00"
	noUnit         = "of a number needs a unit: in SQL, declare TIME(3) for milliseconds or TIME(6) for microseconds"
	notFinite      = "has no finite value here"
	noCharacter    = "of a number that is no character"
	noSeparator    = "has an empty separator"
	cutList        = "finds more values than a list holds"
	cutAggregate   = "has more than 10,000 values or 1 MiB in one group: add DISTINCT or a FILTER, or group by more columns"
	minusZero      = "is -0, whose sign would be lost"
	longComparison = "would compare more than 64 MiB"
	badItem        = "fails for an item"
	noInterval     = "of a text that is no interval of days, hours, minutes and seconds"
)

var functionReasons = []string{overflows, noNumber, offEarth, wrongLength, byZero, tooLong, wrongPlaces, noUUID, noTimeOfDay, noUnit,
	notWhole, negative, negativeCount, longText, longerText, longPattern, interrupted, noOrder, outOfYears, noStride, otherLayout,
	otherForm, notFinite, noCharacter, noSeparator, cutList, cutAggregate, noList, noObject, noMembers, largeList, minusZero, longComparison,
	noJSON, deepJSON, noZone, noName, noInet, noStep, longSeries, badItem, noInterval}

// sizeLimits has the reasons that are limits on the size of a value.
var sizeLimits = []string{longText, longerText, cutList, cutAggregate, largeList, longSeries}

// functionCodes has the reasons whose code is not BadValue.
var functionCodes = map[string]Code{
	overflows: OutOfRange, tooLong: OutOfRange, noNumber: Misspelled, noOrder: NoNumber, byZero: ByZero, interrupted: Interrupted,
	minusZero: Unusable, // so that try makes no null of it
}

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

func fnRoundEven(x, _, _ crdt.Value) (crdt.Value, string) {
	return crdt.Float(math.RoundToEven(asFloat(x))), ""
}

func fnSign(x, _, _ crdt.Value) (crdt.Value, string) {
	return crdt.Int(int64(crdt.Compare(x, crdt.Int(0)))), ""
}

// fnSqrt is the same on every machine, since IEEE 754 fixes its rounding.
func fnSqrt(x, _, _ crdt.Value) (crdt.Value, string) {
	if asFloat(x) < 0 {
		return x, negative
	}
	return crdt.Float(math.Sqrt(asFloat(x))), ""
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
