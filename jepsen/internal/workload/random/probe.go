package random

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/proto/client"
)

// What the README promises after a region's death, with `partial: 400ms`.
const (
	everyRegionWithin = time.Second
	ownerWithin       = 3 * time.Second
	// expiryWithin is what docs/guides/ttl.md means by "within seconds".
	expiryWithin = 5 * time.Second
)

const (
	// probeKeys is how many keys each pulse has, so that they meet several shards.
	probeKeys = 4
	// probeTTLUnits is the ttl of the probe that waits for expiry.
	probeTTLUnits = 2
	// lookEvery is the pause of a probe that waits, and recordAfter is when it records that it still does.
	lookEvery, recordAfter = 50 * time.Millisecond, 2 * time.Second
)

// probe is a series that waits for the rows that are due at each pulse.
type probe struct {
	stage      *stage.Stage
	unit       time.Duration
	series     string
	region     string // whose rows it waits for, or "" for any
	every      time.Duration
	hasReached func(ctx context.Context, pulse time.Time) bool
}

func (w *workload) addProbe(p probe, terms journal.Terms) {
	p.stage, p.unit = w.stage, w.unit
	w.stage.Journal.Promise(p.series, terms)
	w.probes = append(w.probes, &p)
}

// probeFile returns a job that leaves no partition out for being idle, so only the handling of lost and sick regions keeps it going.
func (w *workload) probeFile(name, key, body string) string {
	return fmt.Sprintf(`name: %s
sources:
  - {topic: %s, format: json, time: {field: ts, unit: ms}, out_of_orderness: 0s, idle_after: 720h, key: %s, aggregates: {n: count()}}
%s
`, name, w.topic(pulse), key, body)
}

// startProbes starts one for rows from every region. The seed adds one for the rows of an owner, or one for expiry.
func (w *workload) startProbes(ctx context.Context) error {
	emit := fmt.Sprintf("emit: {unreachable: {partial: %s}, sinks: [SINK]", partialAfter)
	windows := fmt.Sprintf("window: {tumbling: %s}\n%s", w.unit, emit)
	windowEnd := func(v outlet.Version) (time.Time, string) { return time.UnixMilli(v.ID.End), v.ID.Key }
	err := w.startProbe(ctx, probeJob{name: "everywhere", about: "new rows", key: "[k]", body: windows + ", from: every-region}",
		within: everyRegionWithin, keys: probeKeys, reached: windowEnd})
	if err != nil {
		return err
	}
	second := probeJob{name: "owner", about: "the owner's new rows", key: "[k]", body: windows + "}", within: ownerWithin, fromOwner: true,
		keys: probeKeys, reached: windowEnd}
	switch w.stage.Design(w.prefix + " probes").IntN(3) {
	case 0:
		second.webhook = true
	case 1:
		second = probeJob{name: "expiry", about: "retractions of expired rows", key: "[millis]", within: expiryWithin, keys: 1, reached: w.expiredBy,
			body: fmt.Sprintf("window: {global: true}\nttl: %s\n%s, from: every-region}", probeTTLUnits*w.unit, emit)}
	}
	return w.startProbe(ctx, second)
}

// expiredBy returns the first pulse that lets the row of a retraction expire.
func (w *workload) expiredBy(v outlet.Version) (time.Time, string) {
	var millis int64
	if _, err := fmt.Sscanf(v.ID.Key, `{"millis":%d}`, &millis); err != nil || !v.Retracted {
		return time.Time{}, ""
	}
	return time.UnixMilli(millis).Add((probeTTLUnits + 1) * w.unit), ""
}

// probeJob describes a job that probes watch. SINK in its body stands for its sink.
type probeJob struct {
	name, about, key, body string
	fromOwner, webhook     bool
	within                 time.Duration
	// reached returns the pulse that a version follows from, and which of so many keys it stands for.
	reached func(outlet.Version) (pulse time.Time, key string)
	keys    int
}

func (w *workload) startProbe(ctx context.Context, p probeJob) error {
	job := outlet.Job{Name: w.prefix + "-" + p.name}
	sink := w.webhook.Webhook(job)
	if !p.webhook {
		topic, err := stream.NewTopic(ctx, w.stage, job.Name+"-rows", 1)
		if err != nil {
			return err
		}
		sink = outlet.OfTopic(topic)
	}
	file := w.probeFile(job.Name, p.key, strings.Replace(p.body, "SINK", sink.Entry, 1))
	if err := stage.Apply(ctx, w.stage, job.Name, file, (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly); err != nil {
		return fmt.Errorf("apply %s: %w", job.Name, err)
	}
	var reading sync.Mutex // the probes of all regions share the sink's reader
	read := func(ctx context.Context) []outlet.Version {
		reading.Lock()
		defer reading.Unlock()
		contents, _ := sink.Peek(ctx) // neither kind of sink fails
		return contents.Versions
	}
	add := func(place string, terms journal.Terms) {
		series := fmt.Sprintf("%s in %s (%s)", p.about, place, w.prefix)
		terms.Within = p.within
		w.addProbe(probe{series: series, region: terms.Region, every: lookEvery, hasReached: p.follow(terms.Region, read)}, terms)
	}
	if p.fromOwner {
		add(sink.Kind, journal.Terms{Owner: true, Target: sink.Host})
		return nil
	}
	for _, r := range w.stage.Cluster.LogRegions() {
		add(r.Name, journal.Terms{Region: r.Name})
	}
	return nil
}

// watch records how long the rows of each pulse take, until ctx ends. After a stall it goes on with the newest pulse.
func (p *probe) watch(ctx context.Context) {
	// The first pulses have no window to close, and no row to expire.
	for due := time.Now().Truncate(p.unit).Add((probeTTLUnits + 3) * p.unit); clock.Sleep(ctx, time.Until(due)); {
		begin := due.Sub(p.stage.Journal.Start())
		for p.isPresent() && !p.hasReached(ctx, due) {
			if !clock.Sleep(ctx, p.every) {
				return
			}
			if waited := p.stage.Journal.Now() - begin; waited > recordAfter {
				p.stage.Journal.Record(p.series, begin, journal.Failed)
				begin += waited
			}
		}
		p.stage.Journal.Record(p.series, begin, journal.OK)
		due = time.Now().Truncate(p.unit).Add(p.unit)
	}
}

// isPresent reports whether the probe's region, if it has one, is a part of the deployment.
func (p *probe) isPresent() bool {
	return p.region == "" || p.stage.Cluster.Region(p.region).Standing() == cluster.Present
}

// follow returns a probe's hasReached for the versions from a region, or from any. read returns all that have arrived.
func (p probeJob) follow(region string, read func(context.Context) []outlet.Version) func(context.Context, time.Time) bool {
	seen, latest := 0, map[string]time.Time{}
	return func(ctx context.Context, pulse time.Time) bool {
		all := read(ctx)
		for _, v := range all[seen:] {
			if at, key := p.reached(v); (region == "" || v.Region == region) && at.After(latest[key]) {
				latest[key] = at
			}
		}
		seen = len(all)
		reached := 0
		for _, at := range latest {
			if !at.Before(pulse) {
				reached++
			}
		}
		return reached >= p.keys
	}
}
