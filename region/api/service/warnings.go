package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/rows"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/api/redact"
	"github.com/watershed-db/watershed/region/shard"
)

// warn adds warnings that have only names, counts, offsets and times to a job.
func warn(j *watershedv1.Job, texts ...string) {
	for _, text := range texts {
		warnInParts(j, &watershedv1.WarningParts{Status: text})
	}
}

// warnOfFile adds warnings that may quote the job's file.
func warnOfFile(j *watershedv1.Job, texts ...string) {
	for _, text := range texts {
		warnInParts(j, &watershedv1.WarningParts{File: text})
	}
}

// warnQuoting adds a warning whose end may quote a record or a row, and returns it.
func warnQuoting(j *watershedv1.Job, text, quote string) string {
	return warnInParts(j, &watershedv1.WarningParts{Status: text, Records: quote})
}

func warnInParts(j *watershedv1.Job, parts *watershedv1.WarningParts) string {
	warning := redact.Join(parts)
	j.Warnings, j.WarningParts = append(j.Warnings, warning), append(j.WarningParts, parts)
	return warning
}

// addFindings adds the stalls, repairs and warnings that other regions have found to a job.
func addFindings(j, from *watershedv1.Job) {
	j.Stalls = append(j.Stalls, from.GetStalls()...)
	j.Repairs = append(j.Repairs, from.GetRepairs()...)
	j.Warnings = append(j.Warnings, from.GetWarnings()...)
	j.WarningParts = append(j.WarningParts, from.GetWarningParts()...)
}

// caveatWarnings tells of the caveats that the leaders of shards know.
func caveatWarnings(answers []*regionv1.StandResponse) (warnings []string) {
	var known uint32
	for _, a := range answers {
		known |= a.GetCaveats()
	}
	for c := range rows.Caveat(rows.CaveatKinds) {
		switch {
		case known&(1<<c) == 0:
		case c.Cuts():
			warnings = append(warnings, "a stage lacks rows of an earlier one, because "+c.String())
		default:
			warnings = append(warnings, c.String())
		}
	}
	return warnings
}

func toLeftOutRows(l shard.LeftOut) *regionv1.LeftOutRows {
	return &regionv1.LeftOutRows{Stage: uint32(l.Stage), Rows: l.Rows, Latest: strings.ToValidUTF8(l.Latest, "?")}
}

// warnOfLeftOutRows adds up the rows that the leaders of a region's shards have left out.
func warnOfLeftOutRows(j *watershedv1.Job, g *shard.Generation, region string, all []*regionv1.LeftOutRows) {
	for len(all) > 0 {
		first, sum := all[0], uint64(0)
		all = slices.DeleteFunc(all, func(l *regionv1.LeftOutRows) bool {
			alike := l.GetStage() == first.GetStage()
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
		warnQuoting(j, fmt.Sprintf("%s: %d, as found in %s; ", what, sum, region), "one is "+first.GetLatest())
	}
}
