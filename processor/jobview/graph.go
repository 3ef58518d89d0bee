package jobview

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Edge is what one input of a stage has got in the answering region.
type Edge struct {
	Topic string `json:"topic,omitempty"`
	Stage string `json:"stage,omitempty"` // that it reads, in place of a topic
	As    string `json:"as,omitempty"`
	// Rows are a topic's counted records, or the rows that a stage has passed on. A corrected row counts again. It is null if unknown.
	Rows      *uint64 `json:"rows"`
	Watermark *string `json:"watermark"`

	from int   // the number of Stage
	at   int64 // Watermark
}

// newEdges combines the inputs of a stage over its shards. before has the earlier stages.
func newEdges(states []*watershedv1.StageState, before []Stage, sources []*watershedv1.JobSource) (edges []Edge) {
	for i, in := range states[0].GetInputs() {
		e := Edge{Topic: in.GetTopic(), As: in.GetAlias(), from: int(in.GetFrom())}
		switch {
		case e.Topic != "":
			e = TopicEdge(e.Topic, in.GetFrom(), sources)
			e.As = in.GetAlias()
		case e.from < len(before):
			e.Stage = before[e.from].Stage
			e.addShards(states, i)
		default:
			continue
		}
		edges = append(edges, e)
	}
	return edges
}

// TopicEdge returns what a job's input of a number has got from its topic.
func TopicEdge(topic string, input uint32, sources []*watershedv1.JobSource) Edge {
	e := Edge{Topic: topic}
	e.addSources(lists.Filter(sources, func(s *watershedv1.JobSource) bool { return s.GetPoint().GetInput() == input }))
	return e
}

// addSources gives the edge the time of its slowest source that is awaited, or else that of its furthest one.
func (e *Edge) addSources(sources []*watershedv1.JobSource) {
	e.Rows = new(uint64)
	var awaited, resting []int64
	for _, s := range sources {
		*e.Rows += NewSource(s).Counted
		if at := s.GetPoint().GetWatermarkMs(); s.GetIdle() || s.GetSealed() {
			resting = append(resting, at)
		} else {
			awaited = append(awaited, at)
		}
	}
	if awaited != nil {
		e.Watermark = output.TimeOrNull(slices.Min(awaited))
	} else if resting != nil {
		e.Watermark = output.TimeOrNull(slices.Max(resting))
	}
}

func (e *Edge) addShards(states []*watershedv1.StageState, input int) {
	e.at = states[0].GetInputs()[input].GetWatermarkMs()
	for _, s := range states {
		if input >= len(s.GetInputs()) {
			continue
		}
		in := s.GetInputs()[input]
		e.at = min(e.at, in.GetWatermarkMs())
		if in.Rows != nil {
			e.Rows = cmp.Or(e.Rows, new(uint64))
			*e.Rows += in.GetRows()
		}
	}
	e.Watermark = output.TimeOrNull(e.at)
}

// Branch is a topic or a stage, with the edge to its reader, in the tree that ends in a job's rows.
type Branch struct {
	Edge
	Kind   string
	Again  bool // an earlier branch has this stage, with its inputs
	Inputs []Branch
}

// NewTree returns the last of some stages with all that it reads. It returns nil if their edges are not known.
func NewTree(stages []Stage) *Branch {
	if len(stages) == 0 || len(stages[0].Inputs) == 0 {
		return nil
	}
	drawn := make([]bool, len(stages))
	var branch func(e Edge) Branch
	branch = func(e Edge) Branch {
		if e.Topic != "" {
			return Branch{Edge: e, Kind: "topic"}
		}
		if drawn[e.from] {
			return Branch{Edge: e, Kind: "the same stage again", Again: true}
		}
		drawn[e.from] = true
		return Branch{Edge: e, Kind: stages[e.from].Kind, Inputs: lists.Map(stages[e.from].Inputs, branch)}
	}
	last := len(stages) - 1
	return new(branch(Edge{Stage: stages[last].Stage, Watermark: stages[last].Watermark, from: last}))
}

// Name returns that of the topic or stage.
func (b Branch) Name() string { return cmp.Or(b.Topic, b.Stage) }

// AddGraph draws the stages of a job, each above its inputs. It reports whether their edges are known.
func AddGraph(p *output.Page, stages []Stage) bool {
	root := NewTree(stages)
	if root != nil {
		p.Table([]string{"GRAPH", "ROWS", "KIND", "WATERMARK"}, root.lines("", ""))
	}
	return root != nil
}

// lines returns the branch as rows of a table. The first begins with own, and the others with below.
func (b Branch) lines(own, below string) [][]any {
	rows := [][]any{{own + b.Name(), b.Rows, b.Kind, b.Watermark}}
	for i, in := range b.Inputs {
		if i < len(b.Inputs)-1 {
			rows = append(rows, in.lines(below+"├ ", below+"│ ")...)
		} else {
			rows = append(rows, in.lines(below+"└ ", below+"  ")...)
		}
	}
	return rows
}
