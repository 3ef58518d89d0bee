package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

// way is the way of a record without Kafka and Raft: a worker's feed, and the replicas of its shards, all in one process. What else runs
// on a machine hardly changes its processor time.
type way struct {
	feed     *batcher.Batcher
	source   crdt.Source
	replicas [][]*shard.Machine // by shard
	index    uint64
	judge, drain, apply,
	bytes, deltas int64 // ns of processor time for each part; bytes and cells of Advances
}

func measureWay(_ context.Context, args []string) (err error) {
	f := flags("way")
	jobFile := f.String("job", "bench/jobs/fill.yaml", "the job file, of one source")
	events := f.Int("events", 1_000_000, "events")
	keys := f.Int("keys", 10_000, "keys")
	shards := f.Int("shards", usualShards, "shards")
	replicas := f.Int("replicas", 3, "replicas of each")
	every := f.Int("every", 100_000, "events between two flushes")
	each := f.Int64("each", 10, "events for each ms of event time")
	rounds := f.Int("rounds", 3, "measurements")
	out := f.String("profile", "", "a file for a CPU profile")
	_ = f.Parse(args) // exits by itself
	j, text, err := readJob(*jobFile)
	if err != nil {
		return err
	}
	g, values := newRides(1, *keys, false), make([][]byte, *events)
	for i := range values {
		values[i] = bytes.TrimSuffix(g.append(nil, firstEvent + int64(i) / *each), []byte{'\n'})
	}

	fmt.Println("| ns a record: all | judge and fold | drain and encode | apply, all replicas | cells | bytes of Advances |\n|---|---|---|---|---|---|")
	return profiled(*out, func() error {
		for range *rounds {
			if err := measureOneWay(j, text, values, *shards, *replicas, *every); err != nil {
				return err
			}
		}
		return nil
	})
}

func measureOneWay(j *plan.Plan, text []byte, values [][]byte, shards, replicas, every int) (err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	dir, err := os.MkdirTemp("", "watershed-way-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	w := &way{source: crdt.Source{Region: "a", Topic: j.Sources()[0].Topic}}
	if err := w.open(j, text, dir, shards, replicas); err != nil {
		return err
	}
	runtime.GC()
	began := spent(syscall.RUSAGE_SELF)
	for part := range slices.Chunk(values, every) {
		if err := w.take(part); err != nil {
			return err
		}
	}
	for _, all := range w.replicas {
		for _, m := range all {
			err = errors.Join(err, m.Close())
		}
	}
	n := w.read()
	all := int64(spent(syscall.RUSAGE_SELF) - began)
	fmt.Printf("| %d | %d | %d | %d | %.2f | %.1f |\n", all/n, w.judge/n, w.drain/n, w.apply/n, float64(w.deltas)/float64(n), float64(w.bytes)/float64(n))
	return err
}

// spent returns the processor time of the process or the thread.
func spent(who int) time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(who, &u) // who is one of two that there are
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func (w *way) open(j *plan.Plan, text []byte, dir string, shards, replicas int) error {
	fatal := func(err error) { panic(err) }
	id, first := crdt.GenerationID{1}, crdt.FirstPoint(w.source, 0)
	w.feed = batcher.New(j, id, "a", shards)
	points := make([]crdt.Point, shards)
	for s := range shards {
		points[s] = first
		var all []*shard.Machine
		for r := range replicas {
			store, err := keyspace.Open(keyspace.Options{Dir: filepath.Join(dir, fmt.Sprintf("%d-%d", s, r)), Fatal: fatal})
			if err != nil {
				return err
			}
			m, err := shard.Open(shard.Options{Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shard: keyspace.ShardID(s), Shards: shards,
				Owner: true}, Store: store, Fatal: fatal})
			if err != nil {
				return err
			}
			m.Apply(1, shard.Encode(&shard.Raise{Format: shard.Format}))
			m.Apply(2, shard.Encode(&shard.AddGeneration{ID: id, Name: j.Name, File: text}))
			m.Apply(3, shard.Encode(&shard.AddSources{Generation: id, Origin: "a", Sources: []crdt.SourcePoint{{Source: w.source, Point: first}}}))
			all = append(all, m)
		}
		w.replicas = append(w.replicas, all)
	}
	w.index = 3
	_, err := w.feed.Add(w.source, input.DeclaredLayout(&j.Sources()[0]), points)
	return err
}

func (w *way) read() int64 {
	p, _ := w.feed.Point(w.source)
	return p.Offset
}

// take folds records and has all shards apply them.
func (w *way) take(values [][]byte) error {
	start, offset := spent(thisThread), w.read()
	r, err := w.feed.Reader(w.source)
	if err != nil {
		return err
	}
	records := make([]log.Record, 0, 64) // as many as a worker takes at once
	for i, v := range values {
		records = append(records, log.Record{Offset: offset + int64(i), Timestamp: firstEvent, Value: v})
		if len(records) < cap(records) && i+1 < len(values) {
			continue
		}
		if err := r.ReadAll(records, func(*log.Record, outcome.Decision) {}); err != nil {
			return err
		}
		records = records[:0]
	}
	at := spent(thisThread)
	w.judge += int64(at - start)
	w.index++
	for s, all := range w.replicas {
		start := spent(thisThread)
		a := w.feed.Flush(s)
		command := shard.Encode(&shard.Advance{Advance: *a})
		at := spent(thisThread)
		w.drain += int64(at - start)
		w.bytes, w.deltas = w.bytes+int64(len(command)), w.deltas+int64(len(a.Deltas))
		for _, m := range all {
			if res, ok := m.Apply(w.index, command).(shard.Result); !ok || res.Code != shard.Applied {
				return fmt.Errorf("shard %d: %+v", s, res)
			}
		}
		w.apply += int64(spent(thisThread) - at)
	}
	return nil
}
