package fieldstats

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/plan"
)

// succession follows the writer schemas of a source, to tell a field that has vanished from one that is yet to be added.
//
// Changes in an envelope have one producer, so each schema succeeds that of the record before. A topic of events may have several types
// of records, and producers that still write an older schema. There a schema succeeds the newest one of its name, when it first appears.
//
// Its slices are shared by copies, and never changed.
type succession struct {
	last     *view.Writer   // of the record before
	newest   []*view.Writer // one for each name, or only last
	accepted []*view.Writer // the schemas that stop no partition
	recalled bool           // it knows of the records before the first that the Stats has seen
}

func (x *succession) accepts(w *view.Writer) bool {
	return slices.ContainsFunc(x.accepted, func(o *view.Writer) bool { return o.ID == w.ID })
}

// Recall returns the results for some of the records just before an offset, in their order. It returns none if they can't be read.
type Recall func(offset int64) []*evaluator.Result

// Vanished returns why a source stops at its next record, if that record's writer schema has lost a field which the job reads. Otherwise
// it returns "". It calls recall, which may be nil, at most once.
func (s *Stats) Vanished(offset int64, l *evaluator.Result, recall Recall) string {
	w, x := l.Writer, &s.succession
	if w == nil || w == x.last || offset < s.drift.next || w.Drops(nil, l.States) == "" {
		return ""
	}
	if !s.Whole && !x.recalled && recall != nil {
		x.recalled = true
		for _, earlier := range recall(offset) {
			s.succeed(earlier)
		}
	}
	field := s.dropped(l)
	if field == "" {
		return ""
	}
	return fmt.Sprintf("the field %s has vanished from the writer's schema: restore it at the source, remove it from the job, "+
		"or follow a rename with COALESCE. Once the record is skipped, it and later ones count without the field", field)
}

func (s *Stats) hasOneProducer() bool { return s.input.Envelope != plan.NoEnvelope }

// predecessorOf returns the place in newest of the schema that another one would succeed, or -1.
func (s *Stats) predecessorOf(w *view.Writer) int {
	return slices.IndexFunc(s.succession.newest, func(o *view.Writer) bool { return s.hasOneProducer() || o.Name == w.Name })
}

// dropped returns a field that a record's schema has lost, or "".
func (s *Stats) dropped(l *evaluator.Result) string {
	w, x := l.Writer, &s.succession
	switch i := s.predecessorOf(w); {
	case x.accepts(w):
	case i >= 0 && (s.hasOneProducer() || w.Number >= x.newest[i].Number):
		return w.Drops(x.newest[i], l.States)
	case i < 0 && s.hasOneProducer() && !s.Whole: // the earlier records are gone, and may have had it
		return w.Drops(nil, l.States)
	}
	return ""
}

// succeed notes the schema of a record that the source has gone past.
func (s *Stats) succeed(l *evaluator.Result) {
	w, x := l.Writer, &s.succession
	if w == nil || w == x.last {
		return
	}
	x.last = w
	known, i := x.accepts(w), s.predecessorOf(w)
	if !known && (!s.hasOneProducer() || (i >= 0 && s.dropped(l) != "")) {
		x.accepted = appendBounded(x.accepted, w)
	}
	switch {
	case i < 0:
		x.newest = appendBounded(x.newest, w)
	case x.newest[i].ID != w.ID && (s.hasOneProducer() || (!known && w.Number >= x.newest[i].Number)):
		x.newest = slices.Clone(x.newest)
		x.newest[i] = w
	}
}

// appendBounded returns a new list, which lacks the oldest item if it would have more than view.MaxWriters.
func appendBounded[T any](list []T, item T) []T {
	return append(slices.Clip(list[len(list)/view.MaxWriters:]), item)
}
