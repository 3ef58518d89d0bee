package stall

import (
	"cmp"
	"slices"
	"strings"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// maxText bounds the bytes of what is due, and of a cause.
const maxText = 1 << 10

func shorten(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxText)], "?") }

// Merge joins the stalls of a job's shards into one for each region, kind and subject, in that order. The texts are those of the
// oldest one with a cause, or else of the oldest. It reuses the list and its messages.
func Merge(list []*watershedv1.Stall) []*watershedv1.Stall {
	slices.SortStableFunc(list, func(a, b *watershedv1.Stall) int {
		return cmp.Or(compareWork(a, b), cmp.Compare(min(len(b.Cause), 1), min(len(a.Cause), 1)), cmp.Compare(b.ForMs, a.ForMs))
	})
	merged := list[:0]
	for _, s := range list {
		if len(merged) == 0 || compareWork(merged[len(merged)-1], s) != 0 {
			merged = append(merged, s)
			continue
		}
		into := merged[len(merged)-1]
		into.Shards, into.ForMs, into.Sources = append(into.Shards, s.Shards...), max(into.ForMs, s.ForMs), max(into.Sources, s.Sources)
	}
	for _, s := range merged {
		slices.Sort(s.Shards)
	}
	return merged
}

func compareWork(a, b *watershedv1.Stall) int {
	return cmp.Or(cmp.Compare(a.Region, b.Region), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Subject, b.Subject))
}
