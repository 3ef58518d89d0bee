package sqljob

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// This file lets FOR SYSTEM_TIME read a versioned view: one that keeps the last record of each key of a topic. A stage has no earlier
// versions of its rows, so the topic is read as a table whose versions are those records.

const versionedExample = "a table from a topic; or a view of one topic with ROW_NUMBER() OVER (PARTITION BY key ORDER BY ts DESC) = 1, where ts is the event time"

// lookedUp returns the rows of a node that FOR SYSTEM_TIME reads. They share no stage with other readers of its views.
func (p *planner) lookedUp(n logical.Node) (*operand, error) {
	v, isView := n.(*logical.View)
	if !isView {
		return p.plan(n)
	}
	defer func(readers map[logical.Node]int, shared map[logical.Node]*stage) {
		p.readers, p.shared = readers, shared
	}(p.readers, p.shared)
	p.readers, p.shared = p.Readers(n), map[logical.Node]*stage{}
	s, err := p.rowsOfView(v)
	if err == nil && s.envelopeOfVersions() != "" {
		s, err = s.asTable(s.envelopeOfVersions())
	}
	if err != nil {
		return nil, err
	}
	return p.readerOf(v, s)
}

// envelopeOfVersions returns the envelope of the table that has the stage's rows, or "" if there is none.
func (s *stage) envelopeOfVersions() string {
	r := s.ranking
	if r == nil || r.n != 1 || r.ties() || s.windows != nil || s.in.before != nil || len(s.groups) == 0 {
		return ""
	}
	changesRecords := s.in.explodes || s.in.envelope != "" || s.in.unique
	if changesRecords || !lists.All(s.groups, func(e sql.Expr) bool { return columnOf(e) != nil }) {
		return ""
	}
	if len(r.order) == 0 {
		return plan.PlainEnvelope
	}
	switch by := r.order[0]; {
	case !by.Descending || !r.endsWithOffset():
		return ""
	case s.in.isEventTime(by.Expr) && !s.in.isArrival(by.Expr, map[*column]bool{}):
		return plan.VersionedEnvelope
	case isField(by.Expr, recordTime):
		return plan.PlainEnvelope
	}
	return ""
}

// asTable returns the rows of a stage that has an envelopeOfVersions as those of such a table.
func (s *stage) asTable(envelope string) (*stage, error) {
	in, r := s.in, s.ranking
	if startup := optionsUnder(in.create.Options, "startup"); len(startup) > 0 {
		return nil, sql.Errorf(startup[0], sql.Unsupported, "the earliest offset", "a topic that FOR SYSTEM_TIME looks up is read from its first record")
	}
	in.table, in.envelope, in.arrival = true, envelope, arrivalByDefault
	in.key = lists.Map(s.groups, columnOf)
	in.node.drop(processingTime)
	in.node.add(text(r.call, "envelope", envelope), bare(r.call, "table", "true"))
	ofRecord := func(e sql.Expr) sql.Expr {
		switch c := columnOf(e); {
		case c == r.place:
			return sql.Whole(e, 1)
		case r.gives(c):
			return c.of
		}
		return nil
	}
	table := &stage{Pos: s.Pos, in: in, where: s.where, versions: &versions{shown: sql.Rewrite(s.having, ofRecord)}}
	for _, item := range s.items {
		table.items = append(table.items, sql.Item{Expr: sql.Rewrite(item.Expr, ofRecord), As: item.As})
	}
	return table, nil
}

// versions marks a stage that reads a versioned view. Its where leaves records out, so that their keys keep earlier versions. Any
// condition that follows the ranking must hide a row instead, and so is one of the lookup.
type versions struct {
	shown sql.Expr // nil if all rows are
}

// refuseOwnEnvelope refuses the envelopes of versioned views as options. WHERE would not mean for them what it does for a table.
func (s *source) refuseOwnEnvelope() error {
	if s.envelope != plan.PlainEnvelope && s.envelope != plan.VersionedEnvelope {
		return nil
	}
	return sql.Errorf(optionAt(s.create.Options, "envelope"), sql.Unsupported, "no envelope and no PRIMARY KEY, and a view that keeps the last record of each key", "SQL has no envelope %s", s.envelope)
}
