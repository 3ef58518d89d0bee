package autoscale

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
)

var (
	policy = Policy{Busy: 0.5, Bytes: 1 << 30, After: time.Minute}
	start  = time.Unix(1e9, 0)
)

// busyJob has shards with that much work in the region west, and idle ones in east.
func busyJob(cores ...float64) Job {
	j := Job{Parallelism: len(cores)}
	for scale, name := range []string{"east", "west"} {
		r := Region{Name: name, Cores: 10, UsedCores: 3, Shards: map[uint32]*reportv1.ShardLoad{}}
		for i, busy := range cores {
			r.Shards[uint32(i+1)] = &reportv1.ShardLoad{Shard: uint32(i + 1), BusyCores: busy * float64(scale), SlowestSink: "kafka:out"}
		}
		j.Regions = append(j.Regions, r)
	}
	return j
}

func TestAJobWidensOnlyIfMoreShardsWouldHelp(t *testing.T) {
	west := func(j *Job, shard uint32) *reportv1.ShardLoad { return j.Regions[1].Shards[shard] }
	crowded := func(j *Job) { west(j, 1).Others, west(j, 2).Others = 0.9, 0.9 }
	for name, c := range map[string]struct {
		job    Job
		edit   func(*Job)
		want   State
		reason string
	}{
		"a light load":          {busyJob(0.49, 0.4), nil, Steady, "less than 50% busy, and holds less than 1.0 GiB"},
		"an even load":          {busyJob(0.6, 0.4), nil, Widening, "shard 1 in west is 60% busy"},
		"one shard":             {busyJob(0.6), nil, Widening, "shard 1"},
		"a hot key":             {busyJob(0.1, 0.9), nil, Skewed, "shard 2 in west is 90% busy, but the median is 10%"},
		"two hot keys":          {busyJob(0.1, 0.9, 0.9, 0.1), nil, Skewed, "hot key"},
		"a hot key among many":  {busyJob(0.6, 1.9), nil, Widening, "shard 2"},
		"shared shards":         {busyJob(0.2, 0.2), crowded, Widening, "80% busy"},
		"a busy neighbor":       {busyJob(0.05, 0.05), crowded, Steady, ""},
		"a slow sink":           {busyJob(0.6, 0.6), func(j *Job) { west(j, 2).SinkBackpressure = 0.9 }, SlowSink, "kafka:out"},
		"a full region":         {busyJob(0.6, 0.6), func(j *Job) { j.Regions[1].UsedCores = 9 }, NoSpareCores, "west uses 9.0 of its 10 cores"},
		"another full region":   {busyJob(0.6, 0.6), func(j *Job) { j.Regions[0].UsedCores = 9 }, NoSpareCores, "east uses"},
		"a silent region":       {busyJob(0.6, 0.6), func(j *Job) { j.Regions[0].Shards = nil }, Unknown, "0 of its 2 shards in east"},
		"a replay":              {busyJob(0.6, 0.6), func(j *Job) { j.Obstacle = "it is replayed" }, Changing, "but it is replayed"},
		"a recent failure":      {busyJob(0.6, 0.6), func(j *Job) { j.FailedAt = start }, Failed, "in 9m0s"},
		"an old failure":        {busyJob(0.6, 0.6), func(j *Job) { j.FailedAt = start.Add(-time.Hour) }, Widening, ""},
		"a large key":           {busyJob(0, 0), func(j *Job) { west(j, 1).StateBytes = 3 << 30 }, Skewed, "large key"},
		"large, with a hot key": {busyJob(0.9, 0), func(j *Job) { west(j, 1).StateBytes, west(j, 2).StateBytes = 3<<29, 1<<30 }, Widening, "holds 1.5 GiB"},
	} {
		if c.edit != nil {
			c.edit(&c.job)
		}
		d := policy.Decide(policy.Decide(Decision{}, c.job, start), c.job, start.Add(policy.After))
		if d.State != c.want || !strings.Contains(d.Reason, c.reason) || (d.State == Widening && d.Region != "west") {
			t.Errorf("%s: %+v; want %s and %q", name, d, c.want, c.reason)
		}
	}
}

func TestBurstsDoNotAddUp(t *testing.T) {
	var d Decision
	var got []State
	for i, cores := range []float64{1, 1, 0, 1, 1, 1} {
		d = policy.Decide(d, busyJob(cores, cores), start.Add(time.Duration(i)*policy.After/2))
		got = append(got, d.State)
	}
	if want := []State{Pending, Pending, Steady, Pending, Pending, Widening}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEachParallelismIsAMultipleOfTheLast(t *testing.T) {
	for shards, want := range map[int][]int{
		1: {1}, 2: {1, 2}, 3: {1, 3}, 4: {1, 4}, 5: {1, 2, 4}, 6: {1, 2, 6}, 9: {1, 3, 9}, 12: {1, 2, 4, 12}, 32: {1, 2, 4, 8, 16, 32},
	} {
		var got []int
		for n := 1; !slices.Contains(got, n); n = Next(n, shards) {
			got = append(got, n)
		}
		if !slices.Equal(got, want) {
			t.Errorf("with %d shards: %v, want %v", shards, got, want)
		}
	}
}

func TestAnOverloadedOrSilentNodeHasNoSpareCores(t *testing.T) {
	id, other := crdt.GenerationID{1}, crdt.GenerationID{2}
	r := RegionOf(&reportv1.RegionReport{Nodes: []*reportv1.NodeReport{
		{Load: &reportv1.Load{Cores: 4, UsedCores: 1, Shards: []*reportv1.ShardLoad{{Generation: id[:], Shard: 1}, {Generation: other[:], Shard: 2}}}},
		{Load: &reportv1.Load{Cores: 4, UsedCores: 1, Overloaded: true}},
		{},
	}}, id)
	if r.Cores != 8 || r.UsedCores != 5 || len(r.Shards) != 1 {
		t.Errorf("got %+v", r)
	}
}
