package summary

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// busiestJobs is how many jobs a PeerTraffic lists.
const busiestJobs = 5

// Busiest sorts jobs, and returns those that a PeerTraffic lists.
func Busiest(jobs []*watershedv1.JobTraffic) []*watershedv1.JobTraffic {
	slices.SortFunc(jobs, func(a, b *watershedv1.JobTraffic) int {
		return cmp.Or(cmp.Compare(b.BacklogBytes, a.BacklogBytes), cmp.Compare(b.BytesPerSecond, a.BytesPerSecond), cmp.Compare(a.Job, b.Job))
	})
	return jobs[:min(len(jobs), busiestJobs)]
}

// addTraffic returns the traffic of two sets of shards. What is unknown of one is unknown of both.
func addTraffic(a, b *watershedv1.PeerTraffic) *watershedv1.PeerTraffic {
	if a == nil || b == nil {
		return nil
	}
	sum := new(watershedv1.PeerTraffic)
	if a.BacklogBytes != nil && b.BacklogBytes != nil {
		sum.BacklogBytes = new(*a.BacklogBytes + *b.BacklogBytes)
	}
	if a.CatchUpMs != nil && b.CatchUpMs != nil {
		sum.CatchUpMs = new(max(*a.CatchUpMs, *b.CatchUpMs))
	}
	for _, j := range slices.Concat(a.Jobs, b.Jobs) {
		into, found := lists.Find(sum.Jobs, func(x *watershedv1.JobTraffic) bool { return x.Job == j.Job })
		if !found {
			into = &watershedv1.JobTraffic{Job: j.Job}
			sum.Jobs = append(sum.Jobs, into)
		}
		into.BacklogBytes += j.BacklogBytes
		into.BytesPerSecond += j.BytesPerSecond
	}
	sum.Jobs = Busiest(sum.Jobs)
	return sum
}

// worstLag returns the lag in records of two sets of shards. If one is unknown, the other is a lower bound, but 0 would be misleading.
func worstLag(a, b int64) int64 {
	if max(a, b) == 0 {
		return min(a, b)
	}
	return max(a, b)
}
