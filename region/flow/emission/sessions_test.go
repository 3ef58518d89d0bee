package emission

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// withWindow returns the job with another window and having.
func withWindow(window, having string) string {
	return strings.NewReplacer("{tumbling: 10ms}", window, "n != 3", having).Replace(file) + "allowed_lateness: 100ms\n"
}

func TestARecordThatMergesTwoSessionsRetractsBoth(t *testing.T) {
	t.Parallel()
	m, s := newMachineOf(t, withWindow("{session: 10ms}", "true")), &sink{}
	defer start(m, s)()
	m.advance("a", "x", 101, 110)
	m.advance("a", "x", 111, 121) // a whole gap later
	m.advance("b", "x", 129, 139)
	await(t, "two sessions have ended", func() bool { return m.settled(121) })
	m.advance("a", "y", 139, 139)
	await(t, "the third has", func() bool { return m.settled(139) })
	sent := []string{`.101-.111 x "n":1,"revision":1,"complete":true`, `.111-.121 x "n":1,"revision":1,"complete":true`,
		`.129-.139 x "n":1,"revision":1,"complete":true`}
	check(t, s, sent...)

	m.advance("b", "x", 120, 139)
	await(t, "two have merged", func() bool { return m.settled(139) })
	sent = append(sent, `.111-.121 x "revision":3,"retracted":true`, `.129-.139 x "revision":3,"retracted":true`,
		`.111-.139 x "n":3,"revision":3,"complete":true`)
	check(t, s, sent...)

	m.advance("a", "x", 115, 139)
	await(t, "it has changed within its bounds", func() bool { return m.settled(139) })
	sent = append(sent, `.111-.139 x "n":4,"revision":4,"complete":true`)
	check(t, s, sent...)

	m.advance("a", "x", 138, 139)
	await(t, "it is open again", func() bool { return m.settled(139) })
	sent = append(sent, `.111-.139 x "revision":5,"retracted":true`)
	check(t, s, sent...)

	m.advance("a", "z", 148, 148)
	m.advance("b", "z", 148, 148)
	await(t, "it has ended again", func() bool { return m.settled(148) })
	check(t, s, append(sent, `.111-.148 x "n":5,"revision":5,"complete":true`)...)
}

// Records of one Advance that extend a session in several cells make no rows of the steps between.
func TestOneAdvanceMakesOneSession(t *testing.T) {
	m, s := newMachineOf(t, withWindow("{session: 10ms}", "true")), &sink{}
	defer start(m, s)()
	m.advance("a", "x", 125, 200)
	m.advance("b", "x", 500, 200)
	await(t, "it has ended", func() bool { return m.settled(200) })
	a := crdt.Advance{Generation: m.id, Origin: "b"}
	for _, at := range []int64{108, 117, 133, 142, 152} {
		a.Deltas = append(a.Deltas, m.delta("b", "x", at))
	}
	m.take(a, 200)
	await(t, "it has grown", func() bool { return m.settled(200) })
	check(t, s, `.125-.135 x "n":1,"revision":1,"complete":true`, `.125-.135 x "revision":5,"retracted":true`,
		`.108-.152 x "n":5,"revision":5,"complete":true`, `.152-.162 x "n":1,"revision":1,"complete":true`)
}

