package rounding

import (
	"fmt"
	"math"
	"slices"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/emit"
)

// Capacity is how finely a column of a table stores numbers or times. The zero Capacity rounds nothing.
type Capacity struct {
	kind   string
	places int
}

// The capacities without a parameter.
var (
	Float32 = Capacity{kind: "float"}
	Float64 = Capacity{kind: "double"}
	Days    = Capacity{kind: "time", places: -1}
	Bytes   = Capacity{kind: "bytes"}
	// Doubles is that of documents whose numbers are integers of 64 bits or doubles.
	Doubles = Capacity{kind: "json"}
)

// Places is the capacity of numbers with a scale.
func Places(scale int) Capacity { return Capacity{"decimal", scale} }

// Seconds is the capacity of times with some places.
func Seconds(places int) Capacity { return Capacity{"time", places} }

// doubleDigits is how many digits every double keeps.
const doubleDigits = 15

// rounds reports whether some values of a job's column have digits that the capacity lacks. A text may spell any.
func (c Capacity) rounds(given sinks.FlatColumn) bool {
	if c == Doubles {
		return given.JSON || (given.Kind == sqltype.Decimal && Float64.rounds(given)) || slices.ContainsFunc(given.Parts, c.rounds)
	}
	if given.Form == sqltype.ArrayForm {
		return c.rounds(given.Parts[0])
	}
	places := math.MaxInt
	switch {
	case given.Kind == sqltype.Bool:
		return false
	case given.Kind == sqltype.Date:
		places = Days.places
	case given.Kind == sqltype.Int, given.Digits > 0, given.IsTimestamp():
		places = given.Places
	}
	switch c.kind {
	case "float":
		return given.Kind != sqltype.Float || !given.Narrow
	case "double":
		return given.Kind != sqltype.Float && !given.Narrow && (given.Digits == 0 || given.Digits > doubleDigits)
	case "decimal":
		return places > c.places
	case "time":
		return min(places, 6) > c.places
	}
	return false
}

// Warn tells a spec if a column would not store the job's values as they are. column has its name and its type.
func (c Capacity) Warn(spec emit.Spec, column string, given sinks.FlatColumn, inKey bool) {
	switch {
	case spec.Alters == nil:
	case c == Bytes && given.Kind == sqltype.Text && !given.Base64:
		spec.Alters(fmt.Sprintf("the column %s gets the letters of a text: if that is base64, as Debezium writes bytes, declare the source's column as BYTEA", column))
	case inKey || !c.rounds(given):
	case c == Doubles:
		spec.Alters(fmt.Sprintf("the column %s may round the numbers within its documents to doubles: to keep all digits, make it a text", column))
	default:
		spec.Alters(fmt.Sprintf("the column %s may round the job's values: to keep all digits, give it a wider type", column))
	}
}
