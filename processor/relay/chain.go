package relay

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// Chain computes the row of a virtual stage from its driving row; see plan.Virtual. That is the row which the stage would have if it and
// the joins before it were stored. It is not safe for concurrent use.
type Chain struct {
	stage *plan.Stage
	span  rows.Span
	joins []*chainedJoin
	// result is nil if the stage is a join. Otherwise it evaluates the stage's input, and singles makes the row.
	result  *chainedInput
	singles *rows.Singles
	made    *rows.Row

	// Of the present row:
	key      []byte // in the stage, as far as it is known
	withdraw bool
}

// chainedInput evaluates the input of a stage, and gathers no slot.
type chainedInput struct {
	*Relay
	passed bool
}

type chainedJoin struct {
	chainedInput
	*plan.KeyLookup
	body    *plan.Select
	columns []plan.RowColumn // of the key
	strict  bool             // a row for which an expression fails is withheld
	named   bool             // its rows need their keys
	pair    []crdt.Value
	name    []byte // of the driving record
	row     rows.Row
}

// NewChain returns that of a virtual stage. The span hears of the flaws of rows, as rows of that stage.
func NewChain(stage *plan.Stage, span rows.Span) *Chain {
	c := &Chain{stage: stage, span: span}
	for _, l := range stage.Virtual.Lookups {
		j, body := l.Join, l.Join.Selection()
		next := &chainedJoin{KeyLookup: l, body: body, columns: j.KeyColumns(), named: stage.Join() != nil,
			strict: j.Plan.SQLNulls && j.LikeTable(0) && j.LikeTable(1), pair: make([]crdt.Value, len(body.Kept[0])+len(body.Kept[1]))}
		next.row = rows.Row{Start: crdt.MinTime, End: crdt.MaxTime, Time: crdt.MaxTime - 1, Revision: 1,
			KeyValues: make([]crdt.Value, len(j.Key)), Values: make([]crdt.Value, len(body.Gives))}
		c.connect(&next.chainedInput, l.DrivingEdge())
		c.joins = append(c.joins, next)
	}
	if stage.Join() == nil {
		c.result = new(chainedInput)
		c.connect(c.result, stage.Edges[0])
		c.singles = rows.NewSingles(stage, c.quietly(span), func(row *rows.Row) error {
			c.made = row
			return nil
		})
	}
	return c
}

// connect makes an input that of an edge.
func (c *Chain) connect(in *chainedInput, e plan.Edge) {
	in.Relay = New(c.stage.Plan, e, 0, 1)
	in.divert = func(*rows.Row, bool) { in.passed = true }
	in.Withheld = c.Withhold
	in.LeftOut = func(_ *rows.Row, why string) { c.leaveOut(errors.New(why)) }
}

// quietly returns a span that hears nothing of withdrawn rows.
func (c *Chain) quietly(span rows.Span) rows.Span {
	span.Withheld = c.Withhold
	if derived := span.Derived; derived != nil {
		span.Derived = func(key []byte, end int64, failure error) {
			if !c.withdraw {
				derived(key, end, failure)
			}
		}
	}
	return span
}

// Withhold tells the span of a flaw of the present row, under the key that the row has in the stage.
func (c *Chain) Withhold(w rows.Withheld) {
	if !c.withdraw {
		w.Key = c.key
		c.span.Withhold(w)
	}
}

func (c *Chain) leaveOut(why error) {
	if !c.withdraw && c.span.LeftOut != nil {
		c.span.LeftOut(c.key, crdt.MaxTime, why)
	}
}

// Row returns the row that a driving row gives, or nil. It is valid until the next call. partners has those of each lookup.
// pending says that one of them is not known yet. withdraw says that the row's flaws were told before.
func (c *Chain) Row(driving *rows.Row, partners []*rows.Partners, withdraw bool) (row *rows.Row, pending bool, err error) {
	c.key, c.withdraw = nil, withdraw
	if c.result != nil {
		c.key = c.stage.KeyOfDriving(driving.Key)
	}
	row = driving
	for i, j := range c.joins {
		if !j.takes(row, withdraw) || !j.fitsIndex(driving, withdraw) {
			return nil, false, nil
		}
		if j.Join == c.stage {
			c.key = j.evaluation.Key
		}
		partner := &rows.Partner{}
		if !hasNull(j.evaluation.Key) {
			if partner, err = partners[i].Find(j.evaluation.Key); err != nil || partner.Presence == rows.Pending {
				return nil, err == nil, err
			}
		}
		if made, err := c.join(j, row, partner); !made {
			return nil, false, err
		}
		row = &j.row
		row.Driver = driving.Key
	}
	if c.result == nil {
		return row, false, nil
	}
	c.made = nil
	if c.result.takes(row, withdraw) {
		err = c.singles.Make(c.key, c.result.evaluation.Args, crdt.Order{Source: &relayed})
	}
	return c.made, false, err
}

