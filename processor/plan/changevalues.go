package plan

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/expr"
)

// noteChangeValues tells a stage's inputs what its expressions make of the values that Debezium writes, so that each record can be
// checked when it is read.
func (s *Stage) noteChangeValues() {
	named := s.HasPart(func(n *expr.Node) bool {
		return n.Op == expr.Literal && strings.Contains(n.Value.Text(), special.Placeholder)
	})
	for i := range s.Inputs {
		in := &s.Inputs[i]
		in.NamesPlaceholder = named
		if s.Plan.SQLNulls && HasImages(in.Envelope) {
			s.noteUnits(in)
		}
	}
}

// noteUnits finds the units in which the stage reads an input's times, and the times that lose their microseconds.
func (s *Stage) noteUnits(in *Input) {
	dates := map[*expr.Node]bool{} // the DATE columns of stored jobs
	s.HasPart(func(n *expr.Node) bool {
		if isCall(n, "truncate_time") && n.Args[1].Value.Text() == "day" {
			dates[n.Args[0]] = true
		}
		return false
	})
	s.HasPart(func(n *expr.Node) bool {
		fits := isCall(n, "fit_time")
		if !(fits || isCall(n, "timestamp") || isCall(n, "timestamp_us")) || n.Args[0].Op != expr.Field || (fits && dates[n] && n.Args[1].Value.Text() == "ms") {
			return false
		}
		name := strings.TrimPrefix(n.Args[0].Name, in.As+".")
		field := slices.IndexFunc(in.Fields, func(f Field) bool { return f.Name == name })
		if field < 0 || field == in.Time.Field { // the event time has its own unit, and milliseconds in any case
			return false
		}
		if len(n.Args) > 1 {
			in.Units = appendNew(in.Units, FieldUnit{Field: field, Unit: n.Args[1].Value.Text(), Declared: !fits})
		}
		if isCall(n, "timestamp") || (fits && n.Args[1].Value.Text() == "ms") {
			in.CutTimes = appendNew(in.CutTimes, field)
		}
		return false
	})
}

func isCall(n *expr.Node, function string) bool { return n.Op == expr.Call && n.Name == function }

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
