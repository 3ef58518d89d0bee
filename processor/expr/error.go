package expr

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/strict"
)

// ErrEval is wrapped by every error of Program.Eval.
var ErrEval = errors.New("evaluation failed")

// Code tells kinds of failures apart.
type Code uint8

// The codes.
const (
	BadValue   Code = iota // any other
	NoNumber               // an operator or function takes a number, or values with an order
	Misspelled             // a text is read as a number, and spells none
	Unusable               // a field holds what its column can't
	ByZero
	OutOfRange
	Interrupted // a search was ended from outside
)

// EvalError says why an expression has no value for a record. Errors are made when the expression is compiled, so that a
// failing record costs no allocation, unless a text is to blame.
type EvalError struct {
	Where  string // the place in the job file, such as sources[0].where
	At     int    // the character of the expression, from 1
	Reason string
	Text   string // the text that is to blame, quoted; "" if none is
	Code   Code
	Place  string // file:line:column, if the job was written in SQL

	node          *Node  // that has failed; nil if it is not known
	held          string // what an Unusable field holds, as Reason describes it
	outsideDomain bool   // the function has no value for its arguments, in any engine
	notATime      bool   // an argument is no time in the years that Watershed has
	tooLarge      bool   // the value exists, but exceeds a limit on its size
}

// IsNoTime reports whether an evaluation has failed because a value can't be read as a time.
func IsNoTime(err error) bool {
	e, ok := errors.AsType[*EvalError](err)
	return ok && e.notATime
}

// fault makes the error of an evaluation that fails at n.
func (u *Use) fault(n *Node, code Code, format string, args ...any) *EvalError {
	return &EvalError{Where: u.Where, At: n.At + 1, Reason: fmt.Sprintf(format, args...), Code: code, Place: u.Scope.place(n.At), node: n}
}

// Fields returns those that the failed part of the expression reads.
func (e *EvalError) Fields() []*Node {
	if e.node == nil {
		return nil
	}
	return e.node.Fields()
}

func (s *Scope) place(character int) string {
	if s.Locate == nil {
		return ""
	}
	return s.Locate(character)
}

// Error returns where: reason at character N: text. With a Place it is place: reason: text.
func (e *EvalError) Error() string {
	var s string
	if e.Place != "" {
		s = e.Place + ": " + strings.TrimSuffix(e.Reason, ",")
	} else {
		s = fmt.Sprintf("%s: %s at character %d", e.Where, e.Reason, e.At)
	}
	if e.Text != "" {
		s += ": " + e.Text
	}
	return s
}

// TooLarge reports whether the expression has a value, which only exceeds a limit on its size.
func (e *EvalError) TooLarge() bool { return e.tooLarge }

// Unwrap returns ErrEval.
func (e *EvalError) Unwrap() error { return ErrEval }

// Value returns the text that is to blame, which may be cut short, or "".
func (e *EvalError) Value() string {
	quoted, _ := strconv.QuotedPrefix(cmp.Or(e.Text, e.held))
	text, _ := strconv.Unquote(quoted)
	return text
}

// of returns the error with the text that is to blame: the first of the values that is a text and does not count as a number.
func (e *EvalError) of(values ...crdt.Value) *EvalError {
	for _, v := range values {
		if _, ok := number(v); !ok && isText(v) {
			blamed := *e
			blamed.Text = strconv.Quote(strict.Shorten(v.Text()))
			return &blamed
		}
	}
	return e
}

// unusable returns an error at the same place for a field that holds no value.
func (e *EvalError) unusable(name string, v crdt.Value) *EvalError {
	reason := name + " holds " + v.Text() + ", which can't be used here,"
	return &EvalError{Where: e.Where, At: e.At, Reason: reason, Code: Unusable, Place: e.Place, node: e.node, held: v.Text()}
}

// ArgumentError says why an aggregate can't take the value of an expression.
type ArgumentError struct {
	Value crdt.Value
	of    *Program
	why   error
}

// Refuse returns the error for a value of a program. why wraps crdt.ErrArgument.
func Refuse(p *Program, v crdt.Value, why error) error { return &ArgumentError{v.Clone(), p, why} }

// Error returns the expression, or its place in the SQL, and why it is refused.
func (e *ArgumentError) Error() string {
	return fmt.Sprintf("%.*s: %v", MaxBytes, cmp.Or(e.of.place, e.of.source), e.why)
}

// Fields returns those that the refused value is made of.
func (e *ArgumentError) Fields() []*Node { return Tree(e.of).Fields() }

// Unwrap returns the aggregate's error.
func (e *ArgumentError) Unwrap() error { return e.why }
