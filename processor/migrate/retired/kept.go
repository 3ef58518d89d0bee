package retired

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// Kept returns the names in a job's plan.Stored by which it differs from a new job with its file.
func Kept(p *plan.Plan) []string {
	names := lists.Map(keptState(p), func(r Rule) string { return r.Pin })
	if slices.ContainsFunc(p.Emit.Sinks, sinks.HasRowInNames) {
		names = append(names, "row_in_names")
	}
	if slices.ContainsFunc(p.Emit.Sinks, sinks.HasHashedKeys) {
		names = append(names, "hashed_keys")
	}
	return names
}

// kept is a name of plan.Stored.
type kept struct {
	name, wrong string
	// concerns is asked of the stages of a plan without it.
	concerns func(*plan.Stage) bool
}

var ofState = []kept{
	{"partition_times", "a table may date a change wrongly, miss a delete, and take null for a primary key", anySource(plan.HasOwnTimes)},
	{"whole_rows", "", anySource(func(in *plan.Input) bool { return in.Patches })},
	{"untagged_rows", "", anySource(func(in *plan.Input) bool { return in.FollowsSweeps })},
	{"unranked_topics", "a regional job's old rows stay after their region is rebuilt with a new Kafka",
		anySource(func(in *plan.Input) bool { return in.FollowsRebuilds })},
	{"unranked_upserts", "", anySource(func(in *plan.Input) bool { return in.RanksRevisions })},
	{"unordered_upserts", "", anySource(func(in *plan.Input) bool { return in.OrdersRevisions })},
	{"short_rankings", "", func(s *plan.Stage) bool { return slices.ContainsFunc(s.Aggregation().Aggregates, isRoomy) }},
	{"untyped_connect", "a decimal of Kafka Connect is its text in base64", anySource(func(in *plan.Input) bool { return in.Connect })},
	{"float_decimals", "", anySource(func(in *plan.Input) bool { return in.KeepsDecimals })},
	{"untyped_numbers", "computed numbers may lose their types and digits, and times their microseconds", func(s *plan.Stage) bool { return s.Plan.SQLNulls }},
	{"text_extremes", "min and max compare numbers in CSV columns without a type as texts", hasSpelledExtreme(hasUntypedCSV)},
	{"text_decimals", "min and max compare the decimals that Debezium writes as texts as such",
		hasSpelledExtreme(func(in *plan.Input) bool { return plan.HasImages(in.Envelope) })},
	{"value_fields", "", anySource(readsMetadata)},
	{"unbundled_cuts", "", func(s *plan.Stage) bool {
		return s.Plan.Consistent && s.Join() != nil && s.Over() == nil && (s.Bundles(0) || s.Bundles(1))
	}},
}

// keptState returns those of ofState that a job has, and that concern it.
func keptState(p *plan.Plan) (found []Rule) {
	names := p.Stored.Names()
	has := lists.Filter(ofState, func(k kept) bool { return slices.Contains(names, k.name) })
	if len(has) == 0 {
		return nil
	}
	without, err := job.LoadAs(p, plan.Stored{})
	for _, k := range has {
		if err != nil || slices.ContainsFunc(without.Stages, k.concerns) {
			found = append(found, Rule{Pin: k.name, Wrong: k.wrong})
		}
	}
	return found
}

// hasSpelledExtreme returns the test for a stage with a min or max that converts the texts of an input which matches.
func hasSpelledExtreme(matches func(*plan.Input) bool) func(*plan.Stage) bool {
	return func(s *plan.Stage) bool {
		return slices.ContainsFunc(s.Aggregation().Aggregates, func(a plan.Aggregate) bool {
			return (a.Op == crdt.OpMin || a.Op == crdt.OpMax) && expr.Tree(a.Arg).Op == expr.Convert && matches(&s.Inputs[a.Input])
		})
	}
}

func isRoomy(a plan.Aggregate) bool {
	return a.Op.Spec().Parameter == aggregate.LengthTies && a.Param&aggregate.Roomy != 0
}

func readsMetadata(in *plan.Input) bool {
	return slices.ContainsFunc(in.Fields, func(f plan.Field) bool { return f.Own != 0 })
}
