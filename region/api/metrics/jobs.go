package metrics

import (
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

var (
	jobRecords = counter("watershed_job_records_total",
		"Records of the region's logs that the job has taken, each once, by what became of it.", "job_name", "outcome")
	jobExpired = counter("watershed_job_expired_records_total",
		"Records that came when retention had removed their windows here.", "job_name")
	jobWatermark = gauge("watershed_job_watermark_timestamp_seconds",
		"Event time up to which windows are complete on all shards that this node leads; 0 before any is.", "job_name")
	jobHorizon = gauge("watershed_job_horizon_timestamp_seconds",
		"Window end up to which retention has removed windows on a shard that this node leads; 0 before it has removed any.", "job_name")
	jobStageWatermark = gauge("watershed_job_stage_watermark_timestamp_seconds",
		"Event time up to which a stage is complete on all shards that this node leads; 0 before it is. Only for jobs with several stages.", "job_name", "stage")
	jobClock = gauge("watershed_job_clock_offset_seconds",
		"How far the latest time that a job with now() has from a region is ahead of this node's clock. Only on the leader of shard 0.", "job_name", "origin")
	jobLeftOut = gauge("watershed_job_left_out_rows",
		"Rows of a stage that this node has left out as a leader, and that have not expired, because an expression fails.",
		"job_name", "stage", "reason")
	jobWaiting = gauge("watershed_job_waiting_rows",
		"Rows that changed after they were planned or sent, on shards that this node leads.", "job_name")
	jobVerdicts = gauge("watershed_job_verdicts",
		"Records that end their processor, by what the regions have found: open, passed or dismissed.", "job_name", "finding")
	jobAbsent = gauge("watershed_job_absent_sources",
		"Sources of a region that partial windows leave out: they could not be read, and have not caught up since.", "job_name", "origin")
	jobDisk    = gauge("watershed_job_disk_bytes", "About what the job's state takes on disk, in the shards that this node leads.", "job_name")
	jobLimit   = gauge("watershed_job_rate_limit", "Records a second that the job or pipe may read in each region; nothing without a limit.", "job_name")
	jobShards  = gauge("watershed_job_parallelism", "Shards that hold the job's keys.", "job_name")
	jobPaused  = gauge("watershed_job_paused", "1 while the job or pipe is paused, else 0.", "job_name")
	jobSlowest = gauge("watershed_job_slowest_source_timestamp_seconds",
		"Watermark of the source that the job's windows wait for, 0 before it has one; nothing while no source has anything to wait for, or the job is paused.",
		"job_name", "origin", "topic", "partition")
)

// jobTimes are the times of a job over several shards, and the rows that wait there.
type jobTimes struct {
	watermark, horizon int64
	waiting            int
}

// timesByJob holds the times of jobs, by name.
type timesByJob map[string]jobTimes

// add takes up another shard.
func (all timesByJob) add(st *shard.State) {
	for _, g := range st.Generations() {
		if !g.Plan.Needs().Time || g.Dormant() || g.Keyless {
			continue
		}
		name := st.NameOf(g)
		s, known := all[name]
		if !known {
			s = jobTimes{watermark: crdt.MaxTime, horizon: crdt.MinTime}
		}
		all[name] = jobTimes{min(s.watermark, g.Result().Watermark), max(s.horizon, g.Result().Horizon), s.waiting + g.Pending()}
	}
}

// tell exports them as three families, which have the given labels and then the job's name.
func (all timesByJob) tell(out chan<- prometheus.Metric, watermark, horizon, waiting family, labels ...string) {
	for name, s := range all {
		of := append(slices.Clone(labels), name)
		if s.watermark != crdt.MaxTime {
			watermark.tell(out, since1970(s.watermark), of...)
		}
		horizon.tell(out, since1970(s.horizon), of...)
		waiting.tell(out, float64(s.waiting), of...)
	}
}

// Jobs collects how jobs stand.
func Jobs(r *router.Router, commands *Commands) prometheus.Collector {
	return collector(func(out chan<- prometheus.Metric) {
		times, stages := timesByJob{}, stagesByName{}
		disk := map[string]uint64{}
		for _, here := range r.Local().All() {
			if !here.IsLeader() {
				continue
			}
			st := here.State()
			times.add(st)
			stages.add(here, st)
			here.AddDiskBytes(disk)
			if here.Shard() == 0 {
				slowest(out, here.Config(), st)
				verdicts(out, st)
				paused(out, st)
				clocks(out, here.Config(), st, time.Now())
				parallelism(out, st)
				absent(out, here.Config(), st)
			}
		}
		times.tell(out, jobWatermark, jobHorizon, jobWaiting)
		stages.tell(out)
		for name, bytes := range disk {
			jobDisk.tell(out, float64(bytes), name)
		}
		for name, t := range commands.of(func() map[crdt.GenerationID]string { return live(r) }) {
			for o, n := range t.counts {
				jobRecords.tell(out, float64(n), name, crdt.Outcome(o).String())
			}
			jobExpired.tell(out, float64(t.expired), name)
		}
	})
}

// live names the jobs that a shard of this node has.
func live(r *router.Router) map[crdt.GenerationID]string {
	out := map[crdt.GenerationID]string{}
	for _, here := range r.Local().All() {
		st := here.State()
		for _, g := range st.Generations() {
			out[g.ID] = st.NameOf(g)
		}
	}
	return out
}

// slowest exports what each job's windows are waiting for, according to shard 0's copy of its sources. It leaves out the
// generations that do not serve: a replay waits for the past, and nobody is to be paged for that.
func slowest(out chan<- prometheus.Metric, c *shard.Config, st *shard.State) {
	told := map[string]bool{}
	for _, g := range st.Generations() {
		source, at, ok := st.Slowest(c, g)
		name := st.NameOf(g)
		if !ok || st.Paused(g) || !g.Plan.Needs().Time || at == crdt.MaxTime || name != g.Plan.Name || told[name] { // one of a name is on its way out
			continue
		}
		told[name] = true
		partition := ""
		if source.Topic != "" {
			partition = strconv.Itoa(int(source.Partition))
		}
		jobSlowest.tell(out, since1970(at), name, string(source.Region), source.Topic, partition)
	}
}

// absent exports how many sources shard 0 leaves out.
func absent(out chan<- prometheus.Metric, c *shard.Config, st *shard.State) {
	byName := map[string]*shard.Generation{}
	for _, g := range st.Generations() {
		if g.Plan.Needs().Time {
			byName[st.NameOf(g)] = g
		}
	}
	for name, g := range byName {
		for _, region := range g.Among(st.Members(c)) {
			jobAbsent.tell(out, float64(g.AbsentSources(region)), name, string(region))
		}
	}
}

// paused exports which jobs and pipes are paused, and their rate limits. A generation that is stopped for good waits for nobody.
func paused(out chan<- prometheus.Metric, st *shard.State) {
	byName, limits := map[string]float64{}, map[string]int64{}
	for _, l := range st.Catalog().Lineages() {
		for _, g := range l.Generations {
			value := 0.0
			if g.Rate == 0 && !g.StoppedForGood() {
				value = 1
			}
			byName[l.NameOf(g.ID)], limits[l.NameOf(g.ID)] = value, g.Rate
		}
	}
	for name, value := range byName {
		jobPaused.tell(out, value, name)
		if limits[name] > 0 {
			jobLimit.tell(out, float64(limits[name]), name)
		}
	}
}

// parallelism exports how many shards each job has.
func parallelism(out chan<- prometheus.Metric, st *shard.State) {
	byName := map[string]int{}
	for _, g := range st.Generations() {
		if g.Plan.Needs().Shards {
			byName[st.NameOf(g)] = g.Shards.Count
		}
	}
	for name, count := range byName {
		jobShards.tell(out, float64(count), name)
	}
}

// verdicts exports how many verdicts each job has.
func verdicts(out chan<- prometheus.Metric, st *shard.State) {
	type series struct{ job, finding string }
	counts := map[series]float64{}
	for _, e := range st.Catalog().Jobs() {
		for _, v := range st.Catalog().VerdictsOf(e.Generation) {
			counts[series{st.Catalog().LineageOf(e).NameOf(e.Generation), v.Finding.String()}]++
		}
	}
	for of, n := range counts {
		jobVerdicts.tell(out, n, of.job, of.finding)
	}
}

// since1970 returns an event time in Unix seconds, or 0 if there is none.
func since1970(ms int64) float64 {
	if ms == crdt.MinTime {
		return 0
	}
	return seconds(ms)
}

// clocks tells how the regions' times differ from now, in the jobs that read them.
func clocks(out chan<- prometheus.Metric, cfg *shard.Config, st *shard.State, now time.Time) {
	for _, g := range st.Generations() {
		for region, tick := range g.Clocks(st.Members(cfg)) {
			if tick != crdt.MinTime && !st.Paused(g) {
				jobClock.tell(out, time.UnixMilli(tick).Sub(now).Seconds(), st.NameOf(g), string(region))
			}
		}
	}
}
