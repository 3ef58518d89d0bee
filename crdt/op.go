package crdt

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/internal/aggregate"
)

// Op is an aggregate. Its number is stored in cells and never changes its meaning.
type Op uint8

// The aggregates.
const (
	OpRecords  Op = 1  // count(): records
	OpCount    Op = 2  // count(x): non-null values
	OpSum      Op = 3  // exact; a float if one value was a float
	OpMin      Op = 4  // least by Compare
	OpMax      Op = 5  // greatest by Compare
	OpAvg      Op = 6  // the exact quotient, rounded once
	OpDistinct Op = 7  // exact number of canonical values
	OpStddev   Op = 8  // of the sample, from exact sums, rounded once before the root
	OpFirst    Op = 9  // the value of the first record by Order
	OpLast     Op = 10 // the value of the last record by Order

	OpApproxDistinct Op = 11 // an estimate of OpDistinct, with a standard error of 0.8%
	OpQuantile       Op = 12 // the least value that a fraction of all values does not exceed, within 0.4%
	OpTopK           Op = 13 // the most frequent canonical values, with their counts
	OpArgMin         Op = 14 // of lists [by, x], the x of the least by; among equals, of the first record
	OpArgMax         Op = 15 // the same for the greatest by
	OpBottomN        Op = 16 // a list of the first n as OpArgMin ranks them
	OpTopN           Op = 17 // a list of the first n as OpArgMax ranks them
	OpCollect        Op = 18 // of lists [x], a list of the x of the first n records

	OpPercentileCont Op = 19 // the exact percentile, interpolated between two values
	OpPercentileDisc Op = 20 // the first value in order that has a fraction of all values at or before it
	OpMode           Op = 21 // the most frequent value; among equals, the first in order
	OpDistinctList   Op = 22 // a sorted list of the different values
)

// ops is the table of aggregates, by Op. DESIGN.md says how to add one.
var ops = [...]struct {
	aggregate.Spec
	new    func(Op, aggregate.Param) accumulator // nil for those that are inline
	stream streamer                              // nil where an encoding is small, can't be cut, or is a ranking
}{
	OpRecords: {Spec: aggregate.Spec{Name: "count", Takes: aggregate.Nothing, Gives: aggregate.Count, Additive: true, Subtracts: true}},
	OpCount:   {Spec: aggregate.Spec{Name: "count", Takes: aggregate.Any, Gives: aggregate.Count, Additive: true, Subtracts: true}},
	OpSum:     {Spec: aggregate.Spec{Name: "sum", Takes: aggregate.Number, Gives: aggregate.Total, Additive: true, Subtracts: true}},
	OpAvg:     {Spec: aggregate.Spec{Name: "avg", Takes: aggregate.Number, Gives: aggregate.Float, Mean: true, Subtracts: true}},
	OpStddev:  {Spec: aggregate.Spec{Name: "stddev", Takes: aggregate.Number, Gives: aggregate.Float, Subtracts: true}},
	OpMin:     {Spec: aggregate.Spec{Name: "min", Takes: aggregate.Ordered, Gives: aggregate.OneOfInput, Sorts: true}},
	OpMax:     {Spec: aggregate.Spec{Name: "max", Takes: aggregate.Ordered, Gives: aggregate.OneOfInput, Sorts: true}},

	OpDistinct: {new: newSet, stream: setStreamer{},
		Spec: aggregate.Spec{Name: "distinct", Takes: aggregate.Canonical, Gives: aggregate.Count, Sorts: true}},
	OpFirst: {new: newPicked,
		Spec: aggregate.Spec{Name: "first", Takes: aggregate.Any, Gives: aggregate.OneOfInput, Picks: aggregate.FirstRecord, Sorts: true}},
	OpLast: {new: newPicked,
		Spec: aggregate.Spec{Name: "last", Takes: aggregate.Any, Gives: aggregate.OneOfInput, Picks: aggregate.LastRecord, Sorts: true}},

	OpApproxDistinct: {new: newRegisters,
		Spec: aggregate.Spec{Name: "approx_distinct", Takes: aggregate.Canonical, Gives: aggregate.Count, Sorts: true}},
	OpQuantile: {new: newCounts, stream: countStreamer{OpQuantile},
		Spec: aggregate.Spec{Name: "quantile", Takes: aggregate.Number, Parameter: aggregate.Fraction, Gives: aggregate.Float, Subtracts: true}},
	OpTopK: {new: newCounts, stream: countStreamer{OpTopK},
		Spec: aggregate.Spec{Name: "topk", Takes: aggregate.Canonical, Parameter: aggregate.Length, Gives: aggregate.List, Sorts: true}},
	OpArgMin: {new: newRanking,
		Spec: aggregate.Spec{Name: "argmin", Takes: aggregate.Ranked, Gives: aggregate.OneOfInput, Sorts: true}},
	OpArgMax: {new: newRanking,
		Spec: aggregate.Spec{Name: "argmax", Takes: aggregate.Ranked, Gives: aggregate.OneOfInput, Sorts: true}},
	OpBottomN: {new: newRanking,
		Spec: aggregate.Spec{Name: "bottomn", Takes: aggregate.Ranked, Parameter: aggregate.LengthTies, Gives: aggregate.List, Sorts: true}},
	OpTopN: {new: newRanking,
		Spec: aggregate.Spec{Name: "topn", Takes: aggregate.Ranked, Parameter: aggregate.LengthTies, Gives: aggregate.List, Sorts: true}},
	OpCollect: {new: newRanking,
		Spec: aggregate.Spec{Name: "collect", Takes: aggregate.Listed, Parameter: aggregate.Length, Gives: aggregate.List, Sorts: true}},

	OpPercentileCont: {new: newCounts, stream: countStreamer{OpPercentileCont},
		Spec: aggregate.Spec{Name: "percentile_cont", Takes: aggregate.Number, Parameter: aggregate.FractionOrder, Gives: aggregate.Float, Sorts: true}},
	OpPercentileDisc: {new: newCounts, stream: countStreamer{OpPercentileDisc},
		Spec: aggregate.Spec{Name: "percentile_disc", Takes: aggregate.Ordered, Parameter: aggregate.FractionOrder, Gives: aggregate.OneOfInput, Sorts: true}},
	OpMode: {new: newCounts, stream: countStreamer{OpMode},
		Spec: aggregate.Spec{Name: "mode", Takes: aggregate.Ordered, Parameter: aggregate.Order, Gives: aggregate.OneOfInput, Sorts: true}},
	OpDistinctList: {new: newCounts, stream: countStreamer{OpDistinctList},
		Spec: aggregate.Spec{Name: "distinct_list", Takes: aggregate.Ordered, Parameter: aggregate.Order, Gives: aggregate.List, Sorts: true}},
}

