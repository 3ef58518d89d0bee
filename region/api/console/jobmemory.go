package console

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	rememberedJobs = 64
	// A rate is taken over one or two of these spans, and over none that is longer than staleReading.
	rateSpan     = 5 * time.Second
	staleReading = time.Minute
)

// jobMemory keeps what the page of a job needs of its earlier loads: the outline of its file, which is slow to parse, and the counts
// of its sources, whose rates the API does not tell. A page uses it only for a job that the API has just shown to its visitor.
type jobMemory struct {
	mu   sync.Mutex
	jobs map[jobIdentity]*rememberedJob
}

type jobIdentity struct {
	generation string
	file       [sha256.Size]byte
}

type rememberedJob struct {
	outline      func() outline
	used         time.Time
	older, newer sourceCounts
}

type sourceCounts struct {
	at     time.Time
	events map[string]uint64 // by the source's name
}

// of returns what is remembered of a job. It forgets the job that nobody has looked at for longest, to make room. The caller holds mu.
func (m *jobMemory) of(j *watershedv1.Job) *rememberedJob {
	name, file := j.GetName(), j.GetFile()
	id := jobIdentity{string(j.GetGeneration()), sha256.Sum256(file)}
	if m.jobs == nil {
		m.jobs = map[jobIdentity]*rememberedJob{}
	}
	if m.jobs[id] == nil {
		if len(m.jobs) >= rememberedJobs {
			delete(m.jobs, slices.MinFunc(slices.Collect(maps.Keys(m.jobs)), func(a, b jobIdentity) int { return m.jobs[a].used.Compare(m.jobs[b].used) }))
		}
		m.jobs[id] = &rememberedJob{outline: sync.OnceValue(func() outline { return newOutline(name, file) })}
	}
	m.jobs[id].used = time.Now()
	return m.jobs[id]
}

func (m *jobMemory) outline(j *watershedv1.Job) outline {
	m.mu.Lock()
	r := m.of(j)
	m.mu.Unlock()
	return r.outline()
}

// rates returns the records a second of each source. It returns nil unless it has been asked between a second and a minute ago.
func (m *jobMemory) rates(j *watershedv1.Job, now time.Time) []float64 {
	sources := lists.Map(j.GetSources(), jobview.NewSource)
	counts := sourceCounts{now, map[string]uint64{}}
	for _, s := range sources {
		counts.events[s.Name()] = s.Events
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.of(j)
	switch age := now.Sub(r.newer.at); {
	case age > staleReading:
		r.older, r.newer = counts, counts
	case age >= rateSpan:
		r.older, r.newer = r.newer, counts
	}
	span := now.Sub(r.older.at)
	if span < time.Second {
		return nil
	}
	return lists.Map(sources, func(s jobview.Source) float64 {
		before, known := r.older.events[s.Name()]
		if !known || before > s.Events {
			return 0
		}
		return float64(s.Events-before) / span.Seconds()
	})
}

// outline is the way of a job's records, as its file says it. It is empty if only a newer build can parse the file.
type outline struct {
	Topics   []string
	Planned  []jobview.PlannedStage
	Sinks    []outlinedSink
	lastKind string // of the last stage
	step     int64  // the distance of window ends in ms, or the gap of sessions; 0 for a global window
}

type outlinedSink struct {
	Kind, Target string
	outlet       string // its name in the API
}

func newOutline(name string, file []byte) outline {
	j, err := job.LoadEither(name, file)
	if err != nil {
		return outline{}
	}
	return outlineOf(j)
}

func outlineOf(j *plan.Plan) (o outline) {
	for _, in := range j.Sources() {
		o.Topics = append(o.Topics, cmp.Or(in.CopyOf, in.Topic))
	}
	for _, s := range j.Stages {
		o.Planned = append(o.Planned, jobview.NewPlannedStage(s, s == j.Last(), j.Retention))
	}
	o.lastKind = j.Last().Kind()
	if j.Needs().Owner {
		o.lastKind = "fold"
	}
	if topic := j.Forwards(); topic != "" {
		o.lastKind = "pipe"
		o.Sinks = []outlinedSink{{Kind: "topic", Target: topic}}
		return o
	}
	o.Sinks = lists.Map(j.Emit.Sinks, func(s sinks.Sink) outlinedSink { return outlinedSink{s.Kind(), s.Target(), sinks.OutletOf(s)} })
	w := j.Last().Cells().Window.Original()
	o.step = cmp.Or(w.Every, w.Size)
	return o
}
