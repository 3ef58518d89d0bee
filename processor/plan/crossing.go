package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/expr"
)

// Crossing says in sentences which fields of the job's records other regions get. Only the stages that read topics count, since each
// region makes the later ones itself.
func (p *Plan) Crossing() []string {
	if p.Scope.Regional {
		return p.RegionalCrossing(p.Targets())
	}
	if !p.Needs().Shards {
		return []string{"no field crosses regions, except where a message about a record quotes it"}
	}
	var lines []string
	for _, s := range p.TopicStages() {
		for i := range s.Inputs {
			if s.Inputs[i].Staged {
				continue
			}
			if line := s.crossing(i); !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	return append(lines, "any field may also reach other regions in an error message about its record, or through a topic mirror")
}

// RegionalCrossing is Crossing for a regional job. targets are those of its own that may be outside a region which runs it.
func (p *Plan) RegionalCrossing(targets []string) []string {
	runs := "it runs in " + p.Scope.Where() + ", over each region's own records"
	if len(targets) == 0 {
		return []string{"no field crosses regions: " + runs}
	}
	return []string{runs + "; its rows go to " + strings.Join(targets, ", ") + ", and cross regions with all their columns if that is elsewhere"}
}

// Targets lists the targets of the job's sinks, as sinks.TargetOf names them.
func (p *Plan) Targets() (targets []string) {
	for _, sink := range p.Emit.Sinks {
		if target := sinks.TargetOf(sink); target != "" && !slices.Contains(targets, target) {
			targets = append(targets, target)
		}
	}
	return targets
}

// crossing says what the slots of one input hold.
func (s *Stage) crossing(input int) string {
	in := &s.Inputs[input]
	single, summed := s.keptOf(input)
	var named, parts []string
	add := func(how string, names []string) {
		slices.Sort(names)
		names = lists.Filter(slices.Compact(names), func(name string) bool { return !slices.Contains(named, name) })
		if len(names) > 0 {
			named = append(named, names...)
			parts = append(parts, strings.Join(names, ", ")+" "+how)
		}
	}
	add("in keys", in.fieldsIn(in.Key))
	add("as single values", in.fieldsIn(single))
	add("in totals", in.fieldsIn(summed))
	parts = append(parts, "counts and event times")
	patching := s.Patching(input)
	if patching != nil && len(patching.Conditions) > 1 {
		parts = append(parts, "which of the filter's conditions a row meets")
	}
	if patching != nil && patching.KeepsFiltered {
		parts = append(parts, "of the rows that are filtered out, only the key")
	}
	return "replicated to other regions from topic " + cmp.Or(in.CopyOf, in.Topic) + ": " + strings.Join(parts, "; ")
}

// keptOf returns the expressions of an input whose single values, or their hashes, may be in a slot, and those that are only added up.
func (s *Stage) keptOf(input int) (single, summed []*expr.Program) {
	switch body := s.Body.(type) {
	case *Select:
		single = slices.Clone(body.Kept[input])
	case *Fold:
		for _, e := range body.Events {
			if e.Input == input {
				single = append(single, lists.Map(e.Takes, func(t Taken) *expr.Program { return t.Program })...)
			}
		}
	case *Windows:
		for _, a := range body.Aggregates {
			switch {
			case a.Input != input:
			case a.Op.Spec().Additive || a.Op.Spec().Name == "avg":
				summed = append(summed, a.Arg, a.Where)
			default:
				single = append(single, a.Arg, a.By)
				summed = append(summed, a.Where)
			}
		}
	}
	if HasUnique(s.Inputs) { // each record has a slot of its own
		return append(slices.Concat(single, summed, s.Inputs[input].Distinct), s.Inputs[input].Unique), nil
	}
	return single, summed
}

// fieldsIn names the fields that expressions over the input's records read, behind its function if it has one. It skips nil.
func (in *Input) fieldsIn(programs []*expr.Program) (names []string) {
	fields := in.Fields
	if in.Process != nil {
		fields = in.Process.Fields
	}
	for _, slot := range slotsOf(lists.Filter(programs, func(p *expr.Program) bool { return p != nil })) {
		if fields[slot].Name != ItemField || in.Reading.Items == nil {
			names = append(names, strings.TrimPrefix(fields[slot].Name, TimePrefix))
			continue
		}
		for _, listed := range slotsOf([]*expr.Program{in.Reading.Items}) {
			names = append(names, in.Fields[listed].Name)
		}
	}
	return names
}
