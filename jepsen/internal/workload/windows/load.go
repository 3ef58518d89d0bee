package windows

import (
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// askEvery is the mean time between two queries of all readers together.
	askEvery = 150 * time.Millisecond
	// askWithin bounds a query, and freshWithin one operation of waiting for fresh answers.
	askWithin   = 6 * time.Second
	freshWithin = 10 * time.Second
	// tailWithin is how long an answer waits for the records that the oracle needs.
	tailWithin = time.Second
	// oracleRest is how long the oracle rests for each record that it has read. That keeps it near a twentieth of a core.
	oracleRest = 250 * time.Microsecond
)

// Load implements stage.Workload.
func (w *workload) Load(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { w.events.Run(ctx) })
	all.Go(func() { w.consultOracle(ctx) })
	all.Go(func() { w.roam(ctx) })
	for _, n := range w.nodes {
		all.Go(func() { w.read(ctx, n) })
	}
	for _, r := range w.regions {
		all.Go(func() { w.awaitFresh(ctx, r) })
	}
	all.Wait()
}

// ask makes a query, and judges what its answer shows by itself.
func (w *workload) ask(ctx context.Context, c *client.Client, by string, q query) (a *answer, err error) {
	selection := &watershedv1.Selection{Job: q.job.name, FromMs: q.from, Seen: q.seen}
	if q.local {
		selection.Consistency = watershedv1.Consistency_CONSISTENCY_LOCAL
	}
	if q.key != "" {
		selection.Key = []*watershedv1.KeyFilter{{Name: q.job.key, Value: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: q.key}}}}
	}
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	a = &answer{query: q, by: by, begin: w.stage.Journal.Now()}
	a.Answer, err = stream.Scan(ctx, c, selection)
	if err != nil {
		return nil, err
	}
	a.end = w.stage.Journal.Now()
	w.checker.placed.learn(a.Rows)
	w.checker.checkForm(a, w.stage.Schedule.Size.Shards)
	brief := a.brief()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.history = append(w.history, brief)
	return a, nil
}

// choose returns a random query. Half of all are about the job whose turn it is, so that their answers can contradict each other.
func (w *workload) choose(r *rand.Rand) query {
	turn := w.jobs[int(w.stage.Journal.Now()/(4*time.Second))%len(w.jobs)]
	q := query{job: oneOf(r, turn, oneOf(r, w.jobs...)), local: r.IntN(3) == 0}
	switch r.IntN(4) {
	case 0:
		q.key = q.job.key + oneOf(r, "0", "1", "2")
	case 1:
		from := w.events.Now() - r.Int64N(8*w.events.Unit.Milliseconds())
		q.from = &from
	}
	return q
}

// read asks one node again and again. Each node has a reader of its own, so one that hangs holds up no other.
func (w *workload) read(ctx context.Context, n reader) {
	r := w.stage.Random("queries of " + n.name)
	for clock.Sleep(ctx, time.Duration((0.5+r.Float64())*float64(len(w.nodes))*float64(askEvery))) {
		q, begin := w.choose(r), w.stage.Journal.Now()
		a, err := w.ask(ctx, n.client, n.name, q)
		series := "queries in " + n.region
		if q.local {
			series = "local " + series
		}
		w.record(ctx, series, begin, err)
		if err == nil {
			select {
			case w.samples <- a:
			default: // the oracle rests
			}
		}
	}
}

// record records an operation, unless the end of the load has cut it short.
func (w *workload) record(ctx context.Context, series string, begin time.Duration, err error) {
	if err == nil {
		w.stage.Journal.Record(series, begin, journal.OK)
	} else if ctx.Err() == nil {
		w.stage.Journal.Record(series, begin, journal.Failed)
	}
}

// consultOracle has the oracle judge as many answers as its share of the time allows.
func (w *workload) consultOracle(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case a := <-w.samples:
			if w.tailed(ctx, a) {
				read := w.checker.checkRows(a, withoutPads(w.events.Logs()))
				clock.Sleep(ctx, time.Duration(read)*oracleRest)
			}
		}
	}
}

// tailed waits a moment until the tail has all records of an answer, and reports whether it has.
func (w *workload) tailed(ctx context.Context, a *answer) bool {
	ctx, cancel := context.WithTimeout(ctx, tailWithin)
	defer cancel()
	return lists.All(a.Shards, func(shard *watershedv1.ShardState) bool { return w.events.Await(ctx, stream.Points(shard)) == nil })
}

// roam asks a random node of any region for no less than the last answer had: by a session, or by naming the points. A node
// that lacks them may refuse, so these queries are in no series.
func (w *workload) roam(ctx context.Context) {
	const within = time.Second
	r := w.stage.Random("session")
	last := map[*job][]*watershedv1.SourcePoint{}
	for clock.Sleep(ctx, 4*askEvery) {
		j := w.choose(r).job
		for range 2 { // the second follows at once, while other nodes still lack what the first has seen
			n, q := oneOf(r, w.nodes...), query{job: j, local: r.IntN(3) > 0, from: &never, session: r.IntN(2) == 0}
			c := n.session
			if !q.session {
				c, q.seen = n.client, last[j]
			}
			asking, cancel := context.WithTimeout(ctx, within)
			if a, err := w.ask(asking, c, n.name, q); err == nil && len(a.Shards) > 0 {
				last[j] = oneOf(r, a.Shards...).GetPoints()
			}
			cancel()
		}
	}
}

// never is after all windows. A query from it returns only points, and global rows.
var never = int64(math.MaxInt64 / 2)

// awaitFresh waits, again and again, until a region's answers have all that the logs had when the wait began. A wait that takes too
// long is recorded as failed, and goes on.
func (w *workload) awaitFresh(ctx context.Context, region reader) {
	r := w.stage.Random("freshness in " + region.name)
	for clock.Sleep(ctx, time.Second) {
		q, ends := query{job: oneOf(r, w.jobs...), from: &never}, w.events.Ends()
		for begin := w.stage.Journal.Now(); ctx.Err() == nil; clock.Sleep(ctx, 2*askEvery) {
			a, err := w.ask(ctx, region.client, region.name, q)
			if err == nil {
				err = a.Reached(ends)
			}
			if err == nil || w.stage.Journal.Now()-begin > freshWithin {
				w.record(ctx, "fresh answers in "+region.name, begin, err)
				begin = w.stage.Journal.Now()
			}
			if err == nil {
				break
			}
		}
	}
}
