package summary

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/stall"
)

// Times in ms.
const (
	// lateAfter is how far a watermark may trail the clock, beyond the job's out_of_orderness. The alert allows as much.
	lateAfter = 5 * 60_000
	// waitsAfter is how long something may wait for a known reason without a finding. A flip or a retry takes less.
	waitsAfter = 5000
)

// job collects what the nodes have said of a job.
type job struct {
	view       *watershedv1.JobOverview
	incomplete bool
	windowless bool
	leftOut    uint64 // rows, in all regions
	allInvalid bool
	disorder   int64
	stalls     []*watershedv1.Stall
	waits      []*wait
	stopped    map[string]string // reasons, by source
}

// wait is rows that wait for one sink of one region, for one reason.
type wait struct {
	*watershedv1.WaitingRows
	shards []uint32
}

// judgeJobs asks whether a result is late, and which source holds it.
func (s *Summary) judgeJobs() {
	jobs := map[string]*job{}
	for _, r := range s.regions {
		for i, n := range r.coordinatorFirst() {
			for _, told := range n.GetStatus().GetJobs() {
				name := told.GetJob().GetName()
				if jobs[name] == nil {
					jobs[name] = newJob(told)
				}
				jobs[name].add(r, told, i == 0)
			}
		}
	}
	for _, name := range lists.SortedKeys(jobs) {
		j := jobs[name]
		s.judgeWaits(j)
		s.judgeStalls(j)
		s.judgeStopped(j)
		s.judgeHomes(j)
		s.judgeWatermark(j)
		j.judgeRows()
		if name != "" { // tables stall under no job's name
			s.jobs = append(s.jobs, j.view)
		}
	}
	s.calm[late] = "No result is late."
	if len(s.jobs) == 0 && len(s.unknown) > 0 {
		s.calm[late] = "No node has reported a job, and some have not answered."
	} else if len(s.jobs) == 0 {
		s.calm[late] = "No job runs."
	}
}

func newJob(told *reportv1.JobStatus) *job {
	j := told.GetJob()
	return &job{
		view:     &watershedv1.JobOverview{Name: j.GetName(), State: j.GetState(), Pipe: j.GetPipe()},
		disorder: told.GetDisorderMs(), windowless: told.GetWindowless(), stopped: map[string]string{},
	}
}

// addLatency adds a node's batches to those of the others. A build with other buckets is left out.
func (j *job) addLatency(told *watershedv1.SinkLatency) {
	sum, found := lists.Find(j.view.Latencies, func(l *watershedv1.SinkLatency) bool { return l.GetSink() == told.GetSink() })
	switch {
	case len(told.GetBatches()) != len(told.GetUpToSeconds())+1:
	case !found:
		j.view.Latencies = append(j.view.Latencies, proto.CloneOf(told))
	case slices.Equal(sum.GetUpToSeconds(), told.GetUpToSeconds()):
		for bucket, n := range told.GetBatches() {
			sum.Batches[bucket] += n
		}
	}
}

// add takes up what a node has said. Only one node of a region speaks for its sources.
func (j *job) add(r *region, told *reportv1.JobStatus, ofSources bool) {
	part, v := told.GetJob(), j.view
	v.ChangedRows += part.GetChangedRows()
	v.RecordsPerSecond += part.GetRecordsPerSecond()
	v.RowsPerSecond += part.GetRowsPerSecond()
	for _, l := range part.GetLatencies() {
		j.addLatency(l)
	}
	r.view.RecordsPerSecond += part.GetRecordsPerSecond()
	r.view.RowsPerSecond += part.GetRowsPerSecond()
	if part != nil && part.WatermarkMs != nil && (v.WatermarkMs == nil || part.GetWatermarkMs() < v.GetWatermarkMs()) {
		v.WatermarkMs = part.WatermarkMs
	}
	if where := part.GetRegional(); where != nil {
		v.Regional = &watershedv1.Regional{Regions: where.GetRegions()}
	}
	j.incomplete = j.incomplete || told.GetIncomplete()
	j.leftOut += told.GetLeftOutRows()
	j.allInvalid = j.allInvalid || told.GetAllInvalid()
	j.stalls = append(j.stalls, lists.Map(told.GetStalls(), proto.CloneOf)...)
	for _, w := range told.GetWaits() {
		j.addWait(r.name, w)
	}
	if !ofSources {
		return
	}
	if h := part.GetHolder(); h != nil && (v.Holder == nil || holdsMore(h, v.Holder)) {
		v.Holder = h
	}
	for _, x := range told.GetStopped() {
		j.stopped[x.GetSource()] = x.GetReason()
	}
}

