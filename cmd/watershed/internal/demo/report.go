package demo

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
)

// Report is the result of a demo.
type Report struct {
	OK       bool     `json:"ok"`
	Problems []string `json:"problems,omitempty"`
	Seconds  float64  `json:"seconds"`
	Data     string   `json:"data"` // the folder, which is removed if all is well

	Events  Events         `json:"events"`
	Windows int            `json:"windows"` // checked
	Rows    int            `json:"rows"`    // checked in each region
	Regions []RegionReport `json:"regions"`
	Alike   bool           `json:"regions_alike"` // byte for byte
	Sink    SinkReport     `json:"sink"`
	// Group is nil if the consumer group could not be compared with its topic.
	Group *drill.GroupResult `json:"consumer_group"`

	Drill Drill `json:"drill"`
	// FirstNewRow is the time from the death of a region until a consumer in the other one had a row of a new window; 0 if none came.
	FirstNewRow float64 `json:"first_new_row_ms"`
	// Query is the time from just before an event was sent to its region's log until a query of that region had it,
	// while nothing was broken. Faults is the same while something was broken. Across is the time until a query of another
	// region had it.
	Query  Latency `json:"event_to_query"`
	Faults Latency `json:"event_to_query_in_faults"`
	Across Latency `json:"event_to_query_across_regions"`
}

// Events counts what was sent, with the outcomes that the job file's rules give.
type Events struct {
	Sent        uint64 `json:"sent"`
	Counted     uint64 `json:"counted"`
	Filtered    uint64 `json:"filtered"`
	Late        uint64 `json:"late"`
	Implausible uint64 `json:"implausible"`
	Invalid     uint64 `json:"invalid"`
}

// RegionReport compares a region's rows with what was sent.
type RegionReport struct {
	Region    string `json:"region"`
	Rows      int    `json:"rows"`
	Equal     int    `json:"equal"`
	Missing   int    `json:"missing"`
	Extra     int    `json:"extra"`
	Different int    `json:"different"`
}

// SinkReport compares the result topics with what a query shows.
type SinkReport struct {
	Records int  `json:"records"`
	Rows    int  `json:"rows"`
	Equal   bool `json:"equal"`
}

// These time limits end a demo in which something is missing. They are far longer than a demo without faults takes.
const (
	drainWithin = 90 * time.Second
	sinkWithin  = 40 * time.Second
)

// sideTopics are the job's side outputs.
var sideTopics = [...]string{late: "surge-late", implausible: "surge-implausible", invalid: "surge-invalid"}

func (v *Report) problem(format string, args ...any) {
	v.Problems = append(v.Problems, fmt.Sprintf(format, args...))
}

// verify waits until both regions have everything, and compares all results with what was sent.
func (r *run) verify(ctx context.Context, closed int64) (*Report, error) {
	r.screen.event("waiting for the last events")
	v := &Report{FirstNewRow: workload.Millis(time.Duration(r.outage.first.Load()))}
	v.Drill, v.Problems = newDrill(r.player.Steps(), r.planned)
	if r.unmended != nil {
		v.problem("drill: %v", r.unmended)
	}
	c := r.traffic.counts(r.regions...)
	v.Events = Events{c[counted] + c[filtered] + c[late] + c[implausible] + c[invalid], c[counted], c[filtered], c[late], c[implausible], c[invalid]}
	if err := r.drain(ctx, closed); err != nil {
		v.problem("%v", err)
	}
	r.screen.event("comparing")
	got, err := r.readAll(ctx)
	if err != nil {
		return nil, err
	}
	v.check(r.traffic.expected.rows, r.regions, got)
	if err := r.checkSink(ctx, v, got[r.regions[0]]); err != nil {
		return nil, err
	}
	r.checkGroup(ctx, v)
	r.checkSideOutputs(ctx, v)
	r.latencies(v)
	v.OK = len(v.Problems) == 0
	return v, nil
}

