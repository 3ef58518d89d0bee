package jobview

import (
	"math"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// If no record has a field that a job names, every view of the job warns about it.
func TestInvalidTopicsAreWarnedOf(t *testing.T) {
	j := Job{Sources: []Source{
		{Input: 0, Topic: "rides", Invalid: 3}, {Input: 0, Topic: "rides", Partition: 1, Invalid: 4}, {Input: 0, Topic: "rides", Partition: 2},
		{Input: 1, Topic: "pings", Invalid: 3}, {Input: 1, Topic: "pings", Partition: 1, Counted: 1}, {Input: 2, Topic: "quiet"},
	}}
	if w := j.invalid(); len(w) != 1 || !strings.HasPrefix(w[0], "all 7 records of topic rides are invalid") {
		t.Errorf("%q", w)
	}
}

// If a topic has seconds and the job declares milliseconds, all events are in January 1970.
func TestEventsIn1970AreWarnedOf(t *testing.T) {
	at := func(s string) *string { return &s }
	j := Job{Sources: []Source{
		{Input: 0, Topic: "rides", Counted: 3, Watermark: at("1970-01-20T18:53:49.2Z")}, {Input: 0, Topic: "rides", Partition: 1},
		{Input: 1, Topic: "pings", Counted: 1, Watermark: at("1970-01-20T18:53:49Z")}, {Input: 1, Topic: "pings", Counted: 1, Watermark: at("2024-03-05T09:00:00Z")},
		{Input: 2, Topic: "tests", Counted: 1, Watermark: at("1970-01-01T00:00:07Z")},
	}}
	if w := j.in1970(); len(w) != 1 || !strings.HasPrefix(w[0], "the latest event of topic rides is at 1970-01-20T18:53:49.2Z") {
		t.Errorf("%q", w)
	}
}

// The sources with the lowest time are listed with their reason. Idle ones are listed only if nobody
// can know that they are idle.
func TestSourcesThatHoldWindowsOpenAreListedWithTheirReason(t *testing.T) {
	source := func(region string, partition int32, at, end int64) *watershedv1.JobSource {
		return &watershedv1.JobSource{LogEnd: end, Point: &watershedv1.SourcePoint{Region: region, Topic: "rides", Partition: partition, Offset: 4, WatermarkMs: at}}
	}
	with := func(s *watershedv1.JobSource, change func(*watershedv1.JobSource)) *watershedv1.JobSource {
		change(s)
		return s
	}
	idle := func(s *watershedv1.JobSource) { s.Idle = true }
	for name, c := range map[string]struct {
		sources []*watershedv1.JobSource
		missing []string
		want    []string
	}{
		"one is behind": {[]*watershedv1.JobSource{source("us", 0, 90_000, 4), source("eu", 0, 9_000, 4),
			with(source("us", 1, 30_000, 16), func(s *watershedv1.JobSource) { s.Waits = "its log has more" }), with(source("us", 2, 5_000, 4), idle),
			with(source("eu", 0, 1_000, -1), func(s *watershedv1.JobSource) { s.Sealed = true })}, nil,
			[]string{"open; the watermark waits for:\n  eu/rides/0: `watershed explain` in eu says why; it is 1m21s behind us/rides/0\nIdle sources are not waited for: 1"}},
		"two stand there": {[]*watershedv1.JobSource{with(source("us", 0, 9_000, 16), func(s *watershedv1.JobSource) { s.Waits = "its log has more" }),
			with(source("us", 1, 9_000, -1), func(s *watershedv1.JobSource) { s.Stopped = "it was cut" })}, nil,
			[]string{"us/rides/0: its log has more; unread records: 12\n", "us/rides/1: it is stopped: it was cut"}},
		"nothing came": {[]*watershedv1.JobSource{with(source("us", 0, math.MinInt64, 0), func(s *watershedv1.JobSource) { s.Waits = "it is read to its end" }),
			source("us", 1, 9_000, 4)}, nil, []string{"us/rides/0: it is read to its end; it has had no event yet"}},
		"idle soon": {[]*watershedv1.JobSource{with(source("us", 0, 9_000, 4), func(s *watershedv1.JobSource) { s.Worker = "us-1" })}, nil,
			[]string{"us/rides/0: it is read to its end, and counts as idle soon"}},
		"a worker that begins": {[]*watershedv1.JobSource{with(source("us", 0, 9_000, -1), func(s *watershedv1.JobSource) { s.Worker = "us-1" }),
			with(source("us", 1, 9_000, 16), func(s *watershedv1.JobSource) { s.Worker = "us-1" })}, nil,
			[]string{"us/rides/0: its worker has not reported its state yet\n", "us/rides/1: its worker has not reported its state yet; unread records: 12"}},
		"idle, nobody knows": {[]*watershedv1.JobSource{with(source("eu", 0, 9_000, 4), idle), source("us", 0, 10_000, 4)}, []string{"eu"},
			[]string{"eu/rides/0: its region can't be reached"}},
		"all are idle": {[]*watershedv1.JobSource{with(source("eu", 0, 9_000, 4), idle)}, nil, []string{"all sources are idle"}},
		"none":         {nil, nil, []string{"no source"}},
	} {
		at := "1970-01-01T00:00:09Z"
		got := strings.Join(newOpenWindows(&watershedv1.Job{Sources: c.sources}, output.Reflects{Watermark: &at, Missing: c.missing}).Lines(), "\n")
		for _, want := range c.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s:\n%s\nwanted\n%s", name, got, want)
			}
		}
	}
}

func TestExplainNamesTheShardThatAStageWaitsFor(t *testing.T) {
	shard := func(second, last *watershedv1.StageState) *watershedv1.ShardState {
		second.Name, second.Inputs = "totals", []*watershedv1.StageInput{{From: 0}}
		last.Inputs = []*watershedv1.StageInput{{From: 1}}
		return &watershedv1.ShardState{Stages: []*watershedv1.StageState{{Name: "counts", WatermarkMs: 9000, Fed: true}, second, last}}
	}
	got := OpenWindows{Idle: 1, Stages: newStages([]*watershedv1.ShardState{
		shard(&watershedv1.StageState{WatermarkMs: 8000, Fed: true, WaitsFor: 1}, &watershedv1.StageState{WatermarkMs: math.MinInt64, Fed: true}),
		shard(&watershedv1.StageState{WatermarkMs: 2000, Fed: true, WaitsFor: 5}, &watershedv1.StageState{WatermarkMs: math.MinInt64, WaitsFor: 3}),
	})}.Lines()
	const want = `the stage counts reads the topics
windows that end after 1970-01-01T00:00:09Z are open: all sources are idle, and the watermark advances with the next event
the stage totals is complete up to 1970-01-01T00:00:02Z, as far as the rows of counts have come from shard 5
the stage (last) can't be read, since shard 3 has not fed it yet`
	if strings.Join(got, "\n") != want {
		t.Errorf("it says\n%s", strings.Join(got, "\n"))
	}
}