// holdsMore reports whether a holds a job further back than b, or as far and for a known reason.
func holdsMore(a, b *watershedv1.WatermarkHolder) bool {
	at := func(h *watershedv1.WatermarkHolder) int64 {
		if h.WatermarkMs == nil {
			return math.MinInt64
		}
		return h.GetWatermarkMs()
	}
	return at(a) < at(b) || at(a) == at(b) && b.GetWhy() == "" && a.GetWhy() != ""
}

func (j *job) addWait(region string, w *reportv1.Wait) {
	into, found := lists.Find(j.waits, func(x *wait) bool {
		return x.GetRegion() == region && x.GetSink() == w.GetSink() && x.GetReason() == w.GetReason()
	})
	if !found {
		into = &wait{WaitingRows: &watershedv1.WaitingRows{
			Region: region, Sink: w.GetSink(), Reason: w.GetReason(), Error: w.GetError(), SinceMs: w.GetSinceMs(),
		}}
		j.waits = append(j.waits, into)
	}
	into.shards = append(into.shards, w.GetShard())
	into.Shards, into.SinceMs = uint32(len(into.shards)), min(into.SinceMs, w.GetSinceMs())
}

func (s *Summary) judgeWaits(j *job) {
	slices.SortStableFunc(j.waits, func(a, b *wait) int { return cmp.Compare(a.GetSinceMs(), b.GetSinceMs()) })
	j.view.Waiting = lists.Map(first(j.waits, Worst), func(w *wait) *watershedv1.WaitingRows { return w.WaitingRows })
	for _, w := range j.waits {
		waited := s.in.Now - w.GetSinceMs()
		if waited < waitsAfter {
			continue
		}
		slices.Sort(w.shards)
		s.markIn(w.GetRegion(), w.shards)
		about := WithShards(&watershedv1.Subject{Region: w.GetRegion(), Job: j.view.GetName(), Sink: w.GetSink()}, w.shards)
		tell := func(question, kind, level string) {
			f := s.find(question, kind, level, about, "Rows of %s have waited %s for sink %s, in %s of %s%s",
				j.view.GetName(), span(waited), w.GetSink(), Shards(w.shards), w.GetRegion(), because(w.GetError()))
			f.SinceMs, f.Command = w.GetSinceMs(), j.show()
		}
		tell(late, "rows", warning)
		if w.GetReason() != "sink" {
			tell(decisions, "held", critical)
		}
	}
}

func (s *Summary) judgeStalls(j *job) {
	for _, x := range stall.Merge(j.stalls) {
		j.view.Stalls++
		s.markIn(x.GetRegion(), x.GetShards())
		about := WithShards(&watershedv1.Subject{Region: x.GetRegion(), Job: j.view.GetName()}, x.GetShards())
		switch stall.Kind(x.GetKind()) {
		case stall.Rows:
			if slices.ContainsFunc(j.waits, func(w *wait) bool {
				return w.GetRegion() == x.GetRegion() && w.GetSink() == x.GetSubject() && s.in.Now-w.GetSinceMs() >= waitsAfter
			}) {
				continue // the wait has a finding
			}
			about.Sink = x.GetSubject()
		case stall.Peer:
			if s.isDown(x.GetRegion(), x.GetSubject()) {
				continue // the link has one finding for all jobs
			}
			about.Peer = x.GetSubject()
		}
		f := s.find(late, "stall", warning, about, "Work of %s has stalled in %s for %s%s%s", cmp.Or(j.view.GetName(), "tables"),
			x.GetRegion(), span(x.GetForMs()), because(x.GetDue()), because(x.GetCause()))
		f.SinceMs, f.Command = s.in.Now-x.GetForMs(), j.show()
	}
}

// markIn marks shards of a region as stalled.
func (s *Summary) markIn(region string, shards []uint32) {
	if i := s.indexOf(region); i >= 0 {
		s.regions[i].mark(stateStalled, shards...)
	}
}

func (s *Summary) judgeStopped(j *job) {
	for _, source := range lists.SortedKeys(j.stopped) {
		region, _, _ := strings.Cut(source, "/")
		about := &watershedv1.Subject{Region: region, Job: j.view.GetName(), Source: source}
		s.find(decisions, "source", critical, about, "Source %s of %s is stopped%s", source, j.view.GetName(),
			because(j.stopped[source])).Command = "watershed source show " + source
	}
}

// judgeHomes tells of a regional job's regions that don't answer. No watermark waits for them.
func (s *Summary) judgeHomes(j *job) {
	where := j.view.GetRegional()
	if where == nil {
		return
	}
	runsIn := func(region string) bool { return len(where.Regions) == 0 || slices.Contains(where.Regions, region) }
	where.Elsewhere = !runsIn(s.in.Region)
	for _, r := range s.regions {
		if r.silent() && !r.view.GetWitness() && runsIn(r.name) {
			s.find(late, "regional", warning, &watershedv1.Subject{Region: r.name, Job: j.view.GetName()},
				"Region %s does not answer, and no other takes over its part of %s", r.name, j.view.GetName()).Command = j.show()
		}
	}
}

