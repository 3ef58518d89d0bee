package plan

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// A job is a directed acyclic graph of stages, numbered from 0. A stage reads topics, or is fed the rows of earlier stages along edges.
// The last stage gives the job's rows. A chain is the simplest graph: only stage 0 reads topics, and each other stage reads the one before.
//
// For example, a job that counts orders and payments separately, and joins the counts, is no chain:
//
//	orders   -> stage 0 -- edge 1 --> input 0 of stage 2
//	payments -> stage 1 -- edge 2 --> input 1 of stage 2

const (
	// MaxStages bounds the number of entries in a job file's `stages`.
	MaxStages = 63
	// maxChained bounds them in a chain.
	maxChained = 7
	// MaxEdges bounds the edges of a job. Shards store an edge's number in a byte.
	MaxEdges = 255
)

// Edge takes the rows of a stage to one input of a later stage.
type Edge struct {
	Number   int // from 1, in the order of To and Input. In a chain, edge n feeds stage n
	From, To int // the numbers of the stages
	Input    int // of To
	// Lag is how far a row's event time may lie before its window in From, in ms. It comes from an interval join, whose row has the time
	// of its first record, and may belong to a later slice. A select that keeps those slices has the same lag. So has a match that only a
	// later record makes certain.
	Lag int64
	// Delay is how far the watermark that the edge gives to To stays behind that of From, in ms. Each row's Due moves back as far.
	Delay int64
	// LikeTable says that the rows stand for no events: they are aggregates, or made of tables alone.
	LikeTable bool
}

// Wiring is a stage's place in its job.
type Wiring struct {
	Edges []Edge // into the stage, one for each Staged input
	// Prefix begins the stored key of each slot that the stage gets from a topic. All stages of a job store such slots together, in one copy
	// for each origin, so that the job has one frontier and one horizon. The prefix tells whose a slot is, and plays no part in choosing its
	// shard. It is empty if only one stage reads topics.
	Prefix string
	// Timed says that the results of a later stage depend on the event times of this stage's rows. A select then does not move a late
	// record to the watermark's window. Timed is never set in a chain.
	Timed bool
}

// PrefixOf returns the Prefix of a stage. It is a value of a key, and prefixes sort as the stages' numbers do.
func PrefixOf(stage int) string { return string(crdt.Text(string(rune('0' + stage))).AppendKey(nil)) }

// IsFed reports whether the stage reads another one.
func (w *Wiring) IsFed() bool { return len(w.Edges) > 0 }

// ReadsTopics reports whether any input of the stage is a topic. Only a join can read a topic and be fed too.
func (s *Stage) ReadsTopics() bool { return s.Number == 0 || len(s.Edges) < len(s.Inputs) }

// LikeTable reports whether an input is a table, or has rows that stand for no events.
func (s *Stage) LikeTable(input int) bool {
	return s.Inputs[input].Table || s.Inputs[input].Distinct != nil ||
		slices.ContainsFunc(s.Edges, func(e Edge) bool { return e.Input == input && e.LikeTable })
}

// Chained reports whether the stage is allowed in a chain, whose slots need no prefixes. The first stage is, unless it is a union or a global
// select of events. A later stage is if it reads only the stage before it and, if it has a name, is among the first maxChained.
func (s *Stage) Chained() bool {
	if s.Number == 0 {
		body, selects := s.Body.(*Select)
		return !selects || body.Join != nil || (len(s.Inputs) == 1 && (s.Inputs[0].Table || s.Window.Kind != keyspace.Global))
	}
	return len(s.Inputs) == 1 && s.IsFed() && s.Edges[0].From == s.Number-1 && (s.Name == "" || s.Number < maxChained)
}

// Kind says in a few words what a stage of a graph does.
func (s *Stage) Kind() string {
	body, selects := s.Body.(*Select)
	switch {
	case !selects:
		return "aggregates"
	case body.Join == nil && len(s.Inputs) > 1:
		return "union"
	case body.Join == nil:
		return "select"
	case s.hasPattern() && s.Window.Kind != keyspace.Global:
		return "bounded pattern"
	case s.hasPattern():
		return "pattern"
	case body.Join.Over != nil && s.Window.Kind != keyspace.Global:
		return "bounded over"
	case body.Join.Over != nil:
		return "over"
	case body.Join.Kind == Lookup:
		return JoinTypes[body.Join.Type] + " lookup"
	case body.Join.Kind == Interval:
		return JoinTypes[body.Join.Type] + " interval join"
	}
	return JoinTypes[body.Join.Type] + " join"
}

