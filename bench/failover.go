package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
)

const (
	// failoverWindow is no longer than the job's `partial`, so that the wait for a window's end adds little to what is measured.
	failoverWindow = 400 * time.Millisecond
	// rowsPerSecond is what the traffic makes of such windows.
	rowsPerSecond = int(cityCells * time.Second / failoverWindow)
)

// failover makes the regions of one deployment fail in turn.
type failover struct {
	*twoRegions
	template string // of the job
	deaths   int
	faults   []string
	from     []string
	partial  []string
	rest     time.Duration
	flood    flood
}

// measureFailover measures how long sinks get no new row when the owner's region fails, and how soon a query shows an event.
func measureFailover(ctx context.Context, args []string) error {
	f, x := flags("failover"), &failover{twoRegions: &twoRegions{}}
	watershed, jobs := pathFlags(f)
	f.IntVar(&x.deaths, "deaths", 20, "how often each fault occurs, for each number of rows")
	faults := f.String("faults", "kill", "what happens to the owner's region: kill, freeze, cut (off from all others, silently), or hang (its commits to tables)")
	tables := f.String("tables", "", "databases whose tables further jobs write: postgres, mysql")
	rows := f.String("rows", "500,500000", "how many rows a job holds")
	from := f.String("from", "every-region,owner", "emit.from of the jobs that write topics, which run side by side; empty for none")
	queries := f.Duration("queries", 20*time.Second, "for how long the time from an event to a query is measured; 0 for not at all")
	f.DurationVar(&x.rest, "rest", 0, "a further pause between a region's return and the next death")
	f.Func("partial", "timeouts of jobs that run side by side, such as auto,3s; watershed init sets auto (default 400ms)", func(text string) error {
		x.partial = append(x.partial, commaList(text)...)
		return nil
	})
	f.IntVar(&x.flood.rate, "flood", 0, "before the faults, write so many further events a second in one region, and count the partial rows")
	f.DurationVar(&x.flood.length, "flood-for", 10*time.Minute, "for how long")
	f.DurationVar(&x.delay, "delay", 80*time.Millisecond, "the round trip between the regions")
	f.IntVar(&x.nodes, "nodes", nodes, "nodes of each region")
	f.IntVar(&x.shards, "shards", 2, "how many shards there are")
	f.BoolVar(&x.embedded, "embedded", false, "use the broker of watershed dev, which needs no Java")
	f.BoolVar(&x.killsKafka, "kill-kafka", false, "kill the region's Kafka too. The survivor never uses it, and its start takes long")
	_ = f.Parse(args) // exits by itself
	x.from, x.faults = commaList(*from), commaList(*faults)
	if len(x.partial) == 0 {
		x.partial = []string{failoverWindow.String()}
	}
	for _, name := range x.faults {
		if regionFaults[name] == nil || name == "hang" && *tables == "" {
			return fmt.Errorf("--faults %s: expected kill, freeze or cut, or with --tables also hang", name)
		}
	}
	var sizes []int
	for text := range strings.SplitSeq(*rows, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < rowsPerSecond {
			return fmt.Errorf("--rows %s: expected numbers from %d up", *rows, rowsPerSecond)
		}
		sizes = append(sizes, n)
	}
	if x.embedded && x.killsKafka {
		return errors.New("--kill-kafka needs a real one")
	}
	template, err := os.ReadFile(filepath.Join(*jobs, "surge.yaml"))
	if err != nil {
		return err
	}
	x.template = string(template)
	return x.run(ctx, *watershed, commaList(*tables), *queries, sizes)
}

