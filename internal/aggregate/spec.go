// Package aggregate has the terms in which crdt's table describes an aggregate to the rest of Watershed. Job files, column
// types and the processor read a Spec, and never ask which aggregate they have. The package is pure.
package aggregate

// Spec describes an aggregate.
type Spec struct {
	// Name is what a job file calls. Two aggregates may share it if one of them takes Nothing.
	Name      string
	Takes     Argument
	Parameter Parameter
	Gives     Result
	// Additive says that the result is the total of what each record contributes, so a later record can undo an earlier one.
	Additive bool
	// Subtracts says that crdt.Cell.Subtract can take its values away again.
	Subtracts bool
	// Sorts says that the result follows from the first values in some order (crdt.Cell.AppendRank), or from how many differ.
	Sorts bool
	// Mean says that over decimals the result is a decimal of QuotientPlaces more, and not a Float.
	Mean  bool
	Picks Pick
}

// Argument says what an aggregate takes of a record, and so what crdt.Check makes of a value.
type Argument uint8

// The kinds of arguments.
const (
	Any       Argument = iota // any value, as it is
	Nothing                   // no argument
	Number                    // an integer, a float or a decimal; an untyped text must spell one
	Ordered                   // any value, to compare it by size; a job file reads an untyped text that spells a number as that number
	Canonical                 // any value, to tell it from others: 1 and 1.0 are one
	// Ranked is a list [by, x]: a value that is not null, as for Ordered, and any value to keep. The number of the row among
	// those of its record may follow them.
	Ranked
	// Listed is a list [x] of a value that is not null. The number of the row may follow it.
	Listed
)

// Ranks reports whether the argument is Ranked or Listed.
func (a Argument) Ranks() bool { return a == Ranked || a == Listed }

// KeepsNumbers reports whether crdt.Check returns every integer, float and decimal as it is, so that a caller may skip it for them.
func (a Argument) KeepsNumbers() bool { return a == Any || a == Number || a == Ordered }

// Result is the type of an aggregate's result. Over no values a Count is 0, and every other result is null.
type Result uint8

// The types of results.
const (
	Count      Result = iota + 1 // an integer
	Total                        // an integer or a decimal of any size, or a float
	Float                        // a rounded float, whose digits need not end
	OneOfInput                   // one of the values that the aggregate took
	List                         // a list
)

// QuotientPlaces is how many more places a mean of decimals, or a quotient, has than what is divided.
const QuotientPlaces = 6

// Pick says which record's value an aggregate keeps, if the order of records alone decides that.
type Pick uint8

// The records that an aggregate may pick.
const (
	NoRecord Pick = iota
	FirstRecord
	LastRecord
)
