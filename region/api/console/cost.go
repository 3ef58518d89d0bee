package console

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// highBackpressure is the share from which it is marked.
	highBackpressure = 0.5
	// jobEvents is how many events the page of a job lists.
	jobEvents = 8
)

// costs asks what a job costs, or all for "". The sentences say what is left out.
func (v *visit) costs(job string) (_ *watershedv1.CostsResponse, leftOut []string) {
	ctx, cancel := context.WithTimeout(v.ctx, partWait)
	defer cancel()
	out, err := watershedv1.NewOverviewServiceClient(v.api).Costs(ctx, &watershedv1.CostsRequest{Job: job})
	if err != nil {
		return nil, []string{"Costs are not known: " + status.Convert(err).Message()}
	}
	return out, out.GetUnknown()
}

// jobHistory is the recent past of a job.
type jobHistory struct {
	Trends  []trend
	Events  []eventRow
	Unknown []string
}

// trend is one figure over the last 15 minutes.
type trend struct {
	Name, Peak string
	Line       sparkline
}

// trendKinds says how to show the figures of a job's history. A line's top is at least the given value, so that noise stays flat.
var trendKinds = []struct {
	figure, name string
	least        float32
	write        func(float64) string
}{
	{"records_per_second", "Records a second", 10, func(x float64) string { return rate(x) }},
	{"rows_per_second", "Rows sent a second", 10, func(x float64) string { return rate(x) }},
	{"busy_cores", "Busy cores", 0.05, jobview.Cores},
	{"backpressure", "Backpressure", 1, jobview.Percent},
}

func newTrends(costs *watershedv1.CostsResponse) (trends []trend) {
	for _, j := range costs.GetJobs() {
		for _, kind := range trendKinds {
			if f, ok := lists.Find(j.GetHistory(), func(f *watershedv1.Figure) bool { return f.GetName() == kind.figure }); ok {
				peak := slices.Max(append([]float32{0}, f.GetValues()...))
				trends = append(trends, trend{kind.name, kind.write(float64(peak)), newSparkline(kind.name+" in the last 15 minutes", f.GetValues(), kind.least)})
			}
		}
	}
	return trends
}

// eventsOf returns the newest events of a job.
func (v *visit) eventsOf(job string) (_ []eventRow, leftOut []string) {
	ctx, cancel := context.WithTimeout(v.ctx, partWait)
	defer cancel()
	out, err := watershedv1.NewOverviewServiceClient(v.api).Events(ctx, &watershedv1.EventsRequest{Job: job, Limit: jobEvents})
	if err != nil {
		return nil, []string{"Events are not known: " + status.Convert(err).Message()}
	}
	return lists.Map(out.GetEvents(), newEventRow), out.GetUnknown()
}

// StageName returns what the page calls a stage. The last one has no name in its file, and gives the job's rows.
func (p *jobPage) StageName(label string) string {
	if label == plan.StageLabel("", true) {
		return p.Of
	}
	return label
}

// nameLastStage puts that name into a sentence of the node.
func (p *jobPage) nameLastStage(text string) string {
	return strings.ReplaceAll(text, "stage "+plan.StageLabel("", true), "stage "+p.Of)
}

// stageCost returns the cost of a stage, or nil.
func (p *jobPage) stageCost(label string) *jobview.StageCost {
	if p.Cost == nil {
		return nil
	}
	if s, ok := lists.Find(p.Cost.Stages, func(s jobview.StageCost) bool { return s.Stage == label }); ok {
		return &s
	}
	return nil
}

// Busiest returns the label of the stage that works most, or "" if there is nothing to choose from.
func (p *jobPage) Busiest() string {
	if p.Cost == nil || len(p.Cost.Stages) < 2 || jobview.Cores(p.Cost.BusyCores) == jobview.Cores(0) {
		return ""
	}
	return slices.MaxFunc(p.Cost.Stages, func(a, b jobview.StageCost) int { return cmp.Compare(a.BusyCores, b.BusyCores) }).Stage
}
