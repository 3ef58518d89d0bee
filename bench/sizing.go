package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

// shape is a deployment with its load: jobs that count and sum the same rides by key, in one window.
type shape struct {
	name                            string
	nodes, shards, partitions, jobs int
	keys                            int
	records                         int64
	trickle                         time.Duration // over which the records come; 0: they wait in Kafka when the jobs start
	peer                            bool          // a second region takes all cells
}

const manyKeys, fewKeys, replicas = 10_000_000, 1000, 3

// With many cells, audits take this share of each node's cores, from some time after its start.
const (
	auditShare = 0.02
	auditAfter = 20 * time.Second
)

// bill is what a shape has taken, or should take.
type bill struct {
	cpu, peerCPU float64 // seconds of all nodes of the region, and of the other one
	link, disk   float64 // bytes to the other region; bytes of one replica of all shards

	wall, advances, idle float64 // seconds; Advances that the shards took; cores before there was a job
	peakMiB              int     // of the node that had most
}

// prices are what a deployment is sized by. Times are CPU seconds of a whole region.
type prices struct {
	Node      float64 // for each second, with nothing to do
	Shard     float64 // the same
	Record    float64
	Cell      float64
	Advance   float64
	PeerCell  float64
	PeerNode  float64 // for each second that a node exchanges heartbeats and leases with another region
	PeerShard float64 // for each second that a shard follows another region, beside what it takes from there
	Link      float64 // bytes of a cell
	Disk      float64 // bytes of a slot in one replica
}

// distinct returns how many of some keys occur in so many draws.
func distinct(draws, keys float64) float64 { return -keys * math.Expm1(-draws/keys) }

// cells returns how many cells the Advances of a run have: one for each key of a batch.
func (s shape) cells(advances float64) float64 {
	return advances * distinct(float64(s.records)*float64(s.jobs)/advances, float64(s.keys)/float64(s.shards))
}

func (s shape) slots() float64 {
	return float64(s.jobs) * distinct(float64(s.records), float64(s.keys))
}

// idle returns the cores that a shape takes without events.
func (p prices) idle(s shape) float64 {
	if s.peer {
		return (p.Node+p.PeerNode)*float64(s.nodes) + (p.Shard+p.PeerShard)*float64(s.shards)
	}
	return p.Node*float64(s.nodes) + p.Shard*float64(s.shards)
}

// predict returns what a shape should take. How long a run lasts and how often it flushes depend on the machine, so both are given.
func (p prices) predict(s shape, wall, advances float64) bill {
	cells := s.cells(advances)
	always := p.idle(s)*wall + p.Advance*advances
	if s.peer && s.keys == manyKeys {
		always += auditShare * float64(s.nodes*runtime.NumCPU()) * max(0, wall-auditAfter.Seconds())
	}
	return bill{cpu: always + p.Record*float64(s.records)*float64(s.jobs) + p.Cell*cells, peerCPU: always + p.PeerCell*cells,
		link: p.Link * cells, disk: p.Disk * s.slots()}
}

// pricesOf solves for the prices, given four runs in each of which one of them outweighs the others. All have as many nodes.
func pricesOf(shapes [4]shape, costs [4]bill) (p prices) {
	const (
		trickle = iota
		few
		many
		linked
	)
	p.Shard = (costs[trickle].idle - costs[few].idle) / float64(shapes[trickle].shards-shapes[few].shards)
	p.Node = (costs[few].idle - p.idle(shapes[few])) / float64(shapes[few].nodes)
	left := func(i int) bill {
		want := p.predict(shapes[i], costs[i].wall, costs[i].advances)
		return bill{cpu: costs[i].cpu - want.cpu, peerCPU: costs[i].peerCPU - want.peerCPU}
	}
	cells := shapes[many].cells(costs[many].advances)
	for range 50 {
		p.Advance += left(trickle).cpu / costs[trickle].advances
		p.Record += left(few).cpu / float64(shapes[few].records)
		p.Cell += left(many).cpu / cells
		p.PeerNode += (costs[many].idle - p.idle(shapes[many])) / float64(shapes[many].nodes)
		p.PeerShard += left(linked).cpu / (float64(shapes[linked].shards) * costs[linked].wall)
	}
	p.PeerCell, p.Link, p.Disk = left(many).peerCPU/cells, costs[many].link/cells, costs[many].disk/shapes[many].slots()
	return p
}

