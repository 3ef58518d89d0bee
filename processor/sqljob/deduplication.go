package sqljob

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// This file lets a keep-first deduplication forget its keys. A record is then a duplicate if its key has an earlier one within the TTL.
// That depends on the times of the records alone, and not on when a region has deleted one. It is OVER with a bounded frame, so its rows
// keep their event time, retention frees its state together with the windows after it, and no sink sees a row expire.

// deduplicationTTLOption is that TTL. Only SQL has this option.
const deduplicationTTLOption = "deduplication.ttl"

// recentFirst is topN for a deduplication with a TTL. It keeps the rows that are the first of their recent ones.
func (p *planner) recentFirst(n *logical.TopN) (*operand, error) {
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	recent := &logical.Function{Column: n.Rank, Frame: logical.Frame{From: -n.Within, Range: true}, Aggregate: sql.CallAt(n, "count"), Called: "row_number"}
	numbered := &logical.Over{Pos: n.Over.Pos, Input: n.Input, Partition: n.Partition, Order: n.Order, Functions: []*logical.Function{recent}}
	q := o.sequenceOf(numbered)
	q.functions[0].endsAtRow = true
	if o, err = o.slide(q, numbered); err != nil {
		return nil, err
	}
	return o, o.keep(sql.Infix(n.Rank.At(n), "=", sql.Whole(n, 1)))
}

// forgetsKeys reports whether the stage is a deduplication with a TTL.
func (s *stage) forgetsKeys() bool {
	return s.over != nil && slices.ContainsFunc(s.over.functions, func(f *windowFunction) bool { return f.endsAtRow })
}

// chooseDeduplications gives each deduplication the TTL of its view, and reports whether any has one.
func (s *script) chooseDeduplications() (found bool) {
	nodes := logical.Nodes(s.bound.Root)
	if !s.anyViewHas("ttl") && !s.anyViewHas(deduplicationTTLOption) {
		return false
	}
	withTime := logical.ChooseTiming(s.bound.Root, logical.KeepAlways)
	for _, n := range nodes {
		first, ok := n.(*logical.TopN)
		if !ok || !withTime.DropsLaterRows(first) {
			continue
		}
		s.takeTTLForDeduplication(first.Owner, nodes)
		first.Within = max(0, millisOf(optionAt(cmp.Or(first.Owner, s.view).Options, deduplicationTTLOption)))
		found = found || first.Within > 0
	}
	return found
}

// takeTTLForDeduplication follows a view's ttl that can only mean its deduplication. Such a view's rows have windows, or slices of time,
// which no ttl can expire. Their retention gets the same length. owner is nil for the result.
func (s *script) takeTTLForDeduplication(owner *sql.CreateView, nodes []logical.Node) {
	v, rows := cmp.Or(owner, s.view), s.bound.Root
	for _, n := range nodes {
		if read, ok := n.(*logical.View); ok && owner != nil && read.Declaration == owner {
			rows = read
		}
	}
	ttl := optionAt(v.Options, "ttl")
	if ttl == nil || optionAt(v.Options, deduplicationTTLOption) != nil || s.derived.Of(rows).Global || (owner == nil && s.keepsLastRows()) {
		return
	}
	v.Options = withOption(withOption(v.Options, ttl, "ttl", nil), ttl, deduplicationTTLOption, ttl)
	v.Options = withDefault(v.Options, ttl, "retention", strict.FormatDuration(max(millisOf(ttl), millisOf(optionAt(v.Options, "allowed_lateness")))))
	if owner == nil {
		s.ttlNotes = append(s.ttlNotes, dialect.Note{Pos: ttl.Pos, Text: fmt.Sprintf("replaced: the ttl of %s by %s and retention = '%s', since its rows "+
			"go by event time. A key passes again once it has had no record for the TTL", s.result, deduplicationTTLOption, textAt(v.Options, "retention"))})
	}
}

// checkDeduplicationTTL fails if the result has the option, and nothing follows it.
func (s *script) checkDeduplicationTTL() error {
	set := optionAt(s.view.Options, deduplicationTTLOption)
	repeats := func(v *sql.CreateView) bool { return textAt(v.Options, deduplicationTTLOption) == set.Text }
	switch {
	case set == nil:
	case millisOf(set) < 1000:
		return sql.Errorf(set, sql.WrongValue, "a duration of at least 1s, such as '36h'", "%s is %q", deduplicationTTLOption, strict.Shorten(set.Text))
	case !slices.ContainsFunc(s.stagesKeptBy(nil), (*stage).forgetsKeys) && !slices.ContainsFunc(s.below, repeats):
		return sql.Errorf(set, sql.WrongValue, "ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts) = 1, where ts is the event time, in this view or a plain one",
			"%s would free nothing: the view has no deduplication of its own that keeps the first record", deduplicationTTLOption)
	}
	return nil
}

// recordsTTL returns for how long a view's joins and deduplications compare records, in milliseconds, or 0 if they have no TTL.
func recordsTTL(options []sql.Option) int64 {
	return max(millisOf(optionAt(options, joinTTLOption)), millisOf(optionAt(options, deduplicationTTLOption)))
}

// followRecordsTTLs sets the options by which those TTLs free state, also if a view below the result has them. Windows decide by themselves
// which records are late, and no default deletes them.
func (s *script) followRecordsTTLs() {
	var longest int64
	for _, options := range s.optionsOfAll() {
		if ttl := recordsTTL(options); ttl > 0 {
			longest = max(longest, ttl, millisOf(optionAt(options, "allowed_lateness")), millisOf(optionAt(options, "retention")))
		}
	}
	global := globalStages(s.stages)
	forAllTime := slices.ContainsFunc(s.stages, func(own *stage) bool { return global[own] })
	if longest > 0 && !forAllTime && !slices.ContainsFunc(s.stages, (*stage).hasWindows) && !s.anyViewHas("ttl") {
		longest = max(longest, millisOf(optionAt(s.view.Options, "allowed_lateness")))
		s.view.Options = withDefault(s.view.Options, s.view.Name, "retention", strict.FormatDuration(longest))
	}
	set := optionAt(s.view.Options, deduplicationTTLOption)
	if set == nil {
		return
	}
	if !s.hasWindows(nil) {
		own := lists.Filter(s.events(), func(e events) bool { return e.keeper == nil })
		s.view.Options = withDefault(s.view.Options, set, "allowed_lateness", s.latenessOf(s.view, own))
	}
	if optionAt(s.view.Options, "retention") == nil && !s.anyViewHas("ttl") && !s.delivers {
		advice := "To free them, set a retention"
		if forAllTime {
			advice = "To free them, give the view a ttl too"
		}
		s.ttlNotes = append(s.ttlNotes, dialect.Note{Pos: set.Pos, Text: fmt.Sprintf("cost: %s stores its records for as long as it keeps the rows "+
			"that they count in, which is forever. %s", s.result, advice)})
	}
}