func (x *failover) run(ctx context.Context, watershed string, tables []string, queries time.Duration, sizes []int) error {
	before := load()
	defer x.stop()
	if err := x.startDatabases(ctx, tables); err != nil {
		return err
	}
	if err := x.start(ctx, watershed); err != nil {
		return err
	}
	fmt.Printf("\n**The surge job in two regions of %d nodes and a witness, %v apart, with %d shards**; real Kafka: %t; load %s before\n",
		x.nodes, x.delay, x.shards, !x.embedded, before)
	if queries > 0 {
		if err := x.timeQueries(ctx, queries); err != nil {
			return err
		}
	}
	if x.deaths < 1 && x.flood.rate == 0 {
		return nil
	}
	for _, rows := range sizes {
		if err := x.timeDeaths(ctx, rows); err != nil {
			return fmt.Errorf("with %d rows: %w", rows, err)
		}
	}
	return nil
}

func commaList(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

// apply starts a surge job, with a topic or a table of its name as its sink.
func (x *failover) apply(ctx context.Context, o *surgeOutput, topics string, window, retention time.Duration) error {
	sink := fmt.Sprintf("kafka: {topic: %s}", o.job)
	if o.database != nil {
		sink = fmt.Sprintf("%s: {target: bench, table: %s}", o.database.kind, o.table())
	} else if err := x.makeTopics(ctx, o.job); err != nil {
		return err
	}
	values := map[string]string{"name": o.job, "topics": topics, "from": o.from, "partial": o.partial, "sink": sink,
		"window": window.String(), "retention": retention.String()}
	_, err := x.sides[0].client.ApplyJob(ctx, o.job+".yaml", []byte(os.Expand(x.template, func(v string) string { return values[v] })))
	return err
}

// timeDeaths runs jobs that hold so many rows through all deaths, and prints a line for each.
func (x *failover) timeDeaths(ctx context.Context, rows int) error {
	topics := fmt.Sprint("surge-", rows)
	if err := x.makeTopics(ctx, topics+"-requests", topics+"-pings"); err != nil {
		return err
	}
	// Retention keeps a small state small. A large one is written beforehand.
	retention := time.Duration(rows/rowsPerSecond) * time.Second
	if retention > time.Minute {
		retention = 24 * time.Hour
		if err := x.sides[0].writePast(ctx, topics, rows); err != nil {
			return err
		}
	}
	outputs := x.outputs(topics)
	for _, o := range outputs {
		if err := x.apply(ctx, o, topics, failoverWindow, retention); err != nil {
			return err
		}
		stop, err := o.follow(ctx, x.sides)
		if err != nil {
			return err
		}
		defer stop()
	}
	defer x.drive(ctx, topics)()
	owner, err := x.awaitHealth(ctx, outputs)
	if err == nil && x.flood.rate > 0 {
		err = x.flood.countPartialRows(ctx, x.sides[owner], topics, outputs)
		if err == nil && x.deaths > 0 {
			owner, err = x.awaitHealth(ctx, outputs)
		}
	}
	if x.deaths > 0 {
		fmt.Println("\n| fault | sink | partial | rows held | deaths | first new row: median ms | worst | of every key: median | worst | rows | completed | corrected | repeats |")
		fmt.Println("|---|---|---|---|---|---|---|---|---|---|---|---|---|")
	}
	for _, fault := range x.faults {
		for n := 0; n < x.deaths && err == nil; n++ {
			phase := failoverWindow * time.Duration(n) / time.Duration(x.deaths) // deaths fall on all parts of a window
			clock.Sleep(ctx, x.rest)
			clock.Sleep(ctx, time.Until(time.Now().Truncate(failoverWindow).Add(failoverWindow+phase)))
			if err = x.timeDeath(ctx, fault, owner, outputs); err == nil {
				owner, err = x.awaitHealth(ctx, outputs)
			}
		}
		for _, o := range outputs {
			o.print(fault, rows)
		}
	}
	for _, o := range outputs {
		if err == nil {
			_, err = x.sides[0].client.DeleteJob(ctx, o.job)
		}
	}
	return err
}

// outputs returns those of all jobs that run side by side.
func (x *failover) outputs(prefix string) (list []*surgeOutput) {
	for _, partial := range x.partial {
		for _, from := range x.from {
			list = append(list, newSurgeOutput(prefix+"-"+from+"-"+partial, from, partial))
		}
		for _, db := range x.databases {
			o := newSurgeOutput(prefix+"-"+db.kind+"-"+partial, "owner", partial)
			o.database = db
			list = append(list, o)
		}
	}
	return list
}

// timeDeath injects a fault into a region, waits for new rows and for the takeover, and mends the fault.
func (x *failover) timeDeath(ctx context.Context, fault string, victim int, outputs []*surgeOutput) error {
	survivor := 1 - victim
	died, mend, err := regionFaults[fault](x.twoRegions, ctx, victim)
	if err != nil {
		return err
	}
	err = workload.Each(len(outputs), func(i int) error {
		o := outputs[i]
		first, all, err := o.awaitNew(ctx, survivor, died)
		if err == nil {
			fmt.Fprintf(os.Stderr, "%s %s, %s: first new row after %.0f ms, of every key after %.0f ms; %d repeats so far\n",
				died.Format("15:04:05.000"), fault, o.job, first, all, o.repeated())
		}
		return err
	})
	if err == nil && fault != "hang" { // then only the shards with rows move
		err = x.awaitTakeover(ctx, survivor)
	}
	return errors.Join(err, mend())
}

// awaitHealth waits until sinks get complete rows, no source is left out, and one region owns all shards. It returns that region.
func (x *failover) awaitHealth(ctx context.Context, outputs []*surgeOutput) (owner int, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*startWithin)
	defer cancel()
	began := time.Now()
	err = workload.Await(ctx, "wait until both regions are healthy", func() (bool, error) {
		for _, o := range outputs {
			if lag := o.lag(ctx); lag > time.Second+time.Since(began)/10 { // a slow machine gets its figures too
				return false, fmt.Errorf("the complete rows of %s are %v old, at a load of %s", o.job, lag.Round(time.Millisecond), load())
			}
			for _, s := range x.sides {
				if shown, err := s.client.ShowJobBriefly(ctx, o.job); err != nil || shown.GetJob().GetOutage() != nil {
					return false, cmp.Or(err, fmt.Errorf("%s leaves out sources in %s", o.job, s.region))
				}
			}
		}
		var err error
		owner, err = x.soleOwner(ctx)
		return err == nil, err
	})
	return owner, err
}