func TestASessionThatLostItsHeadIsCounted(t *testing.T) {
	m, s, registry := newMachineOf(t, withWindow("{session: 10ms}", "true")), &sink{}, prometheus.NewRegistry()
	for at := int64(105); at < 160; at += 9 {
		m.advance("a", "x", at, 100)
	}
	m.advance("b", "y", 150, 200)
	m.advance("a", "y", 151, 200)
	m.must(&shard.Horizon{Generation: m.id, H: 125})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { New(Config{Replica: m, Sinks: s, Metrics: NewMetrics(registry)}).Run(ctx, nil) })
	defer running.Wait()
	defer cancel()
	await(t, "all have ended", func() bool { return m.settled(200) })
	m.advance("b", "z", 118, 200) // a cell before its own may have been there
	await(t, "the late one is seen to", func() bool { return m.settled(200) })
	check(t, s, `.150-.161 y "n":2,"revision":2,"complete":true`)
	families, err := registry.Gather()
	lost := 0.0
	for _, f := range families {
		if f.GetName() == "watershed_job_lost_sessions_total" {
			lost = f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	if err != nil || lost != 2 {
		t.Errorf("%v sessions are counted as lost: %v", lost, err)
	}
}

// Retention spares a session within max_session, however long it waits for its sink.
func TestASessionWaitsForItsSink(t *testing.T) {
	m := newMachineOf(t, withWindow("{session: 10ms}", "true")+"retention: 100ms\nmax_session: 400ms\n")
	stop := start(m, &sink{})
	for at := int64(105); at < 400; at += 9 {
		m.advance("a", "x", at, 390)
	}
	m.advance("b", "y", 5000, 5000)
	await(t, "the sink has all that has ended", func() bool { return m.settled(390) })
	stop()
	m.advance("a", "y", 5000, 5000)
	snap, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()
	if floor, err := snap.Floor(snap.Generation(m.id)); err != nil || m.j.First().Window.HeadLost(100, floor) {
		t.Errorf("the horizon may rise to %d: %v", floor, err)
	}
}

// told is a version of a row in a sink.
type told struct {
	key             string
	start, end      int64
	epoch, revision uint64
	retracted       bool
	text            string
}

func (v told) below(o told) bool {
	return cmp.Or(cmp.Compare(v.epoch, o.epoch), cmp.Compare(v.revision, o.revision)) < 0
}

func (p *pair) told() (all []told) {
	for _, s := range p.sinks {
		s.mu.Lock()
		all = append(all, s.rows...)
		s.mu.Unlock()
	}
	return all
}

// standing returns what a reader of all sinks ends with. Of one identity the highest version counts. With overlap a row also replaces
// lower ones that overlap it, and a retraction removes lower ones within its bounds.
func (p *pair) standing(overlap bool) []string {
	all, rows := p.told(), map[string]bool{}
	for _, v := range all {
		beats := func(o told) bool {
			switch {
			case o.key != v.key:
				return false
			case o.start == v.start && o.end == v.end:
				return v.below(o) || o.retracted && !o.below(v)
			case o.retracted:
				return overlap && v.below(o) && o.start <= v.start && v.end <= o.end
			}
			return overlap && v.below(o) && o.start < v.end && v.start < o.end
		}
		if !slices.ContainsFunc(all, beats) {
			rows[fmt.Sprint(v.key, v.start, v.end, v.revision)] = true
		}
	}
	return slices.Sorted(maps.Keys(rows))
}

// checkSessions ends all sessions, and compares what stands in the sinks with what the records make of a gap and having n % 3 != 0.
func (p *pair) checkSessions(gap int64, overlap bool) {
	p.t.Helper()
	var want []string
	for key, times := range p.times {
		slices.Sort(times)
		for first, i := 0, 1; i <= len(times); i++ {
			if i < len(times) && times[i]-times[i-1] < gap {
				continue
			}
			if (i-first)%3 != 0 {
				want = append(want, fmt.Sprint(`{"k":"`+key+`"}`, times[first], times[i-1]+gap, i-first))
			}
			first = i
		}
	}
	p.now += 2 * gap
	for _, r := range p.world.Regions {
		p.record(r, "open", p.now)
	}
	p.settle()
	slices.Sort(want)
	if got := p.standing(overlap); !slices.Equal(got, want) {
		lacks := func(of []string) func(string) bool { return func(row string) bool { return slices.Contains(of, row) } }
		p.t.Errorf("the sinks have %q too many, and lack %q", slices.DeleteFunc(slices.Clone(got), lacks(want)), slices.DeleteFunc(want, lacks(got)))
	}
	if !slices.ContainsFunc(p.told(), func(v told) bool { return v.retracted && v.revision%3 != 0 }) {
		p.t.Error("no session has grown or merged after it was sent")
	}
}

func (p *pair) checkOnce() {
	p.t.Helper()
	seen := map[string]bool{}
	for _, v := range p.told() {
		if seen[v.text] {
			p.t.Errorf("%s is there twice", v.text)
		}
		seen[v.text] = true
	}
}

// Through planned flips and writers that die, every session that was sent and is gone is retracted by its own bounds, once.
func TestAReplacedSessionIsRetractedOnceThroughFlips(t *testing.T) {
	long.Test(t, "it plays many histories")
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			p := newPairOf(t, seed, withWindow("{session: 5ms}", "n % 3 != 0"))
			for i := range 8 {
				if p.some(); i%2 == 0 {
					p.settle()
				}
				p.some()
				p.flip()
			}
			p.checkSessions(5, false)
			p.checkOnce()
		})
	}
}

// After a takeover nobody knows the bounds of what the old owner has sent, and goes on sending. What overlaps them ranks above.
func TestSessionsSentAfterATakeoverOutrankThoseTheyOverlap(t *testing.T) {
	long.Test(t, "it plays many histories")
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			p := newPairOf(t, seed, withWindow("{session: 5ms}", "n % 3 != 0"))
			for range 3 {
				p.takeOver()
			}
			p.some()
			p.checkSessions(5, true)
		})
	}
}

// takeOver has the other region take the shard while the two are cut off, and both send on until they meet.
func (p *pair) takeOver() {
	p.t.Helper()
	sent := func(r *peertest.Region) {
		p.some()
		p.world.Await("the region has sent what it has", func() bool {
			g := p.generation(r).For(sinks.KafkaKind)
			return g.Outbox.Open == nil && g.Outbox.Pending == 0 && g.Outbox.Partial >= outbox.LastEnd(p.j.Last(), g.Partial)
		})
	}
	old := p.owner
	sent(old)
	p.cut()
	sent(old)
	tell := p.claim(p.other(old))
	sent(p.owner)
	sent(old)
	p.world.Between("a", "b", (*peertest.Proxy).Heal)
	for _, r := range p.world.Regions {
		r.Must(&shard.Reach{})
	}
	p.some()
	tell()
}

// The old owner has sent a session that grows, at the new one, into a hidden one with a later end.
func TestATakeoverRetractsAHiddenSessionOverItsParts(t *testing.T) {
	p := newPairOf(t, 1, withWindow("{session: 10ms}", "n == 1"))
	a, b := p.world.Region("a"), p.world.Region("b")
	p.now = 115
	p.record(a, "x", 105)
	p.record(b, "y", 500)
	p.settle()
	p.cut()
	p.record(b, "x", 114)
	p.claim(b)
	p.now = 130
	p.record(b, "y", 500)
	p.world.Await("the session has ended", func() bool { return p.generation(b).For(sinks.KafkaKind).Outbox.Partial == 130 })
	p.world.Await("the repair", func() bool { return len(p.sinks["b"].taken()) > 0 })
	check(t, p.sinks["a"], `.105-.115 x "n":1,"revision":1,"complete":true`)
	check(t, p.sinks["b"], `.105-.124 x "revision":2,"retracted":true`)
}
