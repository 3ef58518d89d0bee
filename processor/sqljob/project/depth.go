package project

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// Each unit has all that its views read, so the work on a chain of views grows with the square of its length. This file ends that work
// at the first view that no job can compute.

// tooDeep returns a mistake for each file that has a view with more than sqljob.MaxDepth others below it. Cycles are reported elsewhere.
func (l *linker) tooDeep() map[*file]strict.Error {
	depths, mistakes := map[*statement]int{}, map[*file]strict.Error{}
	for _, s := range inOrder(l.statements(), func(s *statement) []*statement { return s.needs }) {
		for _, needed := range s.needs {
			if needed.view() != nil {
				depths[s] = max(depths[s], depths[needed]+1)
			}
		}
		if _, known := mistakes[s.file]; s.runs() && depths[s] > sqljob.MaxDepth && !known {
			mistakes[s.file] = s.file.mistake(s.name, "a source over the sink of one of them, with envelope = 'rows'",
				"%s reads more than %d views within each other", s.name.Written, sqljob.MaxDepth)
		}
	}
	return mistakes
}

// jobsBelow returns the other files whose materialized views the file reads itself, or through plain views.
func (f *file) jobsBelow() (below []*file) {
	isOthers := func(s *statement) bool { return s.kind == job && s.file != f }
	for _, s := range inOrder(lists.Filter(f.statements, (*statement).runs), func(s *statement) []*statement {
		if isOthers(s) {
			return nil
		}
		return s.needs
	}) {
		if isOthers(s) && !slices.Contains(below, s.file) {
			below = append(below, s.file)
		}
	}
	return below
}

// ownMistakes returns the mistakes of the unit's translation, with each exceeded limit at the unit's own view. The place in another file
// at which the count has run out is not at fault.
func (u Unit) ownMistakes(mistakes strict.ErrorList) strict.ErrorList {
	if u.of == nil {
		return mistakes
	}
	own, ok := lists.Find(u.of.statements, (*statement).runs)
	return lists.Map(mistakes, func(e strict.Error) strict.Error {
		if !ok || e.State != string(sql.TooComplex) || e.File == u.Name {
			return e
		}
		moved := u.of.mistake(own.name, e.Expected, "%s, with the views that this file reads (the limit is reached at %s:%d)", e.What, e.File, e.Line)
		moved.State = e.State
		return moved
	})
}
