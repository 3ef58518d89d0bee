package plan

import (
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// SideOutputs are the topics that a job names for what is not counted. Without one, filtered records are dropped, and the others go to
// sinks.RejectedTopic.
type SideOutputs struct {
	Filtered, Late, Implausible, Invalid string
}

// asides are the outcomes that can have a side output. Their names are its field in the job file.
var asides = []crdt.Outcome{crdt.Filtered, crdt.Late, crdt.Implausible, crdt.Invalid}

// Of returns the topic for records of an outcome, "" for none.
func (s *SideOutputs) Of(o crdt.Outcome) string {
	switch o {
	case crdt.Filtered:
		return s.Filtered
	case crdt.Late:
		return s.Late
	case crdt.Implausible:
		return s.Implausible
	case crdt.Invalid:
		return s.Invalid
	}
	return ""
}

// All yields the outcomes that have a side output, each with its topic.
func (s *SideOutputs) All() iter.Seq2[crdt.Outcome, string] {
	return func(yield func(crdt.Outcome, string) bool) {
		for _, o := range asides {
			if topic := s.Of(o); topic != "" && !yield(o, topic) {
				return
			}
		}
	}
}

// UsesRejectedTopic reports whether the job may skip a record for which it names no side output.
func (p *Plan) UsesRejectedTopic() bool {
	s := &p.SideOutputs
	if p.Pipe != nil {
		return !p.Pipe.Copies && s.Invalid == ""
	}
	limitsTimes := func(in Input) bool { return in.MaxFuture != NoMaxFuture || in.MaxPast != NoMaxFuture }
	return s.Invalid == "" || s.Late == "" || (s.Implausible == "" && slices.ContainsFunc(p.Sources(), limitsTimes))
}
