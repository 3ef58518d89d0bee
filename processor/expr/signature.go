package expr

import (
	"slices"
	"strings"
)

// wholeBit marks a Number that SQL requires to be an integer. Expressions check that only when they are evaluated.
const wholeBit Type = 1 << 6

// The types of arguments that SQL tells apart from others of their kind.
const (
	Integer = Number | wholeBit
	Moment  = moment
)

// Signature is that of a function of SQL which takes the same arguments as a built-in.
type Signature struct {
	Name     string
	Of       string // the built-in's name
	Usage    string
	Takes    []Type // nil if it takes any number of arguments
	Optional int    // the last arguments that a call may leave out
	Gives    Type
	Numbers  Numbers
}

// SQLFunctions returns the signatures of all such functions.
func SQLFunctions() (all []Signature) {
	for _, f := range slices.Concat(tables...) {
		if f.folds {
			f.takes = nil
		}
		for _, name := range f.sql {
			calls := f.usage[:strings.LastIndexByte(f.usage, ')')+1] // a remark after them may not hold in SQL
			usage := strings.NewReplacer(f.name+"(", name+"(", `"`, "'").Replace(calls)
			all = append(all, Signature{Name: name, Of: f.name, Usage: usage, Takes: f.takes, Optional: f.optional, Gives: f.gives, Numbers: f.numbers})
		}
	}
	return all
}
