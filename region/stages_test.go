package region

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

// rankedToy has the toy job as its first stage. Its rows are the two most frequent keys of each window: n is the rank, and s the count.
const rankedToy = `name: toy
stages:
  counts:
    sources: [{topic: events, format: json, time: {field: ts, unit: ms}, max_future: none, key: {k: k}, aggregates: {n: count(), s: sum(v)}}]
    window: {tumbling: 1s}
  ranked:
    sources: [{stage: counts, aggregates: {best: "topn(row(k, n), n, 2)"}}]
sources: [{stage: ranked, explode: best, key: {k: "best[0]"}}]
select: {n: $rank, s: "best[1]"}
allowed_lateness: 1h
`

func TestThreeStagesGiveTheirRowsAndCorrectThemUnderNewLeaders(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 3)
	id := c.apply(0, rankedToy).Job.Generation
	first, second := c.feed(id, 0), c.feed(id, 1)
	first.send(0, 500, "x", "x", "x", "y", "z", "w")
	second.send(0, 500, "z")
	first.send(0, 1500, "y")
	second.send(0, 1500, "y")
	scan := toyScan(watershedv1.Consistency_CONSISTENCY_UNSPECIFIED)
	c.expect(1, scan, []string{"1000 x n=1 s=3 r=1 true", "1000 z n=2 s=2 r=1 true", "2000 y n=1 s=2 r=1 false"})

	first.send(0, 600, "w") // it ties with z, and its key comes first
	c.expect(1, scan, []string{"1000 w n=2 s=2 r=1 true", "1000 x n=1 s=3 r=1 true", "2000 y n=1 s=2 r=1 false"})

	var gone int
	until(t, "a leader of shard 1", func(context.Context) error {
		if gone = slices.IndexFunc(c.nodes, func(r *running) bool { return r.node.local.Get(1).IsLeader() }); gone < 0 {
			return errors.New("there is none")
		}
		return nil
	})
	c.stop(gone)
	left := (gone + 1) % len(c.nodes)
	first.send(left, 700, "y", "y", "y")
	first.send(left, 2500, "x")
	second.send(left, 2500, "x")
	c.expect(left, scan, []string{"1000 x n=2 s=3 r=1 true", "1000 y n=1 s=4 r=1 true", "2000 y n=1 s=2 r=1 true", "3000 x n=1 s=2 r=1 false"})
}

const (
	keyedEvents = `topic: events, format: json, time: {field: ts, unit: ms}, key: [k]`
	// selfJoin pairs each record with the later ones of its key. Its select is not stored.
	selfJoin = `retention: forever, window: {global: true}, join: {on: a.ts < b.ts}, select: {first: a.ts},
  sources: [{as: a, ` + keyedEvents + `}, {as: b, ` + keyedEvents + `}]`
)

func TestARestoredRegionGoesOnWithExpiryFramesAndRowsThatAreNotStored(t *testing.T) {
	long.Test(t, "it waits for two rounds of expiry")
	t.Parallel()
	jobs := []struct{ name, body, before, after string }{
		{"ttl", `ttl: 12s, window: {global: true}, sources: [{` + keyedEvents + `, aggregates: {n: count()}}]`,
			`0 ["p" 1] 0 ["q" 1]`, `0 ["q" 1] 0 ["r" 1]`},
		{"over", `retention: forever, sources: [{` + keyedEvents + `}], over: {values: {s: sum(ts)}}, select: {s: s}`,
			`0 ["p" 1000] 0 ["p" 21000] 0 ["q" 20000]`, `0 ["p" 1000] 0 ["p" 3000] 0 ["p" 23000] 0 ["q" 20000] 0 ["q" 60000] 0 ["r" 40000]`},
		{"join", selfJoin, `0 ["p" 1000]`, `0 ["p" 1000] 0 ["p" 1000] 0 ["p" 2000] 0 ["q" 20000]`},
	}
	_, proxy := s3.Serve(t)
	first, ports := prepareRegion(t, proxy.Place("test"), 1, 2, "n0")
	first.logs.partitions.Store(1)
	first.start(0, ports[0])
	var workers []*handWorker
	for _, j := range jobs {
		file := "{name: " + j.name + ", " + j.body + "}"
		p, err := job.LoadJob(j.name, []byte(file))
		if err != nil {
			t.Fatal(err)
		}
		w := newHandWorker(first, first.apply(0, file).GetJob().GetGeneration(), &memoryLog{job: p})
		w.send(1000, "p")
		w.send(20_000, "p", "q")
		workers = append(workers, w)
	}
	awaitStage(t, first.auditClient(), &watershedv1.Selection{Job: "over"}, jobs[1].before) // so the checkpoint has a stage that is fed
	first.checkpoint("")
	first.stop(0)

	second, ports := prepareRegion(t, proxy.Place("test"), 2, 2, "m0")
	second.logs.partitions.Store(1)
	second.restoreAll(ports, checkpoint.Latest)
	c := second.auditClient()
	for i, j := range jobs {
		awaitStage(t, c, &watershedv1.Selection{Job: j.name}, j.before)
		w := workers[i]
		w.c = second
		for id := range 2 {
			w.cells.Expire(id, second.nodes[0].node.local.Get(keyspace.ShardID(id)).State().Generation(w.id).Horizon, false)
		}
		w.send(2000, "p")
		w.send(40_000, "q", "r")
	}
	for _, j := range jobs {
		awaitStage(t, c, &watershedv1.Selection{Job: j.name}, j.after)
	}
}

func TestAWatchEndsWhenASealTakesRowsBack(t *testing.T) {
	t.Parallel()
	t.Run("stored", func(t *testing.T) { watchThroughASeal(t, toyJob, true) })
	t.Run("not stored", func(t *testing.T) { watchThroughASeal(t, "{name: toy, "+selfJoin+"}", false) })
}

// watchThroughASeal watches the first of two jobs that have read beyond a seal.
func watchThroughASeal(t *testing.T, file string, stored bool) {
	t.Parallel()
	cs, ws := byHand(t, file, "a")
	c, w, key := cs[0], ws[0], cs[0].keyIn(1)
	id := c.apply(0, strings.Replace(file, "toy", "twin", 1)).GetJob().GetGeneration()
	twin := newHandWorker(c, id, &memoryLog{job: w.log.job, start: w.log.start})
	r := c.nodes[0].node.local.Get(1)
	seal := catalog.Seal{Log: w.source, First: catalog.Undecided}
	for _, w := range []*handWorker{w, twin} {
		w.send(1000, key)
		for _, point := range r.State().Generation(w.id).SourcePoints() {
			seal.Ends = append(seal.Ends, catalog.SealedAt{Generation: w.id, SourcePoint: point})
		}
	}
	if got := r.State().Generation(w.id).Plan.Last().Computed == nil; got != stored {
		t.Fatalf("the last stage is stored: %t", got)
	}
	twin.send(2000, key)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	watch := c.awaitWatch(ctx, 0)
	w.send(2000, key)
	for rows := 0; rows == 0; {
		m, err := watch.Recv()
		if err != nil {
			t.Fatal(err)
		}
		rows = len(m.GetRows())
	}
	// So it is in a region that the others have not asked.
	_, err := r.Propose(ctx, &seals.Tell{At: catalog.GenerationOf(1<<20, 1), Seals: []catalog.Seal{seal}})
	for err == nil {
		_, err = watch.Recv()
	}
	wantRefusal(t, err, codes.Unavailable, "rows were deleted faster")
	awaitStage(t, c.auditClient(), &watershedv1.Selection{Job: "toy"}, "")
}
