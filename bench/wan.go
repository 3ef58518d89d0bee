package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/bench/internal/wan"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
)

// wanSettle is the time for traffic to settle after a change.
const wanSettle = 3 * time.Second

// wanBench has the flags of measureWAN.
type wanBench struct {
	watershed                 string
	devFlags                  []string
	nodes, shards, partitions int
	roundTrip, span           time.Duration
	jobs                      []wan.Job
	rates, catchUps           []int
	backlog, catchUpNodes     int
}

// measureWAN measures the bytes between regions: for an event, beside a mirror of its topic, and for a backlog.
func measureWAN(ctx context.Context, args []string) error {
	b := wanBench{jobs: wan.Jobs, rates: []int{100, 2000}, catchUps: []int{3, 5}}
	f := flags("wan")
	f.StringVar(&b.watershed, "watershed", "", "the binary of watershed")
	f.IntVar(&b.nodes, "nodes", 3, "nodes of each region")
	f.IntVar(&b.catchUpNodes, "catch-up-nodes", 1, "the same for a catch-up, which runs more regions")
	f.IntVar(&b.shards, "shards", 32, "shards")
	f.IntVar(&b.partitions, "partitions", 6, "partitions of each topic")
	f.DurationVar(&b.roundTrip, "delay", 80*time.Millisecond, "the round trip between regions")
	f.DurationVar(&b.span, "for", 10*time.Second, "how long each job and rate is measured")
	f.IntVar(&b.backlog, "backlog", 20_000, "events of 1 KB that a region has to catch up on")
	names := strings.Join(lists.Map(wan.Jobs, func(j wan.Job) string { return j.Name }), ",")
	f.Func("only", "the jobs, or none if empty (default "+names+")", listFlag(&b.jobs, func(name string) (wan.Job, error) {
		if j, ok := lists.Find(wan.Jobs, func(j wan.Job) bool { return j.Name == name }); ok {
			return j, nil
		}
		return wan.Job{}, errors.New("want some of " + names)
	}))
	f.Func("rates", "events a second in each region (default 100,2000)", listFlag(&b.rates, atLeast(1)))
	f.Func("catch-up", "the numbers of regions to measure a catch-up with, or none if empty (default 3,5)", listFlag(&b.catchUps, atLeast(3)))
	f.Func("dev", "another flag for watershed dev, such as --compression=none; repeatable", func(flag string) error {
		b.devFlags = append(b.devFlags, flag)
		return nil
	})
	_ = f.Parse(args) // exits by itself
	fmt.Printf("\n**IP bytes between regions of %d nodes: %d shards, %d partitions, TLS, a round trip of %v**, load %s\n", b.nodes, b.shards, b.partitions, b.roundTrip, load())
	if len(b.jobs) > 0 {
		if err := b.withRegions(ctx, 2, func(m *meteredRegions) error { return m.printJobs(ctx) }); err != nil {
			return err
		}
	}
	if len(b.catchUps) > 0 {
		b.nodes = b.catchUpNodes
		fmt.Printf("\nCatch-up between regions of %d nodes:\n", b.nodes)
		fmt.Println("\n| regions | MB of one copy | copies for a region that stays connected | for one that returns |\n|---|---|---|---|")
	}
	for _, regions := range b.catchUps {
		err := b.withRegions(ctx, regions, func(m *meteredRegions) error {
			return m.withJob(ctx, wan.Backlog, func() error { return m.printCatchUp(ctx) })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// listFlag parses a flag whose values are separated by commas.
func listFlag[T any](list *[]T, parse func(string) (T, error)) func(string) error {
	return func(text string) error {
		*list = nil
		for field := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
			value, err := parse(field)
			if err != nil {
				return err
			}
			*list = append(*list, value)
		}
		return nil
	}
}

func atLeast(least int) func(string) (int, error) {
	return func(text string) (int, error) {
		if n, err := strconv.Atoi(text); err == nil && n >= least {
			return n, nil
		}
		return 0, fmt.Errorf("want numbers of %d or more", least)
	}
}

func (m *meteredRegions) printJobs(ctx context.Context) error {
	const month = 30 * 24 * time.Hour
	t, err := m.trafficFor(ctx, m.span)
	if err != nil {
		return err
	}
	idle := t.Bytes(m.names, m.names...) / t.Seconds
	fmt.Printf("\nWithout a job, two regions and a witness exchange %.1f KB a second, or %.0f GB a month%s.\n\n", idle/1e3, idle*month.Seconds()/1e9, caveat(t))
	fmt.Println("| job | events a second in each region | bytes for an event | without idle traffic | mirrored with zstd | ratio, with idle traffic |\n|---|---|---|---|---|---|")
	for _, j := range m.jobs {
		if err := m.withJob(ctx, j, func() error { return m.printJob(ctx, j, idle) }); err != nil {
			return err
		}
	}
	return nil
}

func (m *meteredRegions) printJob(ctx context.Context, j wan.Job, idle float64) error {
	mirror, err := wan.NewMirror(ctx, m.loads[0], &m.meter, m.roundTrip)
	if err != nil {
		return err
	}
	defer mirror.Close()
	for _, rate := range m.rates {
		if err := m.printRate(ctx, j, rate, mirror, idle); err != nil {
			return err
		}
	}
	return nil
}

func (m *meteredRegions) printRate(ctx context.Context, j wan.Job, rate int, mirror *wan.Mirror, idle float64) error {
	for _, l := range m.loads {
		defer clock.Beside(ctx, func(ctx context.Context) { l.Run(ctx, rate) })()
	}
	if err := m.loads[0].Sleep(ctx, wanSettle); err != nil {
		return err
	}
	appliedBefore, producedBefore, err := m.replicated(ctx, j, len(m.loads))
	if err != nil {
		return err
	}
	fetchedBefore := mirror.Fetched()
	t, err := m.trafficFor(ctx, m.span)
	fetched := mirror.Fetched() - fetchedBefore
	applied, produced, unknown := m.replicated(ctx, j, len(m.loads))
	if err := errors.Join(err, unknown); err != nil {
		return err
	}
	// Only events that have arrived count, or falling behind would look cheap.
	arrived := float64(applied-appliedBefore) / float64(produced-producedBefore)
	events, note := arrived*float64(rate*len(m.loads))*t.Seconds, caveat(t)
	if arrived < 0.9 {
		note += fmt.Sprintf(" (fell behind: %.0f%% arrived)", 100*arrived)
	}
	own, mirrored := t.Bytes(m.names, m.names...)/events, t.Bytes([]string{wan.MirrorLink}, wan.MirrorLink)/float64(fetched)
	fmt.Printf("| %s | %d | %.0f | %.0f | %.0f | %.2f%s |\n", j.About, rate, own, own-idle*t.Seconds/events, mirrored, own/mirrored, note)
	return nil
}

// printCatchUp has the first region ingest a backlog while the last one is cut off. One copy is what it sends to the second.
func (m *meteredRegions) printCatchUp(ctx context.Context) error {
	last := len(m.names) - 1
	replicate := func(regions int) error {
		return errors.Join(m.awaitReplication(ctx, wan.Backlog, regions), m.loads[0].Sleep(ctx, wanSettle)) // for copies that come late
	}
	idle, err := m.trafficFor(ctx, wanSettle)
	if err := errors.Join(err, m.setLinks(ctx, "cut"), m.loads[0].Sleep(ctx, wanSettle)); err != nil {
		return err
	}
	away, err := m.trafficDuring(ctx, func() error {
		m.loads[0].Add(ctx, m.backlog)
		return replicate(last)
	})
	if err != nil {
		return err
	}
	back, err := m.trafficDuring(ctx, func() error { return errors.Join(m.setLinks(ctx, "heal"), replicate(last+1)) })
	if err != nil {
		return err
	}
	aboveIdle := func(t wan.Traffic, from []string, to ...string) float64 {
		return t.Bytes(from, to...) - idle.Bytes(from, to...)*t.Seconds/idle.Seconds
	}
	one := aboveIdle(away, m.names[:1], m.names[1])
	connected := aboveIdle(away, m.names[:last], m.names[1:last]...) / float64(last-1)
	fmt.Printf("| %d | %.1f | %.2f%s | %.2f%s |\n", len(m.names), one/1e6, connected/one, caveat(away), aboveIdle(back, m.names, m.names[last])/one, caveat(back))
	return nil
}

func caveat(t wan.Traffic) string {
	if t.Closed == 0 {
		return ""
	}
	return fmt.Sprintf(" (too low: %d connections ended)", t.Closed)
}
