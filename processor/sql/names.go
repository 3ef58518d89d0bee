package sql

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
)

// This file has the rules and the errors for names that the packages which resolve them share.

// Dotted returns a name of several parts as one text.
func Dotted(path []Name) string {
	return strings.Join(lists.Map(path, func(n Name) string { return n.Text }), ".")
}

// ItemName returns what a job calls an item of a SELECT that has no AS, or Anonymous. nameOf returns the name of a column.
// weak says that the name is that of a CASE, or of the array or map that the item takes an element of.
func ItemName(e Expr, nameOf func(*Column) string) (name string, weak bool) {
	switch e := e.(type) {
	case *Column:
		return nameOf(e), false
	case *Call:
		return e.Name, false
	case *Case:
		return "case", true
	case *Cast:
		return ItemName(e.X, nameOf)
	case *Index:
		if member, ok := e.At.(*Literal); ok && e.Dot {
			return strings.ToLower(member.Text), false
		}
		name, _ = ItemName(e.X, nameOf)
		return name, name != Anonymous
	}
	return Anonymous, false
}

// Undeclared returns the error for a relation that a query reads and the job file does not declare. known lists the declared ones.
func Undeclared(name Name, known []string) *Error {
	return Errorf(name, UnknownTable, "CREATE SOURCE "+name.Written+" (...) WITH (format = 'json') in this file, or the file or directory that declares it",
		"relation %q does not exist%s", name.Text, strict.DidYouMean(name.Text, known))
}

// NotInFrom returns the error for a name before a dot that no relation of the query has.
func NotInFrom(at Node, name string) *Error {
	return Errorf(at, UnknownTable, "the name or alias of a relation after FROM", "missing FROM-clause entry for table %q", strict.Shorten(name))
}

// ColumnInFrom is what a query may name.
const ColumnInFrom = "a column of what stands after FROM"

// NoColumn returns the error for a name that none of the known columns has.
func NoColumn(at Node, name string, known []string, expected string) *Error {
	return Errorf(at, UnknownColumn, expected, "column %q does not exist%s", strict.Shorten(name), strict.DidYouMean(name, known))
}

// Ambiguous returns the error for a name that several columns have.
func Ambiguous(at Node, name string) *Error {
	return Errorf(at, AmbiguousColumn, "its relation's name before it, or AS and a name of its own where it is selected",
		"column reference %q is ambiguous", strict.Shorten(name))
}

// NoPosition returns the error for a number in a clause such as ORDER BY that is not the position of an item.
func NoPosition(number *Literal, clause string, items int) *Error {
	return Errorf(number, WrongReference, fmt.Sprint("1 to ", items), "%s position %s is not in select list", clause, strict.Shorten(number.Text))
}

// TooManyNames returns the error for a list of names that is longer than a relation's list of columns.
func TooManyNames(names []Name, columns int) *Error {
	return Errorf(names[0], WrongReference, "no more names than columns", "the relation has %d columns available but %d columns specified", columns, len(names))
}

// UnequalSides returns the error for the queries of UNION, INTERSECT or EXCEPT if their numbers of columns differ.
func UnequalSides(at Node, op string, left, right int) *Error {
	return Errorf(at, Syntax, "as many in each", "each %s query must have the same number of columns, not %d and %d", op, left, right)
}
