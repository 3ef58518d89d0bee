package logical

import (
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
)

// windowForms has, for each kind of windows, how many intervals its call has at least and at most.
var windowForms = map[string]struct {
	least, most int
	usage       string
}{
	Tumble:   {1, 2, "TUMBLE(source, time, size [, offset])"},
	Hop:      {2, 3, "HOP(source, time, slide, size [, offset])"},
	Cumulate: {2, 3, "CUMULATE(source, time, step, size [, offset])"},
	Session:  {1, 1, "SESSION(source, time, gap)"},
}

// CheckWindow checks the arguments of a call, in a job or in a query.
func CheckWindow(call *sql.Window) error {
	form := windowForms[call.Kind]
	if n := len(call.Args); n < form.least || n > form.most {
		return sql.Errorf(call, sql.Syntax, form.usage, "%s with %d arguments", strings.ToUpper(call.Kind), n+2)
	}
	if call.PartitionBy != nil && call.Kind != Session {
		return sql.Errorf(call.PartitionBy[0], sql.Syntax, "GROUP BY alone", "only SESSION has PARTITION BY")
	}
	for _, arg := range call.Args {
		if err := CheckLength(arg); err != nil {
			return err
		}
	}
	w := Window{Call: call}
	if step, size := w.Interval(0), w.Size(); step.Months > size.Months || (step.Months == size.Months && step.Millis > size.Millis) {
		return sql.Errorf(step, sql.WrongValue, form.usage, "the first interval is longer than the second")
	}
	return nil
}

// Offset returns by how much the call moves its windows, or an empty interval.
func (w *Window) Offset() *sql.Interval { return w.Interval(windowForms[w.Call.Kind].least) }

// CheckLength checks that an expression is an interval that windows, frames and watermarks can go by.
func CheckLength(e sql.Expr) error {
	const years = 100
	switch i, ok := e.(*sql.Interval); {
	case !ok:
		return sql.Errorf(e, sql.WrongType, "one such as INTERVAL '5' MINUTE", "the length of a window must be a constant interval")
	case i.Months != 0 && i.Millis != 0:
		return sql.Errorf(e, sql.WrongValue, "whole months, or no months", "the interval has both months and shorter units")
	case max(i.Millis, -i.Millis) > years*365*Day || max(i.Months, -i.Months) > years*12:
		return sql.Errorf(e, sql.WrongValue, "at most a hundred years", "the interval is too long")
	}
	return nil
}
