package expr

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
)

// copiedName is the function that lets special values through conversions. A call only marks the tree of its argument, so that whatever
// looks at a tree, as a changed job does for its state, finds the same value with and without it.
const copiedName = "copied"

// conversions are the functions that give their first argument in another form.
var conversions = []string{"float", numericName, decimalName, "string", "time_of_day", "timestamp", "timestamp_us", "parse_time", "parse_time_us",
	"fit_time", "fit_date", "truncate_time", "millis", "micros"}

// converted returns what a chain of conversions begins with, and the first of them, which is nil without any.
func (n *Node) converted() (operand, first *Node) {
	for n.Op == Call && slices.Contains(conversions, n.Name) {
		n, first = n.Args[0], n
	}
	return n, first
}

// IsColumn reports whether the node is a field, or only converts one.
func (n *Node) IsColumn() bool {
	operand, _ := n.converted()
	return operand.Op == Field
}

// copying gives a special value where a marked part fails for it.
func (c *compiler) copying(n *Node, eval evalFn) evalFn {
	if !n.Copies {
		return eval
	}
	operand, first := n.converted()
	read := func(rec []crdt.Value) (crdt.Value, error) { return rec[operand.Slot], nil }
	if operand.Op != Field {
		plain := *operand
		plain.Copies = false
		read = c.compile(&plain)
	}
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, failure := eval(rec)
		if failure == nil {
			return v, nil
		}
		held, _ := read(rec)                                  // one that fails is not special
		if operand.timed && !rec[operand.timeSlot].IsNull() { // its source knows better
			held = rec[operand.timeSlot]
		}
		if text, ok := specialText(held, first); ok {
			return crdt.Text(text), nil
		}
		return v, failure
	}
}

// Copying returns a field's program as if it stood in a call of copied.
func Copying(field *Program) *Program {
	p, tree := *field, *field.tree
	tree.Copies = true
	p.tree, p.eval = &tree, new(compiler).copying(&tree, field.eval)
	return &p
}

// CopiedFields returns the fields of a tree that are read only to be copied.
func (n *Node) CopiedFields() (fields []*Node) {
	n.walk(func(part *Node) bool {
		if operand, _ := part.converted(); part.Copies && operand.Op == Field {
			fields = append(fields, operand)
		}
		return true
	})
	return fields
}

// longClock matches a TIME of MySQL, which may be negative or beyond a day.
var longClock = regexp.MustCompile(`^-?\d{2,3}:[0-5]\d:[0-5]\d(\.\d{1,9})?$`)

// specialText returns the special value that a conversion has failed for. That may be nil.
func specialText(v crdt.Value, conversion *Node) (_ string, ok bool) {
	switch {
	case conversion == nil:
	case conversion.Name == "time_of_day":
		text := v.Text()
		if strings.Contains(text, ".") {
			text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
		}
		return text, longClock.MatchString(text)
	case v.Kind() == crdt.KindInt && conversion.Name == "fit_date":
		return timeText(v, special.Day)
	case v.Kind() == crdt.KindInt:
		return timeText(v, unitLengths[unitOf(conversion)])
	}
	return special.Text(v.Text())
}

func timeText(n crdt.Value, unit time.Duration) (_ string, ok bool) {
	t, ok := special.TimeOf(n.Int(), unit)
	return t.String(), ok
}
