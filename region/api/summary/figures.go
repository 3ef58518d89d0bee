package summary

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The figures that are rates of counters.
const (
	Records   = "records_per_second"
	Rows      = "rows_per_second"
	Writes    = "writes_per_second"
	PeerBytes = "peer_bytes_per_second"
	Refusals  = "refusals_per_second"
	Cores     = "cores"
)

// figure is a kind of series.
type figure struct {
	name string
	// join makes a region's value of those of two nodes.
	join func(a, b float32) float32
	// level reads the value from a node's report, at a time; nil for a rate.
	level func(n *reportv1.NodeReport, now int64) float64
}

var figures = []figure{
	{Records, sum, nil}, {"filtered_" + Records, sum, nil}, {"late_" + Records, sum, nil}, {"implausible_" + Records, sum, nil},
	{"invalid_" + Records, sum, nil}, {Rows, sum, nil}, {Writes, sum, nil}, {PeerBytes, sum, nil}, {Refusals, sum, nil}, {Cores, sum, nil},
	{"behind_seconds", highest, ofLinks(func(l *watershedv1.RegionLink) float64 { return float64(max(l.GetBehindMs(), l.GetSilentMs())) / 1000 })},
	{"records_behind", highest, ofLinks(func(l *watershedv1.RegionLink) float64 { return float64(l.GetRecordsBehind()) })},
	{"watermark_delay_seconds", highest, watermarkDelay},
	{"changed_rows", sum, ofJobs(func(j *reportv1.JobStatus) int { return int(j.GetJob().GetChangedRows()) })},
	{"held_shards", sum, ofJobs(func(j *reportv1.JobStatus) int { return len(j.GetWaits()) })},
	{"stalls", sum, ofJobs(func(j *reportv1.JobStatus) int { return len(j.GetStalls()) })},
	{"led_shards", sum, ofShards((*reportv1.ShardStatus).GetLeads)},
	{"leaderless_shards", highest, ofShards(func(sh *reportv1.ShardStatus) bool { return !sh.GetLeads() })},
	{"memory_bytes", sum, func(n *reportv1.NodeReport, _ int64) float64 { return float64(n.GetNode().GetMemoryBytes()) }},
	{"disk_free_bytes", lowest, func(n *reportv1.NodeReport, _ int64) float64 { return float64(n.GetNode().GetDiskFreeBytes()) }},
}

func sum(a, b float32) float32     { return a + b }
func highest(a, b float32) float32 { return max(a, b) }
func lowest(a, b float32) float32  { return min(a, b) }

// ofLinks returns the highest value among a node's links.
func ofLinks(value func(*watershedv1.RegionLink) float64) func(*reportv1.NodeReport, int64) float64 {
	return func(n *reportv1.NodeReport, _ int64) float64 {
		return slices.Max(append(lists.Map(n.GetStatus().GetLinks(), value), -1))
	}
}

// ofJobs returns the sum over a node's jobs.
func ofJobs(value func(*reportv1.JobStatus) int) func(*reportv1.NodeReport, int64) float64 {
	return func(n *reportv1.NodeReport, _ int64) (total float64) {
		for _, j := range n.GetStatus().GetJobs() {
			total += float64(value(j))
		}
		return total
	}
}

// ofShards counts a node's shards that match.
func ofShards(match func(*reportv1.ShardStatus) bool) func(*reportv1.NodeReport, int64) float64 {
	return func(n *reportv1.NodeReport, _ int64) float64 {
		return float64(lists.Count(n.GetStatus().GetShards(), match))
	}
}

// watermarkDelay returns how far the slowest source of a running job trails the clock.
func watermarkDelay(n *reportv1.NodeReport, now int64) (seconds float64) {
	for _, j := range n.GetStatus().GetJobs() {
		if h := j.GetJob().GetHolder(); h != nil && h.WatermarkMs != nil && j.GetJob().GetState() == "running" {
			seconds = max(seconds, float64(now-h.GetWatermarkMs())/1000)
		}
	}
	return seconds
}

// FigureNames lists all figures.
func FigureNames() []string { return lists.Map(figures, func(f figure) string { return f.name }) }

// Measure returns a node's value of each figure, or -1. rate returns the rate of a figure's counters.
func Measure(n *reportv1.NodeReport, now int64, rate func(figure string) float64) map[string]float64 {
	values := make(map[string]float64, len(figures))
	for _, f := range figures {
		if f.level == nil {
			values[f.name] = rate(f.name)
		} else {
			values[f.name] = f.level(n, now)
		}
	}
	return values
}

// Figures returns the nodes' series, or with byNode unset one for each region. A region's value is that of the nodes that know theirs.
func Figures(regions []*reportv1.RegionReport, byNode bool) (list []*watershedv1.Figure) {
	for _, f := range figures {
		for _, r := range regions {
			var joined *watershedv1.Figure
			for _, n := range r.GetNodes() {
				told, ok := lists.Find(n.GetFigures(), func(x *watershedv1.Figure) bool { return x.GetName() == f.name })
				if !ok {
					continue
				}
				if joined != nil && !byNode {
					f.joinInto(joined.Values, told.GetValues())
					continue
				}
				joined = &watershedv1.Figure{Name: f.name, Region: r.GetRegion().GetName(), Values: slices.Clone(told.GetValues())}
				if byNode {
					joined.Node = n.GetNode().GetId()
				}
				list = append(list, joined)
			}
		}
	}
	return list
}

func (f figure) joinInto(into, values []float32) {
	for i, v := range first(values, len(into)) {
		switch {
		case into[i] < 0:
			into[i] = v
		case v >= 0:
			into[i] = f.join(into[i], v)
		}
	}
}