// measureSizing takes prices from four small runs, predicts larger ones of other shapes from them, and runs those.
func measureSizing(ctx context.Context, args []string) error {
	f := flags("sizing")
	watershed, jobs := pathFlags(f)
	kept := f.String("prices", "", "a file for the prices: they are read from it if it exists, and otherwise measured and written to it")
	checks := f.String("checks", "keys,jobs,partitions,overload", "which of the large runs to make")
	scale := f.Float64("scale", 1, "multiplies the records of all runs")
	memory := f.String("memory", "3GiB", "the limit of each node")
	_ = f.Parse(args) // exits by itself
	run := func(s *shape) (bill, error) {
		s.records = int64(float64(s.records) * *scale)
		c, err := s.run(ctx, *watershed, *jobs, *memory)
		if err != nil {
			return c, fmt.Errorf("%s: %w", s.name, err)
		}
		fmt.Fprintf(os.Stderr, "%s, load %s: %+v\n", s.name, load(), c)
		return c, nil
	}
	p, err := keptPrices(*kept, run)
	if err != nil {
		return err
	}
	fmt.Printf("| an idle node | its link to a region | an idle shard | its link | a record | a cell | an Advance | another region's cell | a cell on the link | a slot on disk |\n"+
		"|---|---|---|---|---|---|---|---|---|---|\n"+
		"| %.1f ms a second | %.1f ms a second | %.2f ms a second | %.2f ms a second | %.2f µs | %.2f µs | %.2f ms | %.2f µs | %.0f bytes | %.0f bytes |\n\n",
		p.Node*1e3, p.PeerNode*1e3, p.Shard*1e3, p.PeerShard*1e3, p.Record*1e6, p.Cell*1e6, p.Advance*1e3, p.PeerCell*1e6, p.Link, p.Disk)
	fmt.Println("| run | figure | predicted | measured | ratio |\n|---|---|---|---|---|")
	for _, s := range []shape{
		{name: "keys", nodes: 3, shards: 16, partitions: 64, jobs: 1, keys: manyKeys, records: 3_000_000, trickle: 90 * time.Second, peer: true},
		{name: "jobs", nodes: 3, shards: 16, partitions: 16, jobs: 20, keys: fewKeys, records: 2_000_000},
		{name: "partitions", nodes: 5, shards: 64, partitions: 512, jobs: 1, keys: manyKeys, records: 1_000_000, trickle: 90 * time.Second},
		{name: "overload", nodes: 3, shards: 16, partitions: 64, jobs: 1, keys: manyKeys, records: 8_000_000, peer: true},
	} {
		if !slices.Contains(strings.Split(*checks, ","), s.name) {
			continue
		}
		got, err := run(&s)
		if err != nil {
			return err
		}
		s.printCheck(p.predict(s, got.wall, got.advances), got)
	}
	return nil
}

// keptPrices reads the prices from a file. If there is none it measures them, and writes it unless its name is "".
func keptPrices(file string, run func(*shape) (bill, error)) (p prices, err error) {
	text, err := os.ReadFile(file)
	if err == nil {
		return p, json.Unmarshal(text, &p)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return p, err
	}
	shapes := [4]shape{
		{name: "Advances", nodes: 3, shards: 32, partitions: 16, jobs: 4, keys: fewKeys, records: 20_000, trickle: 15 * time.Second},
		{name: "records", nodes: 3, shards: 4, partitions: 4, jobs: 1, keys: fewKeys, records: 3_000_000},
		{name: "cells", nodes: 3, shards: 4, partitions: 4, jobs: 1, keys: manyKeys, records: 1_500_000, peer: true},
		{name: "links", nodes: 3, shards: 16, partitions: 64, jobs: 1, keys: fewKeys, records: 1000, trickle: 30 * time.Second, peer: true},
	}
	var costs [4]bill
	for i := range shapes {
		if costs[i], err = run(&shapes[i]); err != nil {
			return p, err
		}
	}
	if p = pricesOf(shapes, costs); file == "" {
		return p, nil
	}
	if text, err = json.Marshal(p); err != nil {
		return p, err
	}
	return p, os.WriteFile(file, text, 0o644)
}

func (s shape) printCheck(want, got bill) {
	name := fmt.Sprintf("%d nodes, %d shards, %d partitions, %d jobs, %d keys, %d records; %.0f Advances in %.0f s, at most %d MiB resident",
		s.nodes, s.shards, s.partitions, s.jobs, s.keys, s.records, got.advances, got.wall, got.peakMiB)
	row := func(figure string, want, got float64) {
		fmt.Printf("| %s | %s | %.3g | %.3g | %.2f |\n", name, figure, want, got, got/want)
		name = ""
	}
	row("CPU seconds", want.cpu, got.cpu)
	if s.keys == manyKeys { // else the marks of the sources outweigh the slots
		row("MB on disk", want.disk/1e6, got.disk/1e6)
	}
	if s.peer {
		row("CPU seconds of the other region", want.peerCPU, got.peerCPU)
		row("MB on the link", want.link/1e6, got.link/1e6)
	}
}

