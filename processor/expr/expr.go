// Package expr holds the expressions of jobs. A Checker reads a text as a typed tree whose parts know their place in the text, and
// compiles the tree to closures over the values of a record or a row. It is pure, and knows no file format.
package expr

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Bounds of an expression.
const (
	// MaxBytes is how much of an expression a message quotes.
	MaxBytes = 4096
	// MaxLongBytes bounds an expression, outside its lists of numbers and texts. It is 32 bytes for each part of the largest expression.
	MaxLongBytes = 64_000
	MaxArguments = 16 // of a call
	MaxFieldName = 1024
)

// evalFn is a compiled expression over the slots of a record or row.
type evalFn func(rec []crdt.Value) (crdt.Value, error)

// Program is a compiled expression. It is immutable and safe for concurrent use.
type Program struct {
	source string
	place  string // in the SQL, if the job was written in that
	tree   *Node
	eval   evalFn
	row    *rowMaker // where the expression is a call of row
	bare   int       // the slot where the expression is one field alone, else -1

	compiler *compiler // see Given; nil if the tree alone does not give eval
}

// Eval computes the expression over a record's values or a row's (key members, aggregates, derived values). The result may
// share texts with rec. It may be KindRaw where a field of that kind is passed through, and KindBig where a row's sum is.
// Errors wrap ErrEval.
func (p *Program) Eval(rec []crdt.Value) (crdt.Value, error) { return p.eval(rec) }

// String returns the expression as it is written in the file.
func (p *Program) String() string { return p.source }

// Bare returns the index of the field that the expression is, if it is one field and nothing else.
func (p *Program) Bare() (slot int, ok bool) { return p.bare, p.bare >= 0 }

// Tree returns the tree that a program was compiled from. It is no method, since Program is public as job.Program.
func Tree(p *Program) *Node { return p.tree }

// Slots returns all slots of a record that a program reads, in order. Those of Scope.TimeOf are among them.
func Slots(p *Program) (slots []int) {
	for _, f := range p.tree.Fields() {
		if slots = append(slots, f.Slot); f.timed {
			slots = append(slots, f.timeSlot)
		}
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// Placeholder returns a program that stands for a value which no expression computes. It must not be evaluated.
func Placeholder(name string) *Program {
	return &Program{source: name, tree: &Node{Op: Literal, Name: name, Type: Any}, bare: -1}
}
