package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
)

// SkipsDuplicates reports whether an input leaves a row that every region writes to the row's home region. A table and `unique` merge
// duplicates anyway, and a regional job reads only one topic.
func (p *Plan) SkipsDuplicates(in *Input) bool {
	return !p.Scope.Regional && !in.Staged && !in.Table && in.Unique == nil
}

// CanDeduplicateRows reports whether the stage's inputs can have UniqueRows: all regions' records of a row meet in one slot, and it does not
// matter which of them came first. Stored jobs rely on what it says.
func (s *Stage) CanDeduplicateRows() bool {
	w, ok := s.Body.(*Windows)
	if !ok || slices.ContainsFunc(w.Aggregates, dependsOnOrder) {
		return false
	}
	timeless := s.Window.Kind == keyspace.Global && s.TTL == 0
	return lists.All(s.Inputs, func(in Input) bool {
		if in.Staged || in.Unique != nil || in.Process != nil {
			return false
		}
		keyOfValue := lists.All(in.FieldsOfKey(), func(f int) bool { return in.Fields[f].Own == 0 })
		return (timeless && keyOfValue) || !slices.ContainsFunc(in.Fields, differsByRegion)
	})
}

func dependsOnOrder(a Aggregate) bool {
	spec := a.Op.Spec()
	return spec.Picks != aggregate.NoRecord || spec.Takes.Ranks() || a.Op == crdt.OpCollect
}

// differsByRegion reports whether a field may differ between two regions' records of one row, although no other field does.
func differsByRegion(f Field) bool {
	return !slices.Contains([]Own{0, OwnKey, OwnTime, OwnComputed}, f.Own)
}

// WantsUniqueRows reports whether the job is to have Stored.UniqueRows, given the other jobs of a deployment with several regions. That stores
// each record, so it is only for stages that read nothing but appended rows. Every duplicate raises a revision, which would fire a count
// early, and append a row again.
func (p *Plan) WantsUniqueRows(others []*Plan) bool {
	if p.Scope.Regional || p.Last().Trigger.Count > 0 || p.Emit.AppendTopics() != nil {
		return false
	}
	appended := func(in Input) bool {
		return slices.ContainsFunc(others, func(writer *Plan) bool {
			return slices.Contains(writer.Emit.AppendTopics(), in.Topic) && !writer.Scope.Regional
		})
	}
	stages := lists.Filter(p.Stages, (*Stage).CanDeduplicateRows)
	return len(stages) > 0 && lists.All(stages, func(s *Stage) bool { return lists.All(s.Inputs, appended) })
}

// AppendTopics returns those of Topics that get flat rows in the form append.
func (e Emit) AppendTopics() (topics []string) {
	for _, s := range e.Sinks {
		if t := sinks.TraitsOf(s); t.Topic != "" && t.Flat != nil && !t.Flat.Upsert {
			topics = append(topics, t.Topic)
		}
	}
	return topics
}
