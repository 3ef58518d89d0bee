package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/rows"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/internal/answer"
	"github.com/watershed-db/watershed/region/shard"
)

// caveatWarnings tells of the caveats that the leaders of shards know, unless one of them has counted the rows.
func caveatWarnings(answers []*regionv1.StandResponse) (warnings []string) {
	var known, counted uint32
	for _, a := range answers {
		known |= a.GetCaveats()
		if a.GetOverflowed() > 0 {
			counted |= 1 << rows.TopKCut
		}
		if slices.ContainsFunc(a.GetLeftOut(), (*regionv1.LeftOutRows).GetCrowded) {
			counted |= 1 << rows.PairsCut
		}
	}
	for c := range rows.Caveat(rows.CaveatKinds) {
		if (known&^counted)&(1<<c) != 0 {
			warnings = append(warnings, c.String())
		}
	}
	return warnings
}

func toLeftOutRows(l shard.LeftOut) *regionv1.LeftOutRows {
	return &regionv1.LeftOutRows{Stage: uint32(l.Stage), Crowded: l.Crowded, Rows: l.Rows, Latest: strings.ToValidUTF8(l.Latest, "?")}
}

// leftOutWarnings adds up the rows that the leaders of a region's shards have left out.
func leftOutWarnings(g *shard.Generation, region string, all []*regionv1.LeftOutRows) (warnings []string) {
	for len(all) > 0 {
		first, sum := all[0], uint64(0)
		all = slices.DeleteFunc(all, func(l *regionv1.LeftOutRows) bool {
			alike := l.GetStage() == first.GetStage() && l.GetCrowded() == first.GetCrowded()
			if alike {
				sum += l.GetRows()
			}
			return alike
		})
		stage := g.Stage(int(first.GetStage()))
		if stage == nil {
			continue
		}
		what := "rows of the stage " + answer.StageLabel(stage.Spec) + " that are left out because an expression fails"
		if stage.Spec.Aggregation().Derived != nil || stage.Spec.Aggregation().Having != nil {
			what = "rows of the stage " + answer.StageLabel(stage.Spec) + " that lack a value or are left out because an expression fails"
		}
		if first.GetCrowded() {
			what = fmt.Sprintf("keys that give no rows in a window, because they have more than %d pairs there", rows.MaxPairs)
		}
		warnings = append(warnings, fmt.Sprintf("%s: %d, as found in %s; one is %s", what, sum, region, first.GetLatest()))
	}
	return warnings
}