// drain waits until every region has taken every record, has counted it correctly, and has closed every window.
func (r *run) drain(ctx context.Context, closed int64) error {
	ctx, cancel := context.WithTimeout(ctx, drainWithin)
	defer cancel()
	goal := map[workload.SourceID]int64{}
	for _, s := range r.traffic.sources {
		goal[s.id()] = s.written.Load()
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, region := range r.regions {
		g.Go(func() error {
			var last workload.View
			err := workload.Await(ctx, region+" does not take everything that was sent", func() (bool, error) {
				v, err := r.regionState(ctx, region)
				if err == nil {
					last = v
				}
				return err == nil && v.Reaches(goal) && v.Watermark >= closed && len(v.Missing) == 0, err
			})
			if err != nil {
				return fmt.Errorf("%w: %s", err, lacks(last, goal, closed))
			}
			return r.balance(region, last)
		})
	}
	return g.Wait()
}

// lacks describes what a region lacks.
func lacks(v workload.View, goal map[workload.SourceID]int64, closed int64) string {
	n := int64(0)
	for id, want := range goal {
		n += max(want-v.Offsets[id], 0)
	}
	return fmt.Sprintf("%d records, watermark %s of %s, cannot reach %d regions", n, instant(v.Watermark), instant(closed), len(v.Missing))
}

func instant(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

// balance compares a region's counts for every source with what was sent.
func (r *run) balance(region string, v workload.View) error {
	for _, s := range r.traffic.sources {
		if got := v.Counts[s.id()]; got != s.counts {
			return fmt.Errorf("the demo's check failed: region %s has miscounted the records of partition %s/%s/%d. The numbers of processed, filtered-out, late, implausibly timestamped and invalid records are %v, but should be %v. This suggests a bug: please report it", region,
				s.region, s.topic, s.partition, got, s.counts)
		}
	}
	return nil
}

func (r *run) readAll(ctx context.Context) (map[string]rowSet, error) {
	ctx, cancel := context.WithTimeout(ctx, drainWithin)
	defer cancel()
	got := make(map[string]rowSet, len(r.regions))
	for _, region := range r.regions {
		// A read that breaks off is not an answer. On a slow machine it may take several tries.
		err := workload.Await(ctx, "read the rows of "+region, func() (ok bool, err error) {
			got[region], err = rows(ctx, r.clients[region])
			return err == nil, err
		})
		if err != nil {
			return nil, err
		}
	}
	return got, nil
}

// check compares each region's rows with the expected ones, and the regions with each other.
func (v *Report) check(want rowSet, regions []string, got map[string]rowSet) {
	v.Rows, v.Windows, v.Alike = len(want), windows(want), true
	for _, region := range regions {
		d := compare(want, got[region])
		v.Regions = append(v.Regions, RegionReport{Region: region, Rows: len(got[region]),
			Equal: len(want) - d.missing - d.other, Missing: d.missing, Extra: d.extra, Different: d.other})
		if !d.none() {
			v.problem("%s differs from what was sent: %s", region, d)
		}
		if d := compare(got[regions[0]], got[region]); !d.none() {
			v.Alike = false
			v.problem("%s differs from %s: %s", region, regions[0], d)
		}
	}
	if len(want) == 0 {
		v.problem("nothing was sent that could be checked")
	}
}

// checkSink compares each region's result topic with the answer of a query.
func (r *run) checkSink(ctx context.Context, v *Report, want rowSet) error {
	v.Sink.Equal = true
	for _, region := range r.regions {
		l, d, err := awaitSink(ctx, r.brokers[region], want)
		if err != nil {
			return err
		}
		v.Sink.Records += l.records
		v.Sink.Rows = len(l.final())
		if !d.none() {
			v.Sink.Equal = false
			v.problem("the topic %s in %s differs from what a query shows: %s", sinkTopic, region, d)
		}
	}
	return nil
}

// checkGroup waits until the consumer group has every row, with the value that its topic has.
func (r *run) checkGroup(ctx context.Context, v *Report) {
	ctx, cancel := context.WithTimeout(ctx, sinkWithin)
	defer cancel()
	err := workload.Await(ctx, "the consumer group", func() (bool, error) {
		result, err := r.player.GroupResult(ctx)
		if result == nil {
			return err == nil, err // without an error, a step has failed, which is a problem already
		}
		v.Group = result
		return v.groupIsRight(), cmp.Or(err, fmt.Errorf("it has %d of %d rows, and has lost %d", result.Rows, v.Rows, result.Lost))
	})
	if err != nil {
		v.problem("%v", err)
	}
}

func (v *Report) groupIsRight() bool { return v.Group.Lost == 0 && v.Group.Rows == v.Rows }

// checkSideOutputs checks the number of records in each region's side outputs.
func (r *run) checkSideOutputs(ctx context.Context, v *Report) {
	ctx, cancel := context.WithTimeout(ctx, sinkWithin)
	defer cancel()
	for _, region := range r.regions {
		sent := r.traffic.counts(region)
		for what := late; what <= invalid; what++ {
			topic, n := sideTopics[what], 0
			err := workload.Await(ctx, "read "+topic, func() (ok bool, err error) {
				n, err = countSideOutput(ctx, r.brokers[region], topic)
				return uint64(n) == sent[what], err
			})
			if err != nil {
				v.problem("%s holds %d records in %s, not %d: %v", topic, n, region, sent[what], err)
			}
		}
	}
}

// latencies combines the measurements of the probes.
func (r *run) latencies(v *Report) {
	var query, faults, across []time.Duration
	for i, p := range r.probes {
		for region, path := range p.paths {
			calm, rough := path.calm, path.rough
			if region == r.regions[i] {
				query, faults = append(query, calm...), append(faults, rough...)
			} else {
				across = append(across, calm...)
			}
		}
	}
	v.Query, v.Faults, v.Across = summarise(query), summarise(faults), summarise(across)
	if v.Query.Samples+v.Faults.Samples == 0 {
		v.problem("no event was seen by a query")
	}
}

// Table returns the report as text.
func (v *Report) Table() string {
	word := func(ok bool, text string) string {
		if ok {
			return "ok    " + text
		}
		return "WRONG " + text
	}
	const margin = 23
	var b []byte
	line := func(name, text string) { b = fmt.Appendf(b, "%-*s%s\n", margin, name, wrap(text, margin)) }
	line("events sent", fmt.Sprintf("%d: %d counted, %d filtered, %d late, %d implausible, %d invalid", v.Events.Sent,
		v.Events.Counted, v.Events.Filtered, v.Events.Late, v.Events.Implausible, v.Events.Invalid))
	line("windows checked", fmt.Sprintf("%d, with %d rows", v.Windows, v.Rows))
	for _, r := range v.Regions {
		line(r.Region+" as sent", word(r.Equal == v.Rows && r.Extra == 0, fmt.Sprintf("%d of %d rows equal, %d missing, %d too many",
			r.Equal, v.Rows, r.Missing, r.Extra)))
	}
	line("regions alike", word(v.Alike, "byte for byte"))
	line("Kafka sink", word(v.Sink.Equal, fmt.Sprintf("%d current rows in each region, from %d records in all", v.Sink.Rows, v.Sink.Records)))
	if g := v.Group; g != nil {
		line("consumer group moved", word(v.groupIsRight(), fmt.Sprintf("%s: %d rows lost, %d repeated", strings.Join(g.Regions, " to "), g.Lost, g.Repeated)))
	}
	for _, step := range v.Drill.lines() {
		line(step[0], step[1])
	}
	if v.FirstNewRow > 0 {
		line("  first new row", fmt.Sprintf("%.0f ms after its death, in the other region's Kafka", v.FirstNewRow))
	}
	for _, l := range []struct {
		name string
		Latency
	}{{"event to query", v.Query}, {"  across regions", v.Across}, {"  while faults last", v.Faults}} {
		if l.Samples == 0 {
			line(l.name, "not measured")
			continue
		}
		line(l.name, fmt.Sprintf("p50 %.0f ms, p99 %.0f ms", l.P50, l.P99))
	}
	for _, p := range v.Problems {
		line("problem", p)
	}
	if v.OK {
		line("verdict", fmt.Sprintf("nothing lost, nothing counted twice (%.0f s)", v.Seconds))
	} else {
		line("verdict", fmt.Sprintf("WRONG; state and logs are kept in %s", v.Data))
	}
	return string(b)
}

// lines returns the result of each step, with the time that recovery took.
func (d Drill) lines() [][2]string {
	ran := func(ran bool, format string, args ...any) string {
		if !ran {
			return "did not run"
		}
		return fmt.Sprintf(format, args...)
	}
	after := func(ms float64) string {
		if ms == 0 {
			return "not seen"
		}
		return fmt.Sprintf("after %.0f ms", ms)
	}
	return [][2]string{
		{"ownership flipped", ran(d.Flipped != "", "to %s, all shards in %.0f ms", d.Flipped, d.Flip)},
		{"leader killed", ran(d.Killed != "", "%s; new leaders %s, ready again %s", d.Killed, after(d.LeadersAfter), after(d.Restart))},
		{"regions cut", ran(d.Cut > 0, "for %.1f s; equal points %s of the heal", d.Cut/1000, after(d.Heal))},
		{"owner region killed", ran(d.Lost != "", "%s; taken over %s, a member again %s", d.Lost, after(d.Takeover), after(d.Rejoined))},
	}
}
