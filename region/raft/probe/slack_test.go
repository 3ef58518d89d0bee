package probe

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/region/base/overload"
)

// starve stops some nodes at random, for about half of the time and for up to a second at once.
func (w *world) starve(r *rand.Rand, d time.Duration, nodes ...string) {
	until := map[string]time.Time{}
	for end := w.now.Add(d); w.now.Before(end); w.run(DefaultTiming().Interval) {
		for _, node := range nodes {
			if !w.now.Before(until[node]) {
				w.silent[node] = !w.silent[node]
				until[node] = w.now.Add(time.Duration(r.Int64N(int64(time.Second))))
			}
		}
	}
	clear(w.silent)
	w.run(200 * time.Millisecond)
}

// failover makes a node the leader, freezes it for 5 s at most, and returns how long the others take to campaign.
func (w *world) failover(leader string) time.Duration {
	for node := range w.groups {
		w.set(node, func(g *Candidacy) {
			g.Term, g.Leader, g.Leads, g.Follows = g.Term+2, leader, node == leader, node != leader
		})
	}
	clear(w.silent)
	w.run(time.Second)
	clear(w.asked)
	w.silent[leader] = true
	began := w.now
	for len(w.asked) == 0 && w.now.Sub(began) < 5*time.Second {
		w.run(DefaultTiming().Interval)
	}
	return w.now.Sub(began)
}

// usualFailover is what failover returns at most without any slack.
const usualFailover = 400 * time.Millisecond

func TestOverloadedNodesKeepALiveLeaderAndReplaceAFrozenOne(t *testing.T) {
	for seed := range uint64(20) {
		w, r := newWorld(t, "a", 0), rand.New(rand.NewPCG(seed, 0))
		w.starve(r, 8*time.Second, "a", "b", "c")
		clear(w.asked)
		w.starve(r, 2*time.Minute, "a", "b", "c")
		w.nobody("all nodes are overloaded")
		if took := w.failover("a"); took > usualFailover+overload.MaxSlack {
			t.Errorf("seed %d: a failover under overload takes %v", seed, took)
		}
		clear(w.silent)
		w.run(30 * time.Second)
		if took := w.failover("b"); took > usualFailover {
			t.Errorf("seed %d: a failover after the overload takes %v", seed, took)
		}
	}
}

func TestNodesThatAreFrozenInTurnAreEachReplacedAtOnce(t *testing.T) {
	w := newWorld(t, "a", 0)
	for i := range 30 {
		if took := w.failover(string(rune('a' + i%3))); took > usualFailover {
			t.Fatalf("failover %d takes %v", i, took)
		}
		w.run(time.Second)
	}
}

func TestHealthyNodesReplaceAnOverloadedLeaderAtOnce(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.starve(rand.New(rand.NewPCG(1, 0)), time.Minute, "a")
	if took := w.failover("a"); took > usualFailover {
		t.Errorf("the failover takes %v", took)
	}
}

func TestUnequalSlackIsNoPartialPartition(t *testing.T) {
	w := newWorld(t, "a", 0)
	w.starve(rand.New(rand.NewPCG(1, 0)), time.Minute, "c")
	w.silent["a"] = true
	for _, found := range w.partialPartitions(5 * time.Second) {
		if found != (pair{}) {
			t.Errorf("%v count as cut from each other", found)
		}
	}
}

func TestLateProbesGiveABusyNodeSlackAndLostOnesDoNot(t *testing.T) {
	for name, c := range map[string]struct {
		boots, sent uint64 // between two probes that arrive
		lag, want   time.Duration
	}{
		"late":        {0, 1, minLag, 1800 * time.Millisecond},
		"lost":        {0, 10, minLag, 0},
		"restarts":    {1, 1, minLag, 0},
		"a slow link": {0, 1, 0, 0},
	} {
		d, now := NewDetector("b", DefaultTiming()), start
		for i := range uint64(5) {
			for range 10 {
				now = now.Add(DefaultTiming().Interval + c.lag)
				d.Tick(now, []Candidacy{{}}, false, 0) // without a leader it does not idle
			}
			d.Heard(now, Packet{Node: "a", Boot: i * c.boots, Sequence: i * c.sent})
		}
		if d.Tick(now, nil, false, 0); d.Slack() != c.want {
			t.Errorf("%s: the slack is %v, want %v", name, d.Slack(), c.want)
		}
	}
}

func TestAnOverloadIsLoggedOnceAndReportedUntilItEnds(t *testing.T) {
	var log strings.Builder
	var told []string
	p := &Prober{o: Options{
		Logger:     hclog.New(&hclog.LoggerOptions{Output: &log}),
		Overloaded: func(slack time.Duration) { told = append(told, slack.String()) },
	}}
	for _, slack := range []time.Duration{0, time.Second, time.Second, 0, 0} {
		p.mu.detector = &Detector{slack: slack}
		p.reportSlack()
	}
	if got := strings.Join(told, " "); got != "1s 1s 0s" {
		t.Errorf("it reports %s", got)
	}
	if got := log.String(); strings.Count(got, "this node is overloaded") != 1 || strings.Count(got, "no longer overloaded") != 1 {
		t.Errorf("it logs %s", got)
	}
}