// SlicesTime reports whether stages of a Kind cut time into slices of their own. Their rows wait for the watermark, although the job
// declares no window for them.
func SlicesTime(kind string) bool {
	return strings.HasPrefix(kind, "bounded ") || strings.HasSuffix(kind, " lookup") || strings.HasSuffix(kind, " interval join")
}

// Edges returns all edges, by number.
func (p *Plan) Edges() (all []Edge) {
	for _, s := range p.Stages {
		all = append(all, s.Edges...)
	}
	return all
}

// SlicedJoins returns the interval joins whose slices are the windows of the job's rows. It searches back from the last stage, through
// stages that inherit their windows. It stops at a stage with windows of its own, which places rows by their event times.
// A bounded over is an interval join too.
func (p *Plan) SlicedJoins() (joins []*Stage) {
	reached := make([]bool, len(p.Stages))
	for _, s := range slices.Backward(p.Stages) {
		switch {
		case !reached[s.Number] && !s.IsLast():
		case s.Join() != nil && s.Join().Kind == Interval:
			joins = append(joins, s)
		case s.Inherits:
			for _, e := range s.Edges {
				reached[e.From] = true
			}
		}
	}
	return joins
}

// LastEnd returns the latest window end at or before t, among the stages that read topics.
func (p *Plan) LastEnd(t int64) int64 {
	last := int64(crdt.MinTime)
	for _, s := range p.Stages {
		if s.ReadsTopics() {
			last = max(last, s.Window.LastEnd(t))
		}
	}
	return last
}

// SessionGap returns the longest gap of the job's sessions, or 0 if it has none.
func (p *Plan) SessionGap() (gap int64) {
	for _, s := range p.Stages {
		if s.Window.Kind == keyspace.Session {
			gap = max(gap, s.Window.Size)
		}
	}
	return gap
}

// Readers returns the edges from a stage. Every stage but the last and the TallyStage has some.
func (p *Plan) Readers(stage int) []Edge {
	return lists.Filter(p.Edges(), func(e Edge) bool { return e.From == stage })
}

// TopicStages returns the stages that read topics.
func (p *Plan) TopicStages() []*Stage { return lists.Filter(p.Stages, (*Stage).ReadsTopics) }

// Sources returns the job's inputs that are topics, in the order of their stages. A crdt.Source's Input is an index into this list.
// So is the Index of each Input in it, whereas in Stage.Inputs that counts within the stage.
func (p *Plan) Sources() []Input { return p.topics }

// AppendTopics appends those of a stage's inputs that are topics, and sets the Index of each to its place in the list; see Plan.Sources.
func AppendTopics(topics, inputs []Input) []Input {
	for _, in := range inputs {
		if !in.Staged {
			in.Index = len(topics)
			topics = append(topics, in)
		}
	}
	return topics
}

// ReaderOf returns the stage that reads one of the Sources, and which of its inputs that is. The stage is nil if there is no such topic.
func (p *Plan) ReaderOf(topic int) (_ *Stage, input int) {
	for _, s := range p.Stages {
		for i := range s.Inputs {
			if s.Inputs[i].Staged {
				continue
			}
			if topic == 0 {
				return s, i
			}
			topic--
		}
	}
	return nil, 0
}

// CutPrefix splits the stored key of a slot from a topic into the stage that its Prefix names, and the rest. The stage is nil if no Prefix
// matches.
func (p *Plan) CutPrefix(stored []byte) (_ *Stage, key []byte) {
	size := len(p.First().Prefix)
	if len(stored) < size {
		return nil, nil
	}
	for _, s := range p.Stages {
		if s.Prefix == string(stored[:size]) {
			return s, stored[size:]
		}
	}
	return nil, nil
}

// Own returns the stage's share of some slots from topics: those whose keys begin with its Prefix, which it removes.
func (w *Wiring) Own(stored []crdt.Delta) (own []crdt.Delta) {
	size := len(w.Prefix)
	if size == 0 {
		return stored
	}
	owns := func(key []byte) bool { return len(key) >= size && string(key[:size]) == w.Prefix }
	n := 0
	for i := range stored {
		if owns(stored[i].Slot.Key) {
			n++
		}
	}
	own = slices.Grow(own, n)
	for _, d := range stored {
		if key := d.Slot.Key; owns(key) {
			d.Slot.Key = key[size:]
			own = append(own, d)
		}
	}
	return own
}