// judgeWatermark describes a job's progress. Only a job that serves can be late: a replay waits for the past, and a paused job for people.
func (s *Summary) judgeWatermark(j *job) {
	v, h := j.view, j.view.GetHolder()
	if j.incomplete {
		v.WatermarkMs = nil
	}
	v.Text = sentence("%s", j.progress())
	if h == nil || v.GetState() != "running" {
		return
	}
	still, trails := s.in.Now-h.GetSinceMs(), s.in.Now-h.GetWatermarkMs()
	about := &watershedv1.Subject{Region: h.GetRegion(), Job: v.GetName(), Source: h.GetSource()}
	var f *watershedv1.Finding
	switch origin, _, _ := strings.Cut(h.GetSource(), "/"); {
	case still >= lateAfter, still >= waitsAfter && s.isDown(h.GetRegion(), origin):
		f = s.find(late, "watermark", warning, about, "%s waited %s in %s for %s%s",
			j.heldBack("have", "has"), span(still), h.GetRegion(), holder(h), because(h.GetWhy()))
	case h.WatermarkMs != nil && trails-j.disorder >= lateAfter:
		f = s.find(late, "watermark", warning, about, "%s %s late in %s, held by %s%s",
			j.heldBack("are", "is"), span(trails), h.GetRegion(), holder(h), because(h.GetWhy()))
	default:
		return
	}
	f.SinceMs, f.Command = h.GetSinceMs(), j.show()
}

// heldBack names what a source holds back, followed by the form of a verb that fits it.
func (j *job) heldBack(plural, singular string) string {
	if j.windowless {
		return "The watermark of " + j.view.GetName() + " " + singular
	}
	return "Windows of " + j.view.GetName() + " " + plural
}

// judgeRows warns of a job whose results lack rows. That is the job's own fault, so it is no finding about the deployment.
func (j *job) judgeRows() {
	switch {
	case j.allInvalid:
		j.view.Level, j.view.Text = warning, "All records of one of its topics are invalid."
	case j.leftOut > 0:
		j.view.Level, j.view.Text = warning, "Rows are left out or lack a value: an expression fails, or a key has too many pairs."
	}
}

func (s *Summary) isDown(region, peer string) bool {
	return slices.ContainsFunc(s.links, func(l *watershedv1.RegionLink) bool {
		return l.GetRegion() == region && l.GetPeer() == peer && l.GetState() == "down"
	})
}

func (j *job) progress() string {
	v := j.view
	switch {
	case j.windowless && v.WatermarkMs != nil:
		return "It has no windows, and has read all events up to " + instant(v.GetWatermarkMs())
	case j.windowless:
		return "It has no windows"
	case v.WatermarkMs != nil && v.Holder != nil:
		return fmt.Sprintf("Its windows are complete up to %s, and wait for %s", instant(v.GetWatermarkMs()), holder(v.Holder))
	case v.WatermarkMs != nil:
		return "Its windows are complete up to " + instant(v.GetWatermarkMs())
	case v.Holder != nil:
		return "No window is complete yet: they wait for " + holder(v.Holder)
	case j.incomplete:
		return "No window is complete yet"
	}
	return "It is " + v.GetState()
}

func holder(h *watershedv1.WatermarkHolder) string {
	if !strings.Contains(h.GetSource(), "/") {
		return "the sources of " + h.GetSource()
	}
	return "source " + h.GetSource()
}

// show returns the command that says more.
func (j *job) show() string {
	switch {
	case j.view.GetName() == "":
		return "watershed topology"
	case j.view.GetPipe():
		return "watershed pipe show " + j.view.GetName()
	}
	return "watershed job show " + j.view.GetName()
}

// rateJobs gives each job the level and text of its worst finding, and puts the worst job first.
func (s *Summary) rateJobs() {
	worst := map[string]*watershedv1.Finding{}
	for _, f := range slices.Concat(s.findings[decisions], s.findings[late]) {
		if name := f.GetAbout().GetJob(); worst[name] == nil || worseFinding(f, worst[name]) < 0 {
			worst[name] = f
		}
	}
	// Every job has rows in the shards that have not reported, and its watermark is only that of the others.
	gap, _ := lists.Find(s.findings[late], func(f *watershedv1.Finding) bool { return f.GetKind() == "unknown" })
	for _, j := range s.jobs {
		j.Level = cmp.Or(j.Level, fine)
		if f := cmp.Or(worst[j.GetName()], gap); f != nil && compareLevels(f.GetLevel(), j.Level) <= 0 {
			j.Level, j.Text = f.GetLevel(), f.GetText()
		}
	}
	slices.SortStableFunc(s.jobs, func(a, b *watershedv1.JobOverview) int { return compareLevels(a.GetLevel(), b.GetLevel()) })
}
