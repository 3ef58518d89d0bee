package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/kernel"
	"github.com/watershed-db/watershed/jepsen/internal/network"
)

const pulseJob = `name: %s
sources:
  - {topic: pulses, format: json, time: {field: ts, unit: ms}, out_of_orderness: 0s, idle_after: 1h, key: [k], aggregates: {n: count()}}
window: {tumbling: 500ms}
retention: 1m
emit: {from: every-region, %s sinks: [{kafka: {topic: %[1]s, form: rows}}]}
`

// partialTwins are two regions and a witness, with a job that has `partial: auto` by default, and the same job with `partial: 3s`.
type partialTwins struct {
	testCluster
	east, west, tie *testRegion

	mu                sync.Mutex
	partial, complete map[string]int // rows by job, of both regions
}

func startPartialTwins(t *testing.T, nodes int) *partialTwins {
	x := &partialTwins{testCluster: newCluster(t, 1), partial: map[string]int{}, complete: map[string]int{}}
	x.useProxies()
	x.east, x.west = x.addRegion(east, nodes, x.startBroker()...), x.addRegion(west, nodes, x.startBroker()...)
	x.tie = x.addRegion("tie", 1)
	regions := []*testRegion{x.east, x.west, x.tie}
	for _, r := range regions {
		r.run()
	}
	for _, r := range regions {
		r.start()
	}
	x.awaitOutput(`"unreachable":"partial=auto"`, "job", "defaults", "--unreachable", "partial=auto")
	x.east.apply(east, writeJob(t, fmt.Sprintf(pulseJob, "auto", "")), writeJob(t, fmt.Sprintf(pulseJob, "fixed", "unreachable: {partial: 3s},")))
	x.awaitCompleteRows()
	return x
}

// startBroker starts a broker whose records are written, and whose rows are counted, until the test ends.
func (x *partialTwins) startBroker() []string {
	kafka, cl := broker(x.t, "")
	for _, topic := range []string{"pulses", "auto", "fixed"} {
		createTopic(x.t, cl, topic, 1)
	}
	cl.AddConsumeTopics("auto", "fixed")
	x.t.Cleanup(clock.Beside(context.Background(), func(ctx context.Context) {
		for now := range clock.Ticks(ctx, 250*time.Millisecond) {
			cl.ProduceSync(ctx, &kgo.Record{Topic: "pulses", Value: fmt.Appendf(nil, `{"ts":%d,"k":1}`, now.UnixMilli())}) // else no rows come
		}
	}))
	x.t.Cleanup(clock.Beside(context.Background(), func(ctx context.Context) {
		for ctx.Err() == nil {
			cl.PollFetches(ctx).EachRecord(x.count)
		}
	}))
	return kafka.ListenAddrs()
}

func (x *partialTwins) count(r *kgo.Record) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if strings.Contains(string(r.Value), `"complete":true`) {
		x.complete[r.Topic]++
	} else {
		x.partial[r.Topic]++
	}
}

func (x *partialTwins) rows(of map[string]int) (auto, fixed int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return of["auto"], of["fixed"]
}

func (x *partialTwins) awaitOutput(want string, args ...string) {
	x.t.Helper()
	await(x.t, settleWithin, want, func() (bool, string) {
		r := watershed(x.t, nil, append(args, x.east.endpoint(east)...)...)
		return strings.Contains(string(r.stdout), want), string(r.stdout) + string(r.stderr)
	})
}

func (x *partialTwins) awaitCompleteRows() {
	x.t.Helper()
	const enough = 20
	autoBefore, fixedBefore := x.rows(x.complete)
	await(x.t, settleWithin, "complete rows", func() (bool, string) {
		auto, fixed := x.rows(x.complete)
		return min(auto-autoBefore, fixed-fixedBefore) >= enough, fmt.Sprint(auto, fixed)
	})
}

// impair impairs the links between each two of some regions, in both directions.
func (x *partialTwins) impair(link network.Link, regions ...*testRegion) (mend func()) {
	var all []*network.Impairment
	for _, from := range regions {
		for _, to := range regions {
			if from != to {
				all = append(all, x.Network.Impair(from.Nodes.IDs(), to.Nodes.IDs(), link))
			}
		}
	}
	return func() {
		for _, i := range all {
			i.Mend()
		}
	}
}

// compareThrough calls step again and again: for ten minutes in a simulation, and briefly with real processes.
func (x *partialTwins) compareThrough(what string, step func()) {
	x.t.Helper()
	length := 10 * time.Second
	if kernel.Running() {
		length = 10 * time.Minute
	}
	ctx, cancel := context.WithTimeout(x.t.Context(), length)
	defer cancel()
	autoBefore, fixedBefore := x.rows(x.partial)
	for range clock.Rounds(ctx, 10*time.Second) {
		step()
	}
	x.awaitCompleteRows()
	auto, fixed := x.rows(x.partial)
	x.t.Logf("%s for %v: %d partial rows with auto, %d with 3s", what, length, auto-autoBefore, fixed-fixedBefore)
	if auto-autoBefore > fixed-fixedBefore {
		x.t.Errorf("%s: auto has more partial rows", what)
	}
}

// The links are those of docs/operations/network.md. Regions of one node are the worst case, since one connection decides.
func TestAutoSendsNoMorePartialRowsOnBadLinks(t *testing.T) {
	x := startPartialTwins(t, 1)
	const ms = time.Millisecond
	for _, link := range []network.Link{{Delay: 300 * ms}, {Delay: 40 * ms, Loss: 0.01}, {Delay: 100 * ms, Loss: 0.01}, {Delay: 150 * ms, Loss: 0.02}} {
		mend := x.impair(link, x.east, x.west, x.tie)
		x.compareThrough(fmt.Sprintf("a round trip of %v and a loss of %v", 2*link.Delay, link.Loss), func() {})
		mend()
	}
}

func TestAutoSendsNoMorePartialRowsForStallsAndRestarts(t *testing.T) {
	x := startPartialTwins(t, 1)
	x.compareThrough("stalls of two seconds", func() {
		defer x.impair(network.Link{Drop: true}, x.east, x.west)()
		clock.Sleep(t.Context(), 2*time.Second)
	})
	x.compareThrough("restarts of a region's only node", func() { restart(x.west.nodes...) })
}

func TestAutoSendsNoMorePartialRowsInRollingRestarts(t *testing.T) {
	x := startPartialTwins(t, 3)
	nodes, turn := append(x.west.nodes, x.tie.nodes[0]), 0
	x.compareThrough("rolling restarts", func() {
		restart(nodes[turn%len(nodes)])
		turn++
	})
}

func TestExplainSaysWhyAutoWentOnOrWaited(t *testing.T) {
	x := startPartialTwins(t, 1)
	mend := x.impair(network.Link{Drop: true}, x.east, x.west)
	x.awaitOutput("but tie has not lost it", "explain", "auto", "--output", "table")
	await(t, settleWithin, "partial rows", func() (bool, string) {
		auto, fixed := x.rows(x.partial)
		return auto > 0 && fixed > 0, fmt.Sprint(auto, fixed)
	})
	mend()
	await(t, settleWithin, "the end of the outage", func() (bool, string) {
		out := string(must(t, append([]string{"explain", "auto"}, x.east.endpoint(east)...)...))
		return !strings.Contains(out, `"outage"`), out
	})

	x.west.Nodes.Kill()
	const why = west + " is down: all its nodes refuse connections, which is confirmed by tie"
	x.awaitOutput(why, "explain", "auto")
	await(t, settleWithin, "the reason in the log", func() (bool, string) { return x.east.Nodes.Logged(west + " is down: "), "none" })
}