// timeQueries measures the time from before an event is produced until a linearizable read has it, in each region.
func (x *failover) timeQueries(ctx context.Context, take time.Duration) error {
	const name, warmUp = "surge", 5 * time.Second // the brokers compile their code meanwhile
	if err := x.makeTopics(ctx, name+"-requests", name+"-pings"); err != nil {
		return err
	}
	if err := x.apply(ctx, newSurgeOutput(name, "every-region", x.partial[0]), name, 30*time.Second, time.Hour); err != nil {
		return err
	}
	defer x.drive(ctx, name)()
	var took [2][]float64
	began := time.Now()
	for n := 0; time.Since(began) < warmUp+take; n++ {
		clock.Sleep(ctx, rand.N(probeEvery)) // else all would meet the workers' flushes at the same phase
		asked := 0
		if n%10 == 0 {
			asked = 1
		}
		start := time.Now()
		err := x.sides[0].writeAndRead(ctx, name, x.sides[asked].client)
		if start.Sub(began) < warmUp {
			continue
		}
		if err != nil {
			return err
		}
		took[asked] = append(took[asked], workload.Millis(time.Since(start)))
	}
	fmt.Println("\n| ms | p50 | p90 | p99 | max | samples |\n|---|---|---|---|---|---|")
	printQuantiles("event to query, in its own region", took[0])
	printQuantiles("in the other region", took[1])
	_, err := x.sides[0].client.DeleteJob(ctx, name)
	return err
}
