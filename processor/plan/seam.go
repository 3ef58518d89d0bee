package plan

import (
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
)

// Seam is the time at which an outer join takes over from one with another interval, which has given the rows of all earlier slices.
//
// A record without a partner has its row in the slice of its last chance, and that moves with the interval. So around a seam a join
// goes by what the former one has said. That has settled each record whose last chance came before the seam, and has judged each pair
// that was complete by then. A record that it has left open gets its row at its new last chance, but not before the seam.
type Seam struct {
	At        int64 // the start of a slice
	Low, High int64 // of the former join
	Full      bool  // both joins are; else only the first input's records are settled
}

// Wait returns how long after its own time a record of an input has its last chance. It is 0 unless the join has an interval.
func (j *Join) Wait(input int) int64 {
	switch {
	case j == nil || j.Kind != Interval:
		return 0
	case input == 0:
		return max(j.High, 0)
	}
	return max(-j.Low, 0)
}

// Open returns the time from which the former join has left the records of an input open. It is crdt.MinTime if that settles none.
func (s Seam) Open(input int) int64 {
	if input == 1 && !s.Full {
		return crdt.MinTime
	}
	former := Join{Kind: Interval, Low: s.Low, High: s.High}
	return s.At - former.Wait(input)
}

// Pairs reports whether the times of two records let them be a pair.
func (s Seam) Pairs(j *Join, first, second int64) bool {
	apart := second - first
	if max(first, second) < s.At || first < s.Open(0) || second < s.Open(1) {
		return s.Low <= apart && apart <= s.High
	}
	return j.Low <= apart && apart <= j.High
}

// Union returns a join whose interval covers its own and the former one.
func (s Seam) Union(j *Join) *Join {
	both := *j
	both.Low = min(j.Low, s.Low)
	both.High = max(j.High, s.High)
	return &both
}

// Until returns the end of the last slice whose rows the seam can change.
func (s Seam) Until(b *Select) int64 { return s.At + b.Window.Size + s.Back(b) }

// Back returns how much further than usual those slices look back. It is a number of whole slices.
func (s Seam) Back(b *Select) int64 {
	every := b.Window.Every
	return (s.Union(b.Join).Reach() - b.Join.Reach() + every - 1) / every * every
}

// PairsLike reports whether the joins of two stages give a record that may be alone the same partners, but for their intervals.
func (s *Stage) PairsLike(other *Stage) bool {
	condition := func(s *Stage) []string {
		join := s.Body.(*Select).Join
		parts := slices.Concat([]*expr.Program{join.On, s.Inputs[1].Where}, s.Inputs[0].Key, s.Inputs[1].Key)
		if join.Type == Full {
			parts = append(parts, s.Inputs[0].Where)
		}
		return lists.Map(parts, canon)
	}
	return slices.Equal(condition(s), condition(other))
}

// SessionsLike reports whether two jobs divide the same records into the same sessions. That holds too if neither has any.
func (p *Plan) SessionsLike(other *Plan) bool {
	return slices.Equal(p.sessionRules(), other.sessionRules())
}

// timeName returns the name of the field with a record's event time, or "".
func (in *Input) timeName() string {
	if in.Time.Field < 0 || in.Time.Field >= len(in.Fields) {
		return ""
	}
	return in.Fields[in.Time.Field].Name
}

// sessionRules lists all that decides the bounds of the job's sessions.
func (p *Plan) sessionRules() (rules []string) {
	for _, s := range p.Stages {
		if s.Window.Kind != keyspace.Session || s.Inherits {
			continue
		}
		rules = append(rules, strconv.FormatInt(s.Window.Size, 10))
		for i := range s.Inputs {
			in := &s.Inputs[i]
			rules = append(rules, in.Topic, in.timeName(), in.Explode, canon(in.Where), canon(in.Unique))
			rules = append(rules, lists.Map(in.Key, canon)...)
		}
	}
	return rules
}
