package expr

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
)

// function is one built-in of expressions. Running jobs pin its version, so a change of what it computes is a new version.
type function struct {
	least    int // arguments
	most     int // at most 3; 0: any number, folded two by two from the left
	takes    Type
	gives    Type
	usage    string
	evaluate func(x, y, z crdt.Value) (v crdt.Value, reason string)
}

// functions is the allow-list. Except for coalesce, which compiles to control flow, each is called with arguments that are
// not null: a null argument makes the result null.
//
// lower, upper and trim follow the Unicode tables of the Go release: another Unicode version is another version of them.
var functions = map[string]function{
	"abs":   {1, 1, Number, Number, "abs(x)", fnAbs},
	"ceil":  {1, 1, Number, Number, "ceil(x)", rounding(math.Ceil)},
	"floor": {1, 1, Number, Number, "floor(x)", rounding(math.Floor)},
	"round": {1, 1, Number, Number, "round(x), halves away from zero", rounding(math.Round)},
	"min":   {1, 0, Number, Number, "min(x, y, ...) of numbers", fnLeast(-1)},
	"max":   {1, 0, Number, Number, "max(x, y, ...) of numbers", fnLeast(1)},
	"int":   {1, 1, Number | Text, Number, "int(x), cut towards zero", fnInt},
	"float": {1, 1, Number | Text, Number, "float(x)", fnFloat},
	"string": {1, 1, Bool | Number | Text, Text, "string(x)",
		func(x, _, _ crdt.Value) (crdt.Value, string) { return crdt.Text(plain(x)), "" }},
	"len": {1, 1, Text, Number, "len(text), in characters",
		func(x, _, _ crdt.Value) (crdt.Value, string) {
			return crdt.Int(int64(utf8.RuneCountInString(x.Text()))), ""
		}},
	"lower":   {1, 1, Text, Text, "lower(text)", textFunction(strings.ToLower)},
	"upper":   {1, 1, Text, Text, "upper(text)", textFunction(strings.ToUpper)},
	"trim":    {1, 1, Text, Text, "trim(text)", textFunction(strings.TrimSpace)},
	"geohash": {3, 3, Number, Text, "geohash(latitude, longitude, length 1 to 12)", fnGeohash},
}

// numbersOf has the functions that give numbers of one kind.
var numbersOf = map[string]Numbers{"int": Integers, "float": Floats}

const coalesceName = "coalesce"

// Functions lists the names of the built-in functions, sorted.
var Functions = slices.Sorted(slices.Values(append(slices.Collect(maps.Keys(functions)), coalesceName)))

// call evaluates the arguments in order, up to the first that fails or is null, and then the function. It stands at a character of
// the expression where.
func call(name string, evals []evalFn, where string, at int) evalFn {
	f := functions[name]
	wrong := &EvalError{Where: where, At: at + 1, Reason: fmt.Sprintf("%s takes %s", name, f.takes)}
	faults := make(map[string]*EvalError)
	for _, reason := range functionReasons {
		faults[reason] = &EvalError{Where: where, At: at + 1, Reason: name + " " + reason}
	}
	one := func(e evalFn, rec []crdt.Value) (crdt.Value, error) {
		v, err := e(rec)
		if err != nil || v.IsNull() {
			return v, err
		}
		arg, ok := argument(v, f.takes)
		if !ok {
			return arg, wrong.of(v)
		}
		return arg, nil
	}
	apply := func(x, y, z crdt.Value) (crdt.Value, error) {
		v, reason := f.evaluate(x, y, z)
		if reason != "" {
			return crdt.Value{}, faults[reason].of(x)
		}
		return v, nil
	}
	if f.most == 0 {
		return func(rec []crdt.Value) (crdt.Value, error) {
			out, err := one(evals[0], rec)
			for _, e := range evals[1:] {
				if err != nil || out.IsNull() {
					break
				}
				var v crdt.Value
				if v, err = one(e, rec); err != nil || v.IsNull() {
					return v, err
				}
				out, err = apply(out, v, crdt.Null())
			}
			return out, err
		}
	}
	return func(rec []crdt.Value) (crdt.Value, error) {
		var args [3]crdt.Value
		for i, e := range evals {
			v, err := one(e, rec)
			if err != nil || v.IsNull() {
				return v, err
			}
			args[i] = v
		}
		return apply(args[0], args[1], args[2])
	}
}

// argument converts v to a type that a function takes: an untyped text to a number where it takes no texts.
func argument(v crdt.Value, takes Type) (crdt.Value, bool) {
	switch v.Kind() {
	case crdt.KindInt, crdt.KindFloat:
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

var functionReasons = []string{overflows, noNumber, offEarth, wrongLength}

func fnAbs(v, _, _ crdt.Value) (crdt.Value, string) {
	switch {
	case v.Kind() == crdt.KindFloat:
		return crdt.Float(math.Abs(v.Float())), ""
	case v.Int() == math.MinInt64:
		return v, overflows
	case v.Int() < 0:
		return crdt.Int(-v.Int()), ""
	}
	return v, ""
}

// rounding leaves integers unchanged and rounds a float to a float.
func rounding(f func(float64) float64) func(x, y, z crdt.Value) (crdt.Value, string) {
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		if x.Kind() == crdt.KindInt {
			return x, ""
		}
		return crdt.Float(f(x.Float())), ""
	}
}

// fnLeast returns x unless y compares as sign to it.
func fnLeast(sign int) func(x, y, z crdt.Value) (crdt.Value, string) {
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

func textFunction(f func(string) string) func(x, y, z crdt.Value) (crdt.Value, string) {
	return func(x, _, _ crdt.Value) (crdt.Value, string) { return crdt.Text(f(x.Text())), "" }
}

// plain writes a value as text: numbers and booleans as rows print them.
func plain(v crdt.Value) string {
	if isText(v) {
		return v.Text()
	}
	return string(v.AppendJSON(nil))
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
