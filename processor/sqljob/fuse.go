package sqljob

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
)

// A window join of two stages that only drop duplicates would store each row twice, and shuffle it in between. With `distinct` the join
// reads their topics itself. It works on the written nodes, so the join keeps its key, columns and row ids. Reads still find both
// stages, by `distinct_stage`.

// fuseDistinct merges such stages into their joins.
func (s *script) fuseDistinct() {
	if s.unfused || hasOption(s.options, "ttl") {
		return
	}
	for _, joined := range slices.Clone(s.stages) {
		if !s.canFuse(joined) {
			continue
		}
		joined.node.add(joined.join.sides[0].in.before.windows.node)
		for _, side := range joined.join.sides {
			grouped := side.in.before
			side.readDistinct(grouped.node.name, grouped.in)
			s.fused = append(s.fused, grouped)
		}
	}
}

func (s *script) canFuse(joined *stage) bool {
	if joined.join == nil || joined.join.lookup || joined.windows == nil || joined.namesWindow() {
		return false
	}
	var windows [2][]byte
	for i, side := range joined.join.sides {
		grouped := side.in.before
		if grouped == nil || !grouped.onlyDropsDuplicates() || !side.readsOnlyGroups() || s.readersOf(grouped) > 1 {
			return false
		}
		windows[i], _ = write(grouped.windows.node)
	}
	return bytes.Equal(windows[0], windows[1])
}

func (s *script) readersOf(read *stage) (n int) {
	for _, reader := range s.stages {
		n += lists.Count(reader.inputs(), func(input *stage) bool { return input.in.before == read })
	}
	return n
}

// onlyDropsDuplicates reports whether the stage groups a topic's events by tumbling windows and some of their fields, and filters no group.
func (s *stage) onlyDropsDuplicates() bool {
	if !s.grouped || s.ranking != nil || s.union != nil || s.in.before != nil || !s.cuts() || s.windows.call.Kind != "tumble" {
		return false
	}
	if s.having != nil || s.in.time == recordTime || s.in.explodes || s.in.unique || s.in.envelope != "" {
		return false
	}
	for _, e := range s.groups { // a key changes values of other types: 1.0 becomes 1
		if c := columnOf(e); c == nil || !slices.Contains([]sqltype.Kind{sqltype.Int, sqltype.Text, sqltype.Bool}, c.Type.Base()) {
			return false
		}
	}
	return len(s.groups) > 0 && s.showsNoValues && s.in.keyedByFields
}

// readsOnlyGroups reports whether the side takes all rows of its stage, and only what those are grouped by.
func (s *side) readsOnlyGroups() bool {
	return s.where == nil && lists.All(s.in.copies, func(c *column) bool {
		return !c.used || (c.original().of != nil && sql.IndexOf(s.in.before.groups, c.original().of) >= 0)
	})
}

// readDistinct gives the side the source of its stage, whose key becomes the list of distinct fields.
func (s *side) readDistinct(stage string, topic *source) {
	topic.keyNode.name = "distinct"
	topic.node.drop("aggregates")
	topic.node.add(text(topic.node, "distinct_stage", stage))
	own := s.in.node
	own.Pos = topic.node.Pos
	own.parts = slices.Concat([]*node{own.part("as")}, topic.node.parts, []*node{own.part("key")})
}

// PlanWithAllStages is Plan for a job in which no stage is merged into a join, so that each can be run by itself.
func (f *File) PlanWithAllStages() (*plan.Plan, error) {
	if f.unfuse == nil {
		return f.Plan()
	}
	plain, _, err := f.unfuse()
	if err != nil {
		return nil, err
	}
	return plain.Plan()
}

// like returns the result as it is translated for a running job. One that began without fused joins keeps its stages, so that an edit can
// take over their state.
func (r result) like(running *plan.Plan) result {
	r.unfused = !slices.ContainsFunc(running.Sources(), func(in plan.Input) bool { return in.Distinct != nil })
	r.sorting.inPlace = joinedInPlace(running)
	r.running = orderOf(running)
	r.runningPlan = running
	return r
}
