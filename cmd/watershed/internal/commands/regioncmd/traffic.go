package regioncmd

import (
	"fmt"
	"io"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// trafficJSON describes what a shard replicates from another region.
type trafficJSON struct {
	Backlog *int64           `json:"backlog_bytes"` // null if unknown
	CatchUp *int64           `json:"catch_up_ms"`   // likewise
	Jobs    []jobTrafficJSON `json:"jobs"`
}

type jobTrafficJSON struct {
	Job     string  `json:"job"`
	Rate    float64 `json:"bytes_per_second"`
	Backlog int64   `json:"backlog_bytes"`
}

func newTrafficJSON(t *watershedv1.PeerTraffic) *trafficJSON {
	if t == nil {
		return nil
	}
	return &trafficJSON{t.BacklogBytes, t.CatchUpMs, lists.Map(t.Jobs, func(j *watershedv1.JobTraffic) jobTrafficJSON {
		return jobTrafficJSON{j.GetJob(), j.GetBytesPerSecond(), j.GetBacklogBytes()}
	})}
}

// backlogText describes a shard's backlog, if it has a known one.
func backlogText(t *watershedv1.PeerTraffic) string {
	switch size := jobview.Size(float64(t.GetBacklogBytes())); {
	case t.GetBacklogBytes() == 0:
		return ""
	case t.CatchUpMs == nil:
		return fmt.Sprintf(" (%s to fetch)", size)
	default:
		return fmt.Sprintf(" (%s to fetch, about %s)", size, time.Duration((t.GetCatchUpMs()+999)/1000)*time.Second)
	}
}

// peerTotals adds up the traffic from one peer over a region's shards.
type peerTotals struct {
	jobs    map[string]jobTrafficJSON
	unknown bool // some shard's backlog is
}

func totalsByPeer(r *watershedv1.Region) map[string]*peerTotals {
	all := map[string]*peerTotals{}
	for _, s := range r.GetShards() {
		for _, l := range s.GetLag() {
			if all[l.Region] == nil {
				all[l.Region] = &peerTotals{jobs: map[string]jobTrafficJSON{}}
			}
			totals := all[l.Region]
			totals.unknown = totals.unknown || l.Traffic == nil || l.Traffic.BacklogBytes == nil
			for _, j := range l.Traffic.GetJobs() {
				sum := totals.jobs[j.Job]
				totals.jobs[j.Job] = jobTrafficJSON{j.Job, sum.Rate + j.BytesPerSecond, sum.Backlog + j.BacklogBytes}
			}
		}
	}
	return all
}

// trafficTable prints what each region receives for its busiest jobs, if there are any.
func trafficTable(w io.Writer, t *watershedv1.TopologyResponse) error {
	table, empty := output.NewTable(w, "REGION", "FROM", "JOB", "RECEIVING", "BACKLOG"), true
	for _, r := range t.GetRegions() {
		all := totalsByPeer(r)
		for _, peer := range lists.SortedKeys(all) {
			for _, name := range lists.SortedKeys(all[peer].jobs) {
				job, backlog := all[peer].jobs[name], "unknown"
				if !all[peer].unknown {
					backlog = jobview.Size(float64(job.Backlog))
				}
				table.Add(r.GetName(), peer, name, jobview.Size(job.Rate)+"/s", backlog)
				empty = false
			}
		}
	}
	if empty {
		return nil
	}
	fmt.Fprintln(w)
	return table.Flush()
}
