package relay

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// Projector makes the rows of a select that is not stored, from those of its Source. They are what a Relay's slots would give.
// It is not safe for concurrent use.
type Projector struct {
	relay   *Relay
	stage   *plan.Stage
	columns []plan.RowColumn
	row     rows.Row
	each    func(*rows.Row) error
	err     error
}

// NewProjector returns that of a stage which is Computed. leftOut and withheld are as in a Relay.
func NewProjector(stage *plan.Stage, leftOut func(*rows.Row, string), withheld func(rows.Withheld)) *Projector {
	p := &Projector{relay: New(stage.Plan, stage.Edges[0], 0, 1), stage: stage, columns: stage.Body.Columns()}
	p.relay.LeftOut, p.relay.Withheld, p.relay.projector = leftOut, withheld, p
	p.row = rows.Row{KeyValues: make([]crdt.Value, len(stage.Key)), Values: make([]crdt.Value, len(p.columns)), Revision: 1}
	return p
}

// Rows calls each with what a row gives, in the order of keys. A Hidden row gives a hidden one for each that it could give.
// old says that its flaws were told before. each must not keep the row; its error ends the call and is returned as it is.
func (p *Projector) Rows(of *rows.Row, old bool, each func(*rows.Row) error) error {
	p.each, p.err = each, nil
	if !of.Hidden {
		p.relay.relay(of, old)
		return p.err
	}
	places := p.stage.Computed.Places
	for rank := min(1, places); rank <= places; rank++ {
		p.give(of, rank)
	}
	return p.err
}

// give makes a row of what the relay has evaluated. Its key is that of its input, if it has one.
func (p *Projector) give(of *rows.Row, rank int) {
	if p.err != nil {
		return
	}
	r, row := p.relay, &p.row
	if p.stage.Computed.Places == 0 {
		row.Key = append(row.Key[:0], of.Key...)
		copy(row.KeyValues, of.KeyValues)
	} else {
		p.name(of, rank)
	}
	row.Start, row.End = of.Start, of.End
	row.Time, row.Due = of.Time, of.Due
	if p.stage.Order != nil {
		row.Events = of.Events
	}
	row.Hidden = of.Hidden
	if of.Hidden {
		clear(row.Values)
	} else {
		copy(row.Values, r.evaluation.Args)
	}
	for i := 0; i < len(row.Values) && r.evaluator.MadeLists(); i++ { // the next row takes that memory
		row.Values[i] = row.Values[i].Clone()
	}
	plan.Fit(row.Values, p.columns)
	p.err = p.each(row)
}

// name sets the key of the row for a place in a ranking.
func (p *Projector) name(of *rows.Row, rank int) {
	row := &p.row
	members := copy(row.KeyValues[:len(row.KeyValues)-1], of.KeyValues)
	row.Key = row.Key[:0]
	if members > 0 {
		row.Key = append(row.Key, of.Key...)
	}
	row.Key = record.Open(row.Key)
	start := len(row.Key)
	row.Key = record.AppendRank(p.relay.appendName(row.Key, of), rank)
	row.KeyValues[members] = crdt.Text(string(row.Key[start:]))
	row.Key = record.Close(row.Key)
}
