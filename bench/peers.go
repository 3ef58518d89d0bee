package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/bench/peers"
	"github.com/watershed-db/watershed/internal/lists"
	broker "github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/jepsen/nexmark"
)

// comparison is a run of `bench peers`.
type comparison struct {
	watershed, flink, dir, broker string
	settings                      []peers.Setting
	records                       int // of a round
	leastRounds, mostRounds       int
	within                        time.Duration // for a turn
}

// comparePeers runs NEXMark, and a plain tumbling job, in Watershed and in Flink SQL in turn. RESULTS.md has the method.
func comparePeers(ctx context.Context, args []string) (err error) {
	var c comparison
	f := flags("peers")
	watershed, jobs := pathFlags(f)
	names := f.String("queries", "", "some of rides and q0 to q22, with commas; all by default")
	settings := f.String("flink", "", "some of heap, heap-mini-batch, rocksdb and rocksdb-mini-batch, with commas; all by default")
	f.IntVar(&c.records, "records", 1_000_000, "records of each round")
	f.IntVar(&c.leastRounds, "least-rounds", 4, "rounds at least; more follow while Flink gets faster")
	f.IntVar(&c.mostRounds, "most-rounds", 12, "rounds at most")
	f.DurationVar(&c.within, "within", 10*time.Minute, "how long a system may take for a round")
	_ = f.Parse(args) // exits by itself
	rides, err := os.ReadFile(filepath.Join(*jobs, "rides.sql"))
	if err != nil {
		return err
	}
	queries, err := chosen(append([]nexmark.Query{{Name: ridesQuery, SQL: string(rides)}}, nexmark.Queries()...), *names, func(q nexmark.Query) string { return q.Name })
	if err != nil {
		return err
	}
	c.settings, err = chosen(peers.Settings, *settings, func(s peers.Setting) string { return s.Name })
	if err != nil {
		return err
	}
	c.watershed = *watershed
	if c.watershed == "" || min(c.leastRounds, c.mostRounds) < countedRounds {
		return fmt.Errorf("--watershed is needed, and at least %d rounds", countedRounds)
	}
	c.flink, err = peers.FetchFlink(ctx)
	if err != nil {
		return err
	}
	c.dir, err = os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(c.dir)
	b, err := broker.Start(ctx, broker.Options{DataDir: filepath.Join(c.dir, "kafka"), JVM: []string{"-Xmx1g", "-XX:TieredStopAtLevel=4"},
		Properties: map[string]string{"log.segment.delete.delay.ms": "0"}})
	if err != nil {
		return err
	}
	defer b.Kill()
	c.broker = b.Addr()
	return c.table(ctx, queries)
}

// chosen returns the items that a flag names, or all if it is empty.
func chosen[T any](all []T, names string, name func(T) string) (some []T, err error) {
	if names == "" {
		return all, nil
	}
	for n := range strings.SplitSeq(names, ",") {
		item, ok := lists.Find(all, func(x T) bool { return name(x) == n })
		if !ok {
			return nil, fmt.Errorf("%q is none of %s", n, strings.Join(lists.Map(all, name), ", "))
		}
		some = append(some, item)
	}
	return some, nil
}

// table measures queries, and prints a line for each. One that fails does not stop the others.
func (c *comparison) table(ctx context.Context, queries []nexmark.Query) (failed error) {
	fmt.Printf("\n**Thousand records per second and core**: rounds of %d, load %s\n\n", c.records, load())
	fmt.Println("| query | Watershed | Flink SQL | its fastest setting | ratio | rounds | rows, equal in all |\n|---|---|---|---|---|---|---|")
	logs, measured := 0.0, 0
	for _, q := range queries {
		systems, err := c.race(ctx, q)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			fmt.Printf("| %s | failed |\n", q.Name)
			failed = errors.Join(failed, fmt.Errorf("%s: %w", q.Name, err))
			continue
		}
		ours := systems[0]
		best := slices.MinFunc(systems[1:], func(a, b *system) int { return int(a.cost() - b.cost()) })
		ratio := best.cost().Seconds() / ours.cost().Seconds()
		fmt.Printf("| %s | %.0f | %.0f | %s | %.2f | %d | %d |\n", q.Name, c.rate(ours.cost()), c.rate(best.cost()), best.name, ratio, len(ours.rounds), ours.digest.Rows)
		if q.Name != ridesQuery {
			logs, measured = logs+math.Log(ratio), measured+1
		}
	}
	if measured > 0 {
		fmt.Printf("\nThe geometric mean of the ratios of %d NEXMark queries is %.2f. Load %s.\n", measured, math.Exp(logs/float64(measured)), load())
	}
	return failed
}

// rate returns thousand records per second and core, given the processor time of a round.
func (c *comparison) rate(round time.Duration) float64 {
	return float64(c.records) / 1000 / round.Seconds()
}
