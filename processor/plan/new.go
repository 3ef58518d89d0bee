package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// New completes a plan. It works out once what workers, shards and sinks ask for each batch or row.
func New(p Plan) *Plan {
	p.Stages = slices.Clone(p.Stages)
	for i, s := range p.Stages {
		p.Stages[i] = NewStage(s.given())
		p.Stages[i].Plan = &p
	}
	for i, derived := range PropertiesOf(p.Stages) {
		p.Stages[i].Properties = derived
	}
	p.planIdentity()
	for _, s := range p.Stages {
		if f := FindPeakFilter(p.Stages, s); f != nil && (!p.Consistent || f.suitsCuts(s)) {
			s.peak = f
		}
	}
	p.neverExpires = p.Last().Stateless && p.Last().Window.Kind != keyspace.Global
	p.capsWatermark = TablesCloseWindows(p.Stages)
	p.cutsEventTime = p.Consistent && p.FollowsEventTime()
	p.clockLife = clockLife(p.Stages)
	p.Fold, _ = p.First().Body.(*Fold)
	p.Pipe, _ = p.First().Body.(*Pipe)
	p.topics = nil
	p.needs = p.First().Needs()
	for _, s := range p.TopicStages() {
		p.topics = AppendTopics(p.topics, s.Inputs)
		p.needs.Order = p.needs.Order || s.Needs().Order
		p.needs.Prompt = p.needs.Prompt || s.Needs().Prompt
		p.needs.Pairs = p.needs.Pairs || s.Needs().Pairs
		p.needs.Versions = p.needs.Versions || s.Needs().Versions
	}
	p.ttls = p.differentTTLs()
	p.Outputs = p.outputs()
	p.planOutward()
	p.placeAggregates()
	p.placeTally()
	p.planVirtual()
	p.planDelivery()
	p.Autoscales = p.Autoscales && !p.StartsOnOneShard()
	return &p
}

// given returns the stage without what New sets.
func (s *Stage) given() Stage {
	c := *s
	c.Properties, c.prepared = Properties{}, prepared{}
	c.TellsDue, c.TellsTime, c.Opaque = false, false, false
	c.peak, c.placed = nil, 0
	c.Virtual, c.madeOf, c.awaits = nil, nil, nil
	return c
}

// WithInputs returns the plan that results from a change to the inputs of all stages.
func (p *Plan) WithInputs(change func(*Input)) *Plan {
	changed := p.clone()
	for _, s := range changed.Stages {
		s.Inputs = slices.Clone(s.Inputs)
		for i := range s.Inputs {
			change(&s.Inputs[i])
		}
	}
	return New(*changed)
}

// clone returns a copy whose stages may be changed.
func (p *Plan) clone() *Plan {
	c := *p
	c.Stages = lists.Map(p.Stages, func(s *Stage) *Stage {
		stage := *s
		stage.Plan = &c
		return &stage
	})
	return &c
}

// Needs returns what the job asks of a deployment. Order, Prompt, Pairs and Versions hold if they do of any stage that reads topics.
func (p *Plan) Needs() Needs { return p.needs }

// Revises reports whether the job's rows can shrink and vanish. Their revisions then count no records, and sinks get sweeps.
func (p *Plan) Revises() bool { return len(p.Stages) > 1 || p.Expires() }

// prepared is what NewStage works out.
type prepared struct {
	aggregation *Windows
	schema      *crdt.Schema
	columns     []RowColumn
	labels      [][]byte

	// An Opaque stage has the rest.
	shown         []int
	publicColumns []RowColumn // of the key
	publicKey     bool        // it is the result of Public
}

// NewStage completes a stage.
func NewStage(s Stage) *Stage {
	s.aggregation = &Windows{Window: s.Window, Trigger: s.Trigger, Lateness: s.Lateness}
	s.schema = s.Cells().Schema
	s.columns = s.KeyColumns()
	s.labels = labelsOf(slices.Concat(s.columns, s.ValueColumns()))
	switch body := s.Body.(type) {
	case *Windows:
		s.aggregation = body
		s.columns = append(s.columns, body.AllColumns()...)
	case *Select:
		s.columns = append(s.columns, body.Gives...)
	}
	return &s
}

func labelsOf(columns []RowColumn) [][]byte {
	return lists.Map(columns, func(c RowColumn) []byte { return append(crdt.AppendQuoted(nil, c.Name), ':') })
}

// Needs returns what the stage's body needs.
func (s *Stage) Needs() Needs { return s.Body.Needs() }

// IsLast reports whether the stage's rows are the job's.
func (s *Stage) IsLast() bool { return s.Number == len(s.Plan.Stages)-1 }

// Label names the stage for people.
func (s *Stage) Label() string { return StageLabel(s.Name, s.Original().IsLast()) }

// Schema returns what the stage's cells hold. Callers must not change it.
func (s *Stage) Schema() *crdt.Schema { return s.schema }

// Aggregation returns the stage's aggregates, and what is computed of them. It is never nil: other bodies than Windows have no aggregates.
func (s *Stage) Aggregation() *Windows { return s.aggregation }

// Selection returns the stage's body if that is a Select, or nil.
func (s *Stage) Selection() *Select {
	body, _ := s.Body.(*Select)
	return body
}

// Join returns the stage's join, or nil.
func (s *Stage) Join() *Join {
	if body := s.Selection(); body != nil {
		return body.Join
	}
	return nil
}

// ValueColumns describes the values of the stage's rows.
func (s *Stage) ValueColumns() []RowColumn { return s.Body.Columns() }

// AllColumns describes the key, and then all aggregates and derived values, shown or not, or what is selected. Callers must not change it.
func (s *Stage) AllColumns() []RowColumn { return s.columns }

// Labels returns the names of the key's members and of the values as JSON, each with its colon.
func (s *Stage) Labels() (key, values [][]byte) { return s.labels[:len(s.Key)], s.labels[len(s.Key):] }
