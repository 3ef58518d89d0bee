package plan

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

const (
	// MaxStages bounds the entries of a file's stages.
	MaxStages = 63
	// MaxChained bounds them in a job without GraphPin.
	MaxChained = 7
	// MaxEdges bounds the edges of a job. Shards store an edge's number in a byte.
	MaxEdges = 255
)

// GraphPin is pinned by a job that is no chain.
const GraphPin = "graph"

// Edge takes the rows of a stage to one input of a later stage.
type Edge struct {
	Number   int // from 1, in the order of To and Input. In a chain, edge n feeds stage n
	From, To int // the numbers of the stages
	Input    int // of To
	// Lag is how far the time of a row may lie before the window that has it in From, in ms.
	Lag int64
	// LikeTable says that the rows stand for no events: they are aggregates, or made of tables alone.
	LikeTable bool
}

// Wiring is a stage's place in its job.
type Wiring struct {
	Edges []Edge // into the stage, one for each Staged input
	// Prefix begins the stored keys of the slots that topics give to the stage. All stages keep those in one copy for each origin, so that
	// a job has one frontier and one horizon. It is empty if only one stage reads topics, and it never chooses a shard.
	Prefix string
	// Timed says that the job is no chain, and that a later stage goes by the times of this one's rows. A select then can't give a late
	// record a later time.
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

// Chained reports whether the stage could be one of a chain: the first, unless it is a union or a global select of events; or one that
// reads only the stage before it.
func (s *Stage) Chained() bool {
	if s.Number == 0 {
		body, selects := s.Body.(*Select)
		return !selects || body.Join != nil || (len(s.Inputs) == 1 && (s.Inputs[0].Table || s.Window.Kind != keyspace.Global))
	}
	return len(s.Inputs) == 1 && s.IsFed() && s.Edges[0].From == s.Number-1 && (s.Name == "" || s.Number < MaxChained)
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

// SlicesTime reports whether stages of a Kind hold rows back for the watermark, although their author has written no window.
func SlicesTime(kind string) bool {
	return kind == "bounded over" || strings.HasSuffix(kind, " lookup") || strings.HasSuffix(kind, " interval join")
}

// Edges returns all edges, by number.
func (p *Plan) Edges() (all []Edge) {
	for _, s := range p.Stages {
		all = append(all, s.Edges...)
	}
	return all
}

// SlicedJoins returns the stages with interval joins in whose slices the job's rows lie. A stage with windows of its own goes by the
// times of the records.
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

// LastEnd returns the last time up to t at which a window over topics ends.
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

// Readers returns the edges from a stage. Every stage but the last has some.
func (p *Plan) Readers(stage int) []Edge {
	return lists.Filter(p.Edges(), func(e Edge) bool { return e.From == stage })
}

// TopicStages returns the stages that read topics.
func (p *Plan) TopicStages() []*Stage { return lists.Filter(p.Stages, (*Stage).ReadsTopics) }

// Sources returns the inputs of all stages that are topics. A crdt.Source's Input is an index into it, and so is each one's Index here.
func (p *Plan) Sources() []Input { return p.topics }

// AppendTopics appends those of a stage's inputs that are topics, as Plan.Sources has them.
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

// CutPrefix returns the stage of a slot that topics have given, and the slot's key there. The stage is nil if the key names none.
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

// Own returns those of some stored slots that topics have given to the stage, without its Prefix.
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
