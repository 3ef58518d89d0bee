package sqljob

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/internal/sql"
	"github.com/watershed-db/watershed/internal/strict"
)

// windows has the field of the job file for each interval of a window's call. Only the offset may be left out.
var windows = map[string]struct {
	fields []string
	usage  string
}{
	"tumble":   {[]string{"tumbling", "offset"}, "TUMBLE(source, time, size [, offset])"},
	"hop":      {[]string{"every", "hopping", "offset"}, "HOP(source, time, slide, size [, offset])"},
	"cumulate": {[]string{"every", "cumulative", "offset"}, "CUMULATE(source, time, step, size [, offset])"},
	"session":  {[]string{"session"}, "SESSION(source, time, gap)"},
}

func windowOf(view *sql.CreateView, src *source) (*node, error) {
	call := view.Select.From.Window
	if call == nil {
		global := text(view.Select.From.Name, "global", "true")
		global.kind = bareKind
		return mapping(global, "window", global), nil
	}
	if err := src.requireEventTime(call.Time); err != nil {
		return nil, err
	}
	form := windows[call.Kind]
	if n := len(call.Args); n > len(form.fields) || n < len(form.fields) && form.fields[n] != "offset" {
		return nil, sql.Errorf(call, sql.Syntax, form.usage, "%s with %d arguments", strings.ToUpper(call.Kind), n+2)
	}
	if call.PartitionBy != nil && call.Kind != "session" {
		return nil, sql.Errorf(call.PartitionBy[0], sql.Syntax, "GROUP BY alone", "only SESSION has PARTITION BY")
	}
	window := mapping(call, "window")
	for i, arg := range call.Args {
		length, err := lengthOf(arg)
		if err != nil {
			return nil, err
		}
		window.add(text(arg, form.fields[i], length))
	}
	if form.fields[0] == "every" {
		step, size := call.Args[0].(*sql.Interval), call.Args[1].(*sql.Interval)
		if step.Months > size.Months || step.Months == size.Months && step.Millis > size.Millis {
			return nil, sql.Errorf(step, sql.WrongValue, form.usage, "the first interval is longer than the second")
		}
	}
	window.order("*", "every", "offset")
	return window, nil
}

// lengthOf returns an interval as a job file has it.
func lengthOf(e sql.Expr) (string, error) {
	const century = 100 * 365 * 24 * 3600 * 1000
	i, ok := e.(*sql.Interval)
	switch {
	case !ok:
		return "", sql.Errorf(e, sql.WrongType, "one such as INTERVAL '5' MINUTE", "this is no interval")
	case i.Months != 0 && i.Millis != 0 && !mutant.On("interval-loses-its-days"):
		return "", sql.Errorf(e, sql.WrongValue, "whole months, or no months", "the interval has both months and shorter units")
	case max(i.Millis, -i.Millis) > century:
		return "", sql.Errorf(e, sql.WrongValue, "at most a hundred years", "the interval is too long")
	case i.Months == 0:
		return strict.FormatDuration(i.Millis), nil
	case i.Months%12 == 0:
		return fmt.Sprintf("%dy", i.Months/12), nil
	}
	return fmt.Sprintf("%dmo", i.Months), nil
}
