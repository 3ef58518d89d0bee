package emission

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// globalRows is what short leaves of global rows, each given as "key records"; a minus stands for a retraction.
func globalRows(rows ...string) []string {
	for i, row := range rows {
		key, n, _ := strings.Cut(strings.TrimPrefix(row, "-"), " ")
		rest := fmt.Sprintf(`"n":%s,"revision":%s,"complete":false`, n, n)
		if row[0] == '-' {
			rest = fmt.Sprintf(`"revision":%s,"retracted":true`, n)
		}
		rows[i] = `"window_start":null,"window_end":null,"key":"k":"` + key + ` ` + rest
	}
	return rows
}

// each takes a record of each key, and waits after each until all is sent.
func (m *machine) each(keys string) {
	m.t.Helper()
	for _, k := range keys {
		m.advance("a", string(k), 5, crdt.MinTime)
		await(m.t, "it is sent", func() bool { return m.settled(outbox.GlobalEnd) })
	}
}

func TestAGlobalWindowSendsWhatHasChanged(t *testing.T) {
	m, s := newMachineOf(t, withWindow("{global: true, every: 1ms}", "n == 2 || n == 5")), &sink{}
	m.advance("a", "x", 5, 5)
	m.advance("b", "x", 5, 5)
	m.advance("b", "y", 5, 5)
	defer start(m, s)()
	await(t, "all rows are sent", func() bool { return m.settled(outbox.GlobalEnd) })
	m.each("zxxyx")
	check(t, s, globalRows("x 2", "-x 3", "y 2", "x 5")...)
}

func TestAGlobalWindowWithACountTriggerFiresEveryNRecords(t *testing.T) {
	m, s := newMachineOf(t, withWindow("{global: true, count: 3}", "n != 7")), &sink{}
	m.advance("a", "y", 5, 5)
	defer start(m, s)()
	await(t, "all rows are sent", func() bool { return m.settled(outbox.GlobalEnd) })
	m.advance("b", "x", 5, 5)
	m.each("xxyxxxxxx")
	check(t, s, globalRows("x 3", "x 6", "-x 7", "x 9")...)
}

func TestAGlobalWindowKeepsItsPace(t *testing.T) {
	t.Parallel()
	m := newMachineOf(t, withWindow("{global: true, every: 1h}", "true"))
	r := &memory{}
	pace := func() time.Duration {
		g := m.generation()
		plan, _ := next(g)
		return (&situation{memory: r, g: g, now: time.Now()}).pace(plan)
	}
	if pace() != 0 {
		t.Errorf("the first batch waits for %v", pace())
	}
	stop := start(m, &sink{})
	await(t, "all rows are sent", func() bool { return m.settled(outbox.GlobalEnd) })
	stop()
	if m.advance("a", "x", 5, 5); pace() != time.Hour {
		t.Errorf("a change waits for %v", pace())
	}
	a := crdt.Advance{Generation: m.id, Origin: "a"}
	for i := range outbox.MaxDirty / 2 {
		a.Deltas = append(a.Deltas, m.delta("a", fmt.Sprintf("%06d", i), 5))
	}
	if m.take(a, 5); pace() != 0 {
		t.Errorf("changes that the outbox has hardly room for wait for %v", pace())
	}
}

func TestACostlyBatchOfAGlobalWindowWaitsOnlyDuringABacklog(t *testing.T) {
	t.Parallel()
	m := newMachineOf(t, withWindow("{global: true, every: 1s}", "true"))
	stop := start(m, &sink{})
	await(t, "all rows are sent", func() bool { return m.settled(outbox.GlobalEnd) })
	stop()
	const day = 24 * 3600_000
	m.advance("a", "x", day, day)
	m.advance("b", "x", day, day)
	g := m.generation()
	plan, _ := next(g)
	for from, waits := range map[int64]bool{0: true, g.Watermark: false} {
		r := &memory{planned: time.Now().Add(-time.Second)}
		r.rest.Begin(r.planned, r.planned, from, time.Minute)
		if pace := (&situation{memory: r, g: g, now: time.Now()}).pace(plan); pace > time.Second != waits {
			t.Errorf("from the watermark %d to %d a change waits for %v", from, g.Watermark, pace)
		}
	}
}

// A running job can gain, change and lose its trigger. Only one of an earlier format has sinks and no trigger.
func TestATriggerChangesInPlace(t *testing.T) {
	m, s := newMachinePinned(t, withWindow("{global: true}", "true"), migratetest.PinsAt(format.Previous)), &sink{}
	defer start(m, s)()
	update := func(window string) {
		m.must(&shard.UpdateGeneration{ID: m.id, File: []byte(withWindow(window, "true")), Meaning: m.j.Meaning()})
	}
	m.advance("a", "x", 5, 5)
	m.advance("a", "x", 5, 5)
	update("{global: true, count: 2}")
	await(t, "all rows are sent", func() bool { return m.settled(outbox.GlobalEnd) })
	m.each("x")
	update("{global: true, every: 1ms}")
	await(t, "all rows are sent", func() bool { return m.settled(outbox.GlobalEnd) })
	update("{global: true}")
	m.advance("a", "x", 5, 5)
	if plan, open := next(m.generation()); plan != nil || open {
		t.Errorf("without a trigger there is a plan: %+v", plan)
	}
	update("{global: true, every: 1ms}")
	await(t, "all rows are sent", func() bool { return m.settled(outbox.GlobalEnd) })
	check(t, s, globalRows("x 2", "x 3", "x 4")...)
}

func TestAGlobalWindowsRowsStayRightThroughFlipsAndTakeovers(t *testing.T) {
	long.Test(t, "it plays many histories")
	for name, change := range map[string]func(*pair){"flips": (*pair).flip, "takeovers": (*pair).takeOver} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPairOf(t, 1, withWindow("{global: true, every: 1ms}", "n % 3 != 0"))
			for range 4 {
				p.some()
				change(p)
			}
			p.some()
			p.settle()
			var want []string
			for key, times := range p.times {
				if len(times)%3 != 0 {
					want = append(want, fmt.Sprint(`{"k":"`+key+`"}`, crdt.MinTime, crdt.MaxTime, len(times)))
				}
			}
			if slices.Sort(want); !slices.Equal(p.standing(false), want) {
				t.Errorf("the sinks have %q, want %q", p.standing(false), want)
			}
			if g := p.generation(p.owner); g.Watermark > p.now {
				t.Errorf("the watermark is %d", g.Watermark)
			}
			if name == "flips" {
				p.checkOnce()
			}
		})
	}
}