// run deploys a shape, and gives it its load.
func (s shape) run(ctx context.Context, watershed, jobs, memory string) (c bill, err error) {
	more := []string{"--memory", memory}
	if s.peer {
		more = append(more, "--regions", peerRegion)
	}
	d, err := deployOn(ctx, watershed, s.nodes, s.shards, more...)
	if err != nil {
		return c, err
	}
	defer d.stop()
	regions := []*deployment{d}
	if s.peer {
		peer, err := d.peer()
		if err != nil {
			return c, err
		}
		defer peer.client.Close()
		regions = append(regions, peer)
	}
	for _, r := range regions {
		if err := r.makeTopicsOf(ctx, int32(s.partitions), "bench-rides"); err != nil {
			return c, err
		}
	}
	clock.Sleep(ctx, steadySettle)
	rest, err := d.during(func() error { clock.Sleep(ctx, 8*time.Second); return ctx.Err() })
	c.idle = rest.cores()
	if err == nil && s.trickle == 0 {
		err = s.produce(ctx, d)
	}
	if err != nil {
		return c, err
	}
	var own usage
	other, err := regions[len(regions)-1].during(func() (err error) {
		own, err = d.during(func() error { return s.load(ctx, jobs, regions) })
		return err
	})
	if err != nil {
		return c, err
	}
	c.cpu, c.peerCPU, c.wall = own.cpu.Seconds(), other.cpu.Seconds(), own.wall.Seconds()
	return c, c.count(ctx, d)
}

// count reads what else a run has taken. It stops the deployment, so that the stores write what they hold in memory.
func (c *bill) count(ctx context.Context, d *deployment) error {
	peaks, err := d.peaks()
	if err != nil {
		return err
	}
	c.peakMiB = slices.Max(peaks)
	c.advances, err = d.counter(ctx, "watershed_worker_flushes_total")
	if err != nil {
		return err
	}
	c.link, err = d.counter(ctx, "watershed_peer_sent_bytes_total")
	if err != nil {
		return err
	}
	d.halt()
	for node := range d.nodes {
		size, err := bytesIn(filepath.Join(d.data(node), "shards"))
		if err != nil {
			return err
		}
		c.disk += float64(size) / replicas
	}
	return nil
}

// load starts the jobs, and waits until every shard of every region has all records.
func (s shape) load(ctx context.Context, jobs string, regions []*deployment) error {
	d := regions[0]
	file, err := os.ReadFile(filepath.Join(jobs, "fill.yaml"))
	if err != nil {
		return err
	}
	name := func(job int) string { return fmt.Sprint("sizing-", job) }
	for job := range s.jobs {
		if _, err := d.client.ApplyJob(ctx, "fill.yaml", bytes.Replace(file, []byte("bench-fill"), []byte(name(job)), 1)); err != nil {
			return err
		}
	}
	if s.trickle > 0 {
		if err := s.produce(ctx, d); err != nil {
			return err
		}
	}
	for _, r := range regions {
		for job := range s.jobs {
			if err := s.awaitJob(ctx, r, name(job)); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitJob asks seldom, since an answer has the points of all sources in all shards, and the nodes pay for it.
func (s shape) awaitJob(ctx context.Context, d *deployment, name string) error {
	for range clock.Rounds(ctx, time.Second+time.Duration(s.shards*s.partitions)*100*time.Microsecond) {
		out, _ := d.client.ShowJob(ctx, name) // another region may not know the job yet
		var sum int64
		for _, shard := range out.GetShards() {
			for _, p := range shard.GetPoints() {
				sum += p.GetOffset()
			}
		}
		if sum == s.records*int64(s.shards) {
			return nil
		}
	}
	return ctx.Err()
}

func (s shape) produce(ctx context.Context, d *deployment) error {
	g, began := newRides(1, s.keys, false), time.Now()
	return produceTo(ctx, d.kafka, "bench-rides", int64(s.partitions), 0, s.records, func(n int64) []byte {
		if s.trickle > 0 && n%50 == 0 {
			clock.Sleep(ctx, time.Until(began.Add(s.trickle*time.Duration(n)/time.Duration(s.records))))
		}
		return g.append(make([]byte, 0, 256), firstEvent+time.Minute.Milliseconds())
	})
}
