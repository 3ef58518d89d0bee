package sinks

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

// window is a kind of window.
type window int

const (
	tumbling window = iota
	cumulative
	session
	global
)

// Spans of event time, in the stream's units.
const (
	length = 2   // of a tumbling window, and of a cumulative one's step
	gap    = 0.2 // of a session
	// muchLateness takes every event of the stream, so none is late for only some of its cumulative windows.
	muchLateness = 25
)

const (
	// having shows and hides a row in turn as it grows.
	having = "n % 2 != 0"
	// sinksFormat is the shard format that brings sinks other than Kafka, and the sinks of all windows but tumbling ones.
	sinksFormat = 5
)

// job counts the events of each user, and sums them.
type job struct {
	outlet.Job
	window                                    window
	having, partial, everyRegion, sideOutputs bool
	partialAfter                              string
	outlets                                   []outlet.Outlet
}

func named(name string) outlet.Job { return outlet.Job{Name: "sinks-" + name, Key: []string{"u"}} }

// newJobs returns the jobs that the stage allows, with all their sinks but topics. Each sink of each shard commits several times a
// second, so the seed chooses among the jobs beyond the first two.
func newJobs(s *stage.Stage) ([]*job, error) {
	plain := &job{Job: named("tumbling"), partial: true, sideOutputs: s.Pulsar == nil}
	everywhere := &job{Job: named("everywhere"), everyRegion: true, partial: true}
	if s.Formats[0] < sinksFormat {
		return []*job{plain, everywhere}, nil
	}
	sessions := &job{Job: named("sessions"), window: session, having: true, partial: true}
	third := []*job{everywhere, {Job: named("cumulative"), window: cumulative, having: true},
		{Job: named("global"), window: global, having: true, partial: true}}[s.DesignSeed()%3]
	third.everyRegion = third.everyRegion && s.Pulsar == nil // whose one topic does not say who has sent a row

	endpoint, err := outlet.SharedEndpoint(s)
	if err != nil {
		return nil, err
	}
	errs := []error{plain.add(endpoint.Webhook(plain.Job), nil), plain.add(outlet.Folder(s, plain.Job, outlet.JSONLines)),
		sessions.add(outlet.Folder(s, sessions.Job, outlet.Parquet))}
	if s.Bucket != "" {
		errs = append(errs, plain.add(outlet.Bucket(s, plain.Job, outlet.Parquet)))
	}
	if s.Pulsar != nil {
		outlet.AddPulsar(s)
	}
	if s.Lake != nil {
		errs = append(errs, plain.add(outlet.Iceberg(s, plain.Job)), sessions.add(outlet.Iceberg(s, sessions.Job)))
	}
	if s.Postgres != "" {
		errs = append(errs, plain.add(outlet.Postgres(s, plain.Job, outlet.Append)), sessions.add(outlet.Postgres(s, sessions.Job, outlet.Upsert)))
	}
	if !third.everyRegion { // which would need a target for each region
		errs = append(errs, third.add(endpoint.Webhook(third.Job), nil))
		if s.Postgres != "" {
			errs = append(errs, third.add(outlet.Postgres(s, third.Job, outlet.Upsert)))
		}
	}
	for _, j := range []*job{plain, sessions, third} {
		if outlet.HasValkey(s) && !j.everyRegion {
			j.outlets = append(j.outlets, outlet.Valkey(s, j.Job))
		}
	}
	return []*job{plain, sessions, third}, errors.Join(errs...)
}

func (j *job) add(o outlet.Outlet, err error) error {
	j.outlets = append(j.outlets, o)
	return err
}

// file returns the job's file.
func (j *job) file(s *stream.Stream) string {
	var b strings.Builder
	// A source that may be idle may be left out of a complete row. With none, the logs alone say what such a row must hold.
	source := strings.Replace(s.Source("key: [u]", "aggregates: {n: count(), s: sum(v)}"), "idle_after: "+stream.IdleAfter.String(), "idle_after: 24h", 1)
	fmt.Fprintf(&b, "name: %s\n%sretention: %s\n", j.Name, source, s.Span(stream.Forever))
	switch j.window {
	case tumbling:
		fmt.Fprintf(&b, "window: {tumbling: %s}\nallowed_lateness: %s\n", s.Span(length), s.Span(2*length))
	case cumulative:
		fmt.Fprintf(&b, "window: {cumulative: %s, every: %s}\nallowed_lateness: %s\n", s.Span(3*length), s.Span(length), s.Span(muchLateness))
	case session:
		fmt.Fprintf(&b, "window: {session: %s}\nallowed_lateness: %s\n", s.Span(gap), s.Span(muchLateness))
	case global:
		b.WriteString("window: {global: true, every: 1s}\n")
	}
	if j.having {
		fmt.Fprintf(&b, "having: %q\n", having)
	}
	if j.sideOutputs {
		b.WriteString("side_outputs: {late: {topic: sinks-late}, invalid: {topic: sinks-invalid}}\n")
	}
	fmt.Fprintf(&b, "emit:\n  sinks: %s\n", outlet.Entries(j.outlets))
	if j.partial {
		fmt.Fprintf(&b, "  unreachable: {partial: %s}\n", cmp.Or(j.partialAfter, "3s"))
	}
	if j.everyRegion {
		b.WriteString("  from: every-region\n")
	}
	return b.String()
}

// shows reports whether the job shows a row of so many records.
func (j *job) shows(n int64) bool { return !j.having || n%2 != 0 }

// oracle returns the job's oracle.
func (j *job) oracle(s *stream.Stream) (*oracle.Oracle, error) {
	exprs := stream.Exprs()
	exprs[having] = func(env func(string) oracle.Value) (oracle.Value, error) {
		return oracle.MakeBool(j.shows(env("n").Int.Int64())), nil
	}
	return oracle.New([]byte(j.file(s)), exprs)
}

// views splits a sink's versions into what a consumer reads: those of all regions, or with every-region those of each one.
func (j *job) views(all []outlet.Version, regions []string) [][]outlet.Version {
	if !j.everyRegion {
		return [][]outlet.Version{all}
	}
	views := make([][]outlet.Version, len(regions))
	for i, region := range regions {
		for _, v := range all {
			if v.Region == region {
				views[i] = append(views[i], v)
			}
		}
	}
	return views
}

// keyOf returns a user's key as rows have it.
func keyOf(user string) string { return `{"u":"` + user + `"}` }
