package operator

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

// unitWatch notices fields whose unit of time changes within a source. That happens where the job's schema does not fix a unit. It also
// tells once of each decimal that is read as a float.
type unitWatch struct {
	last  *decode.Remark
	units []schema.Logical // by field
}

// doubt returns why the record of a remark may not count as the job means it to, or "".
func (w *unitWatch) doubt(in *plan.Input, r *decode.Remark) string {
	if r == w.last {
		return ""
	}
	if r.Doubt != "" {
		return r.Doubt // a later record tells of the units
	}
	if w.units == nil {
		w.units = make([]schema.Logical, len(in.Fields))
	}
	why := ""
	for f, unit := range r.Units[:min(len(r.Units), len(in.Fields))] { // a table reads more
		was := w.units[f]
		if unit == "" || f == in.Time.Field && !in.Time.Shared { // an event time is read by its own unit
			continue
		}
		w.units[f] = unit
		switch {
		case unit == schema.Decimal:
			if was != unit && (in.Fields[f].Number || slices.Contains(in.KeyFields, f)) {
				why = in.Fields[f].Name + " is a decimal, and this job reads it as the nearest float: exact sums and keys need a replay"
			}
		case was != "" && was.Unit() != unit.Unit():
			why = fmt.Sprintf("%s was %s and is %s now, and its numbers count as they are written",
				in.Fields[f].Name, was, unit)
		}
	}
	w.last = r
	return why
}