// takes evaluates a row, and reports whether the input gets it.
func (in *chainedInput) takes(row *rows.Row, withdraw bool) bool {
	in.passed = false
	in.relay(row, withdraw)
	return in.passed
}

// join makes the row of an evaluated record and its partner, and reports whether they give one.
func (c *Chain) join(j *chainedJoin, of *rows.Row, partner *rows.Partner) (made bool, _ error) {
	if partner.Presence == rows.Doubtful {
		c.Withhold(rows.Withheld{End: crdt.MaxTime, Limit: partner.Limit})
		return false, nil
	}
	join := j.body.Join
	copy(j.side(j.Driving), j.evaluation.Args)
	meets := partner.Presence == rows.Present
	if meets {
		copy(j.side(1-j.Driving), partner.Values)
	}
	if meets && join.On != nil {
		v, err := join.On.Eval(j.pair)
		if err != nil {
			c.fail(j, fmt.Errorf("join.on: %w", err))
		}
		if err != nil && j.strict { // they may meet, so the record is no row by itself either
			return false, nil
		}
		meets = err == nil && v.Kind() == crdt.KindBool && v.Bool()
	}
	if join.Type != plan.Left && meets == (join.Type == plan.Anti) {
		return false, nil
	}
	if !meets || join.Type.Filters() {
		clear(j.side(1 - j.Driving))
		partner = nil
	}
	for i, p := range join.Values {
		v, err := p.Eval(j.pair)
		if err != nil {
			c.fail(j, fmt.Errorf("select.%s: %w", j.body.Gives[i].Name, err))
			return false, nil
		}
		if j.Join == c.stage { // its readers may keep the values
			v = v.Clone()
		}
		j.row.Values[i] = v
	}
	plan.Fit(j.row.Values, j.body.Gives)
	err := j.setKey(of, partner)
	return err == nil, err
}

// fail tells of an expression of a join that has failed.
func (c *Chain) fail(j *chainedJoin, why error) {
	switch limit, exceeds := rows.LimitOf(why); {
	case exceeds:
		c.Withhold(rows.Withheld{End: crdt.MaxTime, Limit: limit, Why: why})
	case j.strict:
		c.Withhold(rows.Withheld{End: crdt.MaxTime, Limit: rows.FailedExpression, Why: why})
	default:
		c.leaveOut(why)
	}
}

// side returns the part of the pair that one input gives.
func (j *chainedJoin) side(input int) []crdt.Value {
	if input == 0 {
		return j.pair[:len(j.body.Kept[0])]
	}
	return j.pair[len(j.body.Kept[0]):]
}

// setKey gives the join's row its key. partner is nil unless the row is a pair.
func (j *chainedJoin) setKey(of *rows.Row, partner *rows.Partner) (err error) {
	foreignKey, members := j.evaluation.Key, j.row.KeyValues[:len(j.row.KeyValues)-1]
	for i, rest := 0, foreignKey; i < len(members); i++ {
		if members[i], rest, err = crdt.CutKey(rest); err != nil {
			return err
		}
	}
	plan.Fit(members, j.columns)
	if !j.named {
		return nil
	}
	j.name = j.appendName(j.name[:0], of)
	key := record.Open(append(j.row.Key[:0], foreignKey...))
	start := len(key)
	switch {
	case partner == nil:
		key = append(key, j.name...)
	case j.Driving == 0:
		key = record.AppendOfPair(key, j.name, partner.Name)
	default:
		key = record.AppendOfPair(key, partner.Name, j.name)
	}
	j.row.KeyValues[len(members)] = crdt.Text(string(key[start:]))
	j.row.Key = record.Close(key)
	return nil
}