// opEnd follows the last Op. Ops are numbered from 1, without gaps.
const opEnd = Op(len(ops))

func (o Op) valid() bool { return o >= OpRecords && o < opEnd }

// Spec describes the aggregate to Watershed's own packages; the fields of its result are not promised to others. An Op that this build
// does not have, such as the one after the last, has an empty Spec.
func (o Op) Spec() aggregate.Spec {
	if o.valid() {
		return ops[o].Spec
	}
	return aggregate.Spec{}
}

// String returns the aggregate's name in a job file.
func (o Op) String() string {
	if o.valid() {
		return ops[o].Name
	}
	return fmt.Sprintf("op(%d)", uint8(o))
}

// ParseOp returns the aggregate that takes a value under that name in a job file: "count" is OpCount, and without
// an argument the caller takes OpRecords instead. It reports whether this package has such an aggregate.
func ParseOp(name string) (Op, bool) {
	for o := OpRecords; o < opEnd; o++ {
		if ops[o].Name == name && ops[o].Takes != aggregate.Nothing {
			return o, true
		}
	}
	return 0, false
}

// MaxColumns bounds the aggregates of a job.
const MaxColumns = 1024

// Schema says what the cells of a generation hold. It must not change once a cell was made from it.
type Schema struct {
	Ops   []Op // at most MaxColumns
	Spans bool // cells keep their least and greatest event time, as sessions need
	// Params has a constant for each of Ops, such as the n of topk, or is nil. Only Watershed's own packages make these.
	Params []aggregate.Param
}

// ErrArgument marks a value that an aggregate does not accept; its record is invalid.
var ErrArgument = errors.New("wrong argument")

// Check returns v as Cell.Add takes it for op, or fails with ErrArgument. Null stays null and is skipped by every aggregate
// but OpRecords. An untyped text becomes a number for sum, avg and stddev and a text for all others; an integer beyond 64
// bits is never accepted.
func Check(op Op, v Value) (Value, error) {
	takes := aggregate.Any
	if op.valid() {
		takes = ops[op].Takes
	}
	switch {
	case takes == aggregate.Nothing:
		return Null(), nil
	case v.kind == KindNull || v.kind == KindRaw && v.text == "":
		return Null(), nil
	case v.kind == KindBig:
		return Value{}, fmt.Errorf("%w: the aggregate %s does not accept an integer beyond 64 bits", ErrArgument, op)
	case takes.Ranks() || v.kind == KindList:
		return checkList(op, takes, v)
	case takes == aggregate.Number:
		return checkNumber(op, v)
	case takes == aggregate.Canonical:
		return v.Canonical(), nil
	case v.kind == KindRaw:
		v.kind = KindText
	}
	return v, nil
}

func checkList(op Op, takes aggregate.Argument, v Value) (Value, error) {
	switch {
	case takes == aggregate.Number:
		return Value{}, fmt.Errorf("%w: %s of a list", ErrArgument, op)
	case takes.Ranks() && !isEntry(op, v):
		return Value{}, fmt.Errorf("%w: internal error: the aggregate %s expects its arguments packed into one list, and got a different value", ErrArgument, op)
	case !v.isList(maxListDepth):
		return Value{}, fmt.Errorf("%w: the aggregate %s does not accept lists that nest deeper than %d levels", ErrArgument, op, maxListDepth)
	case takes == aggregate.Canonical:
		return v.Canonical(), nil
	}
	return v, nil
}

func checkNumber(op Op, v Value) (Value, error) {
	switch v.kind {
	case KindInt, KindFloat, KindDecimal:
		return v, nil
	case KindRaw:
		n, ok := v.Spelled()
		if !ok {
			return Value{}, fmt.Errorf("%w: %w", ErrArgument, notNumber(v.text))
		}
		if n.kind == KindBig {
			return Value{}, fmt.Errorf("%w: the aggregate %s does not accept an integer beyond 64 bits", ErrArgument, op)
		}
		return n, nil
	case KindBool:
		return Value{}, fmt.Errorf("%w: %s of a boolean", ErrArgument, op)
	}
	return Value{}, fmt.Errorf("%w: %s of a text", ErrArgument, op)
}

func notNumber(s string) error {
	if len(s) > 40 {
		s = s[:40]
	}
	return fmt.Errorf("%q is no number", s)
}
