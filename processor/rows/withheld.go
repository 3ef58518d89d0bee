package rows

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// Withheld tells of a row that exceeds a limit, or has an UnknownValue or a FailedExpression, or of several such rows of a key. It would be
// truncated or wrongly null, so it is given to nobody: it is Hidden, or is not made at all.
type Withheld struct {
	Key   []byte // borrowed; it may lack the name of a row
	End   int64  // of the window
	Limit Caveat
	Why   error // nil if the Limit says all
}

// Explain says which row is withheld, and why, given the names of its key's members. It quotes the key.
func (w Withheld) Explain(members []string) string {
	if w.Why != nil {
		return fmt.Sprintf("%s: %v", Describe(members, w.Key, w.End), w.Why)
	}
	return fmt.Sprintf("%s: %v", Describe(members, w.Key, w.End), w.Limit)
}

// Withhold tells the span's Withheld, if it has one.
func (s *Span) Withhold(w Withheld) {
	if s.Withheld != nil {
		s.Withheld(w)
	}
}

// LimitError says that a row can't be made because of a limit.
type LimitError struct {
	Limit  Caveat
	Reason string
}

// Error returns the reason.
func (e *LimitError) Error() string { return e.Reason }

// LimitOf returns the limit that has caused an error, if one has.
func LimitOf(err error) (limit Caveat, ok bool) {
	if e, ok := errors.AsType[*LimitError](err); ok {
		return e.Limit, true
	}
	e, ok := errors.AsType[*expr.EvalError](err)
	return RowCut, ok && e.TooLarge()
}

// lacks has the values of a row that limits have truncated or made null.
type lacks struct {
	slots []int // in the walk's record
	limit Caveat
	why   error
}

// add notes a value. The first one tells why the row is withheld.
func (l *lacks) add(slot int, limit Caveat, why error) {
	if len(l.slots) == 0 {
		l.limit, l.why = limit, why
	}
	l.slots = append(l.slots, slot)
}

// MayGiveFailed reports whether a Lenient span may have rows of a stage that any other one withholds.
func MayGiveFailed(s *plan.Stage) bool {
	if join := s.Join(); join != nil {
		return s.Plan.SQLNulls && join.On != nil && join.Type != plan.Inner && s.LikeTable(0) && s.LikeTable(1)
	}
	w := s.Aggregation()
	return w.Strict && (w.Derived != nil || w.Having != nil)
}
