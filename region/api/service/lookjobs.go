package service

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/history"
	"github.com/watershed-db/watershed/region/api/summary"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// jobLook is the jobs' part of a look, while it is being made.
type jobLook struct {
	all          []*reportv1.JobStatus
	byGeneration map[crdt.GenerationID]*reportv1.JobStatus
}

// standstill says since when the slowest source of a job has been at a watermark.
type standstill struct{ watermark, since int64 }

// lookAtJobs begins the jobs' part with what the node's replica of shard 0 knows.
func (r *Reporter) lookAtJobs(first *replica.Replica, now int64, rates *history.Rates) *jobLook {
	st := first.State()
	look, still := &jobLook{byGeneration: map[crdt.GenerationID]*reportv1.JobStatus{}}, map[crdt.GenerationID]standstill{}
	halts := r.o.Coordinator.Halts()
	for _, ref := range lifecycle.RefsOf(st.Catalog(), true) {
		id, name := ref.Generation.ID, ref.Name()
		j := &reportv1.JobStatus{Job: &watershedv1.JobOverview{
			Name: name, State: lifecycle.StateOf(ref.Lineage, ref.Generation), Pipe: ref.IsPipe(), Regional: regionalOf(st, ref.Entry),
			RecordsPerSecond: rates.Of(summary.Records, name), RowsPerSecond: rates.Of(summary.Rows, name),
		}}
		look.all, look.byGeneration[id] = append(look.all, j), j
		for _, x := range st.Catalog().Stopped(id) {
			if st.Catalog().Seal(catalog.LogOf(x.Source)) == nil {
				j.Stopped = append(j.Stopped, &reportv1.StoppedSource{Source: logName(x.Source), Reason: summary.Clip(x.Reason)})
			}
		}
		for t, h := range halts {
			if t.Generation == id {
				j.Stopped = append(j.Stopped, &reportv1.StoppedSource{Source: logName(t.Source), Reason: summary.Clip(haltedAt(name, t.Source, h.GetOffset()))})
			}
		}
		g := st.Generation(id)
		if g == nil || !g.Plan.Needs().Time {
			continue
		}
		j.Job.Latencies = r.latencies(name, now)
		j.Awaited = r.awaited(st, g)
		j.Windowless = g.Plan.Last().Window.Kind == keyspace.Global || g.Plan.Last().Stateless
		for i := range g.Plan.Sources() {
			j.DisorderMs = max(j.DisorderMs, g.Plan.Sources()[i].Bound)
		}
		source, at, ok := st.Slowest(first.Config(), g)
		if !ok || at == crdt.MaxTime {
			continue
		}
		still[id] = standstill{at, now}
		if was, known := r.still[id]; known && was.watermark == at && !st.Paused(g) {
			still[id] = was
		}
		j.Job.Holder = &watershedv1.WatermarkHolder{Region: r.o.Region, Source: logName(source), SinceMs: still[id].since, Why: r.whyHeld(st, id, source)}
		if at != crdt.MinTime {
			j.Job.Holder.WatermarkMs = &at
		}
	}
	r.still = still
	return look
}

func (r *Reporter) latencies(job string, now int64) []*watershedv1.SinkLatency {
	if r.o.Gauges.Latencies == nil {
		return nil
	}
	return lists.Map(r.o.Gauges.Latencies(job, time.UnixMilli(now)), func(l emission.Latency) *watershedv1.SinkLatency {
		return &watershedv1.SinkLatency{Sink: l.Sink, UpToSeconds: emission.LatencyBounds, Batches: l.Batches}
	})
}

// logName names a source as commands do. One without a topic stands for all of its region.
func logName(s crdt.Source) string {
	if s.Topic == "" {
		return string(s.Region)
	}
	return fmt.Sprintf("%s/%s/%d", s.Region, s.Topic, s.Partition)
}

// whyHeld returns why a source holds a watermark back, as far as this node knows.
func (r *Reporter) whyHeld(first *shard.State, id crdt.GenerationID, source crdt.Source) string {
	if slices.Contains(first.Unreachable, source.Region) {
		return fmt.Sprintf("region %s can't be reached", source.Region)
	}
	work := r.o.Coordinator.Status(coordinator.Task{Generation: id, Source: source})
	return first.Catalog().Generation(id).NoteLimit(summary.Clip(cmp.Or(work.Stopped, work.Waits)))
}

// addShard adds a shard that the node leads.
func (l *jobLook) addShard(st *shard.State, number uint32, waits []emission.Wait, leftOut map[crdt.GenerationID]uint64) {
	for id, j := range l.byGeneration {
		g := st.Generation(id)
		if g == nil || g.Dormant() {
			continue
		}
		j.LeftOutRows += leftOut[id]
		j.AllInvalid = j.AllInvalid || number == 0 && allInvalid(g.Points())
		j.Job.ChangedRows += uint64(g.Pending())
		switch at := g.Result().Watermark; {
		case g.Keyless || !g.Plan.Needs().Time || at == crdt.MaxTime:
		case at == crdt.MinTime:
			j.Incomplete = true
		case j.Job.WatermarkMs == nil || at < *j.Job.WatermarkMs:
			j.Job.WatermarkMs = new(at)
		}
	}
	for _, w := range waits {
		j := l.byGeneration[w.Generation]
		if j == nil {
			continue
		}
		wait := &reportv1.Wait{Shard: number, Sink: w.Sink, Reason: w.Reason, SinceMs: w.Since.UnixMilli()}
		if !slices.ContainsFunc(j.Waits, func(x *reportv1.Wait) bool { return x.Sink == w.Sink && x.Reason == w.Reason }) {
			wait.Error = summary.Clip(w.Error) // one of them is enough
		}
		j.Waits = append(j.Waits, wait)
	}
}

// allInvalid reports whether there is an input that has had records, all of which were invalid.
func allInvalid(points crdt.Frontier) bool {
	invalid, valid := map[uint16]bool{}, map[uint16]bool{}
	for source, p := range points {
		invalid[source.Input] = invalid[source.Input] || p.Counts[crdt.Invalid] > 0
		p.Counts[crdt.Invalid] = 0
		valid[source.Input] = valid[source.Input] || p.Counts != crdt.Counts{}
	}
	for input, some := range invalid {
		if some && !valid[input] {
			return true
		}
	}
	return false
}

// list adds the stalls, and returns the jobs. Those of tables get an entry without a name.
func (l *jobLook) list(stalls map[crdt.GenerationID][]*watershedv1.Stall) []*reportv1.JobStatus {
	for id, list := range stalls {
		if j := l.byGeneration[id]; j != nil {
			j.Stalls = stall.Merge(list)
		} else if id == (crdt.GenerationID{}) {
			l.all = append(l.all, &reportv1.JobStatus{Job: &watershedv1.JobOverview{}, Stalls: stall.Merge(list)})
		}
	}
	return l.all
}
