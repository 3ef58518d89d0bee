package sqljob

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// This file plans MATCH_RECOGNIZE. Its stage is that of window functions by event time, with the pattern's values in their place.

// lookbackOption says how long the possible matches of a key may overlap without a break before that keeps older records from being deleted.
const lookbackOption = "over.lookback"

// defaultLookback is that of a view with a retention, in milliseconds, unless lookbackSpans times its WITHIN is longer.
// It sets the length of the slices, and a changed job takes over only at the end of one. So it is short.
const defaultLookback, lookbackSpans = 60 * 1000, 16

// chooseLookbacks says for each pattern whether it forgets records, and reports whether there is any pattern.
func (s *script) chooseLookbacks() (found bool) {
	for _, n := range logical.Nodes(s.bound.Root) {
		m, ok := n.(*logical.Match)
		if !ok {
			continue
		}
		found, m.Expires = true, s.anyViewHas("ttl")
		if m.Rules.Within > 0 && m.Rules.Back() == 0 && !m.Expires {
			m.Lookback = s.lookbackOf(m)
		}
	}
	return found
}

// lookbackOf returns the lookback of a pattern that can have one. Where each match depends on the one before, a view that keeps all
// records anyway has none.
func (s *script) lookbackOf(m *logical.Match) int64 {
	options := cmp.Or(m.Owner, s.view).Options
	retention := optionAt(options, "retention")
	delivers := (retention != nil && retention.Text == plan.ForDelivery) || (m.Owner == nil && s.delivers)
	switch set := optionAt(options, lookbackOption); {
	case set != nil:
		return millisOf(set)
	case m.Rules.Independent():
		return m.Rules.LeastLookback()
	case millisOf(retention) > 0, delivers:
		return max(defaultLookback, lookbackSpans*(m.Rules.Within/1000))
	}
	return 0
}

// match returns the matches of a pattern.
func (p *planner) match(n *logical.Match) (*operand, error) {
	by := n.Order[0].Expr
	switch {
	case p.Of(n.Input).Updating:
		return nil, sql.Errorf(n, sql.Unsupported, "events, such as a source of a table's changes without PRIMARY KEY; or the pattern in a query",
			"MATCH_RECOGNIZE of updating rows is not supported in a job")
	case n.Expires && !n.Rules.Independent() && p.hasSinks:
		return nil, sql.Errorf(n, sql.Unsupported, "WITHIN, and a retention in place of the ttl; or AFTER MATCH SKIP TO NEXT ROW",
			"a ttl would send events again in new matches, since each match that expires changes where the later ones begin")
	case !p.FollowsTime(n):
		return nil, sql.Errorf(by, sql.Unsupported, "the event time first, without DESC; or the pattern in a query",
			"MATCH_RECOGNIZE in another order than that of event time is not supported in a job")
	}
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	q := &sequence{Pos: n.Pos, partition: o.exprs(n.Partition), order: o.order(n.Order), keepsTime: o.KeepsTime(n), match: n}
	q.hasOption = optionAt(p.options, lookbackOption) != nil
	for _, v := range n.Values {
		result := &column{name: plainName(v.Aggregate.Name), notNull: v.Aggregate.Name == "count"}
		q.functions = append(q.functions, &windowFunction{aggregate: o.aggregateOf(v.Aggregate), stem: result.name, result: result})
		q.results = append(q.results, sql.Item{Expr: result.at(v.Aggregate)})
	}
	if o, err = o.slide(q, n); err != nil {
		return nil, err
	}
	q.define = o.exprs(n.Define)
	return o, nil
}

// writePattern adds the pattern to the node of a stage's `over`, which has its values.
func (s *stage) writePattern(over *node) error {
	q, r := s.over, &s.over.match.Rules
	over.add(text(q, "pattern", r.Pattern.String()), text(q, "skip", r.SkipText()))
	if r.Shortest {
		over.add(bare(q, "shortest", "true"))
	}
	if r.Within > 0 {
		over.add(text(q, "within", strict.FormatDuration(r.Within/1000)))
	}
	if r.Within%1000 != 0 {
		over.add(bare(q, "inclusive", "true"))
	}
	for i, v := range r.Values {
		n := over.part("values").parts[i]
		if v.Variable != pattern.AnyVariable {
			n.add(text(n, "variable", r.Variables[v.Variable]))
		}
		if v.Offset > 0 {
			n.add(bare(n, "offset", strconv.Itoa(v.Offset)))
		}
		if v.Back > 0 {
			n.add(bare(n, "back", strconv.Itoa(v.Back)))
		}
	}
	define := tall(mapping(q, "define"))
	for i, test := range q.define {
		if err := s.addCondition(define, r.Variables[i], "DEFINE", test, s.in.scope); err != nil {
			return err
		}
	}
	over.add(define)
	if lookback := q.match.Lookback; lookback > 0 && !q.hasOption {
		over.add(text(q, "lookback", strict.FormatDuration(lookback)))
	}
	over.parts = slices.DeleteFunc(over.parts, func(n *node) bool { return n.kind == mappingKind && n.parts == nil })
	over.order("pattern", "shortest", "within", "inclusive", "skip", "lookback", "*", "define")
	return nil
}

// patternNotes warns of each pattern whose records stay although its job only feeds sinks.
func (s *script) patternNotes() (notes []dialect.Note) {
	for _, own := range s.stages {
		if !s.delivers || own.over == nil || own.over.match == nil || own.over.forgets() || own.over.hasOption || s.anyViewHas("ttl") {
			continue
		}
		const remedy = "give it a WITHIN, and no PREV that reads before a match; or SKIP TO NEXT ROW, and give the view a ttl"
		notes = append(notes, dialect.Note{Pos: own.over.Pos, Text: fmt.Sprintf("cost: %s keeps all records of this pattern forever. To free them, %s", s.result, remedy)})
	}
	return notes
}
