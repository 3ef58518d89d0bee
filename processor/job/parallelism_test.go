package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestParallelismChangesNoMeaning(t *testing.T) {
	wide, err := LoadJob("a.yaml", []byte(minuteJob))
	if err != nil {
		t.Fatal(err)
	}
	narrow, err := LoadJob("a.yaml", []byte(minuteJob+"parallelism: 4"))
	if err != nil {
		t.Fatal(err)
	}
	if narrow.Parallelism != 4 {
		t.Errorf("the parallelism is %d", narrow.Parallelism)
	}
	if _, updates := wide.Diff(narrow); wide.Meaning() != narrow.Meaning() || !slices.Equal(updates, []string{"parallelism"}) {
		t.Errorf("the meaning changes, or these change in place: %q", updates)
	}
}

func TestAnInvalidParallelismIsReportedAtItsPlace(t *testing.T) {
	for _, value := range []string{"0", "-1", "many", "65536", "[2]", "2\nemit: {sinks: [{kafka: {topic: out, partition_by: shard}}]}"} {
		_, err := LoadJob("a.yaml", []byte(minuteJob+"parallelism: "+value))
		if !strings.HasPrefix(fmt.Sprint(err), "a.yaml:4:14: ") {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestAJobWhoseSinkGetsSweepsNeedsAllShards(t *testing.T) {
	const (
		counts = "sources: [{topic: in, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: {tumbling: 1m}"
		staged = "stages: {s: {" + counts + "}}, sources: [{stage: s, aggregates: {n: max(n)}}], window: {tumbling: 1h}"
		hook   = ", emit: {sinks: [{webhook: {target: hook}}]}"
	)
	for body, needs := range map[string]bool{counts + hook: false, staged + hook: true, staged + ", emit: {sinks: [{kafka: {topic: out}}]}": false} {
		j, err := LoadJob("a.yaml", []byte("{name: a, parallelism: auto, "+body+"}"))
		if err != nil {
			t.Fatal(err)
		}
		if (j.NeedsAllShards() != "") != needs || j.Autoscales == needs {
			t.Errorf("%s: it autoscales: %t; it needs all shards: %q", body, j.Autoscales, j.NeedsAllShards())
		}
	}
}

func TestAJobAutoscalesUnlessItHasAnotherParallelism(t *testing.T) {
	const byShard = "\nemit: {sinks: [{kafka: {topic: out, partition_by: shard}}]}"
	for more, want := range map[string]bool{
		"":                            true,
		"parallelism: auto":           true,
		"parallelism: 2":              false,
		"parallelism: all":            false,
		byShard:                       false,
		"parallelism: auto" + byShard: false,
		"parallelism: all" + byShard:  false,
	} {
		j, err := LoadJob("a.yaml", []byte(minuteJob+more))
		if err != nil {
			t.Fatalf("%q: %v", more, err)
		}
		if j.Autoscales != want {
			t.Errorf("%q: autoscales is %t", more, j.Autoscales)
		}
	}
}
