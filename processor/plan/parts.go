package plan

import (
	"slices"

	"github.com/watershed-db/watershed/processor/expr"
)

// HasPart reports whether any part of the stage's expressions matches.
func (s *Stage) HasPart(matches func(*expr.Node) bool) bool {
	var all []*expr.Program
	for _, in := range s.Inputs {
		all = append(append(all, in.Where, in.Unique), in.Key...)
	}
	switch body := s.Body.(type) {
	case *Windows:
		for _, a := range body.Aggregates {
			all = append(all, a.Arg, a.By, a.Where)
		}
		return hasPart(all, matches) || body.DerivesBy(matches)
	case *Select:
		all = append(all, body.Values()...)
		if join := body.Join; join != nil {
			all = slices.Concat(append(all, join.On), join.Over.Programs(), join.Range.Programs())
		}
	case *Pipe:
		all = append(all, body.Select...)
	}
	return hasPart(all, matches)
}

// DerivesBy reports whether any part of Derived or Having matches.
func (w *Windows) DerivesBy(matches func(*expr.Node) bool) bool {
	all := []*expr.Program{w.Having}
	for _, d := range w.Derived {
		all = append(all, d.Program)
	}
	return hasPart(all, matches)
}

// hasPart skips the programs that are nil.
func hasPart(programs []*expr.Program, matches func(*expr.Node) bool) bool {
	return slices.ContainsFunc(programs, func(p *expr.Program) bool { return p != nil && expr.Tree(p).Has(matches) })
}
