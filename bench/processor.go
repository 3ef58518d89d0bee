package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/remote"
	"github.com/watershed-db/watershed/processor/sheet"
)

// language is one in which examples/processors has the function zone.
type language struct {
	name  string
	serve []string
	bare  []string // prints the nanoseconds of processor time that a record takes in a loop without Watershed
}

// The loops call the function with three columns of numbers, and keep what it gives: the least that a program of one's own does.
const (
	barePython = `
import random, sys, time
from zones import zone
n = 4000
columns = [[random.uniform(-90, 90) for _ in range(n)] for _ in range(3)]
rounds = int(sys.argv[1]) // n
began = time.process_time()
for _ in range(rounds):
    rows = []
    for lat, lon, fare in zip(*columns):
        rows.append(zone(lat, lon, fare))
print((time.process_time() - began) * 1e9 / rounds / n)`
	bareNode = `
import { zone } from "./zones.js";
const n = 4000;
const [lat, lon, fare] = [0, 1, 2].map(() => Float64Array.from({ length: n }, () => Math.random() * 180 - 90));
const rounds = Math.floor(Number(process.argv[1]) / n);
const began = process.cpuUsage();
for (let round = 0; round < rounds; round++) {
  const rows = [];
  for (let i = 0; i < n; i++) rows.push(zone({ lat: lat[i], lon: lon[i], fare: fare[i] }));
}
const used = process.cpuUsage(began);
console.log(((used.user + used.system) * 1e3) / rounds / n);`
	// A source file can't call what a jar does not export, so this has a copy of the function. A tenth of the rounds warms up.
	bareJava = `
import java.util.*;
class Bare {
  record Zone(String zone, double net) {}
  static Zone zone(double lat, double lon, double fare) {
    return fare <= 0 ? null : new Zone((long) Math.floor(lat * 10) + ":" + (long) Math.floor(lon * 10), Math.floor(fare * 90) / 100);
  }
  static List<Zone> rows;
  static long run(double[] c, long rounds) {
    for (long round = 0; round < rounds; round++) {
      rows = new ArrayList<>();
      for (int i = 0; i < c.length; i += 3) rows.add(zone(c[i], c[i + 1], c[i + 2]));
    }
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos();
  }
  public static void main(String[] args) {
    int n = 4000;
    double[] columns = new Random().doubles(3 * n, -90, 90).toArray();
    long rounds = Long.parseLong(args[0]) / n, began = run(columns, rounds / 10);
    System.out.println((run(columns, rounds) - began) / (double) (rounds * n));
  }
}`
)

// measureProcessors compares what a record costs a processor with what it costs the function alone, and measures the delay that it adds.
func measureProcessors(ctx context.Context, args []string) error {
	f := flags("processor")
	records := f.Int("records", 2_000_000, "records a round")
	rounds := f.Int("rounds", 5, "")
	steadily := f.Duration("for", 3*time.Second, "how long a round measures delays")
	only := f.String("only", "", "Python, TypeScript, Java or Go")
	binary := f.String("go", "", "examples/processors/zones, where it is built already")
	f.Parse(args)
	if err := os.Chdir("examples/processors"); err != nil {
		return fmt.Errorf("to be run from the root of the repository: %w", err)
	}
	folder, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	javaFile := filepath.Join(folder, "Bare.java")
	if err := os.WriteFile(javaFile, []byte(bareJava), 0o600); err != nil {
		return err
	}
	if *binary == "" {
		*binary = filepath.Join(folder, "zones")
		if out, err := exec.CommandContext(ctx, "go", "build", "-o", *binary, "./zones").CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
	}
	defer runtime.KeepAlive(make([]byte, 64<<20)) // a node's ballast: its collector runs as seldom
	count := strconv.Itoa(*records)
	languages := []language{
		{"Python", []string{"python3", "-m", "watershed_processor", "zones.py"}, []string{"python3", "-c", barePython, count}},
		{"TypeScript", []string{"node", "zones.js"}, []string{"node", "--input-type=module", "-e", bareNode, count}},
		{"Java", []string{"target/zones.jar"}, []string{"java", "-XX:+UseSerialGC", javaFile, count}},
		{"Go", []string{*binary}, []string{os.Args[0], "zones", count}},
	}
	fmt.Printf("load %s, %d records, %d rounds\n", load(), *records, *rounds)
	fmt.Println("| | bare loop | over gRPC | of the bare loop | half load | records a batch | delay, p50 ms | p99 ms | time stolen by the host |")
	for _, l := range languages {
		if *only != "" && *only != l.name {
			continue
		}
		if err := l.measure(ctx, *records, *rounds, *steadily); err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
	}
	return nil
}

// rate returns, for each round, the million records per second and core of the bare loop and of the processor.
func (l language) rate(ctx context.Context, records, rounds int) (bare, served, share []float64, _ error) {
	for range rounds {
		u, err := measure(ctx, false, l.bare[0], l.bare[1:]...)
		if err != nil {
			return nil, nil, nil, err
		}
		alone, err := strconv.ParseFloat(strings.TrimSpace(string(u.stdout)), 64)
		if err != nil {
			return nil, nil, nil, err
		}
		var took [2]time.Duration
		for i, n := range []int{records / 10, records} {
			if took[i], err = serve(l.serve, func(c *caller) error { return c.flood(ctx, n) }); err != nil {
				return nil, nil, nil, err
			}
		}
		each := float64(took[1]-took[0]) / (0.9 * float64(records)) // without the start
		bare, served, share = append(bare, 1e3/alone), append(served, 1e3/each), append(share, 100*alone/each)
	}
	return bare, served, share, nil
}

// measure prints a language's row.
func (l language) measure(ctx context.Context, records, rounds int, steadily time.Duration) error {
	bare, served, share, err := l.rate(ctx, records, rounds)
	if err != nil {
		return err
	}
	var offered, batch, p50, p99, stolen []float64
	_, err = serve(l.serve, func(c *caller) error {
		for round := -1; round < rounds; round++ { // the first one warms up: the process starts, and Node.js compiles
			capacity, err := c.capacity(ctx)
			if err != nil {
				return err
			}
			before := stolenTime()
			delays, calls, err := c.steady(ctx, capacity/2, steadily)
			if err != nil {
				return err
			}
			if round < 0 {
				continue
			}
			offered = append(offered, capacity/2e6)
			batch, stolen = append(batch, float64(sampleEvery*len(delays)/calls)), append(stolen, 100*(stolenTime()-before).Seconds()/steadily.Seconds())
			p50, p99 = append(p50, workload.Quantile(delays, 0.5)), append(p99, workload.Quantile(delays, 0.99))
		}
		return nil
	})
	if err != nil {
		return err
	}
	fmt.Printf("| %s | %v | %v | %v%% | %.2f | %.0f | %v | %v | %v%% |\n", l.name, spreadOf(bare), spreadOf(served), spreadOf(share), spreadOf(offered).median,
		spreadOf(batch).median, spreadOf(p50), spreadOf(p99), spreadOf(stolen))
	return nil
}

// stolenTime returns how long the cores of a virtual machine have waited for their host, where Linux tells it. Delays include that time.
func stolenTime() time.Duration {
	var other, ticks time.Duration
	stat, _ := os.ReadFile("/proc/stat")
	_, _ = fmt.Sscanf(string(stat), "cpu %d %d %d %d %d %d %d %d", &other, &other, &other, &other, &other, &other, &other, &ticks)
	return ticks * 10 * time.Millisecond
}

// caller asks the function as a worker does for one input: through processor/remote, one poll at a time.
type caller struct {
	functions *remote.Processor
	process   *plan.Process
	asked     *sheet.Sheet
	records   [][3]crdt.Value // of a full poll
}

// serve starts a processor as a node does, and returns the processor time that it took in all.
func serve(command []string, use func(*caller) error) (time.Duration, error) {
	file, err := os.ReadFile("zones.yaml")
	if err != nil {
		return 0, err
	}
	j, err := job.LoadJob("zones.yaml", file)
	if err != nil {
		return 0, err
	}
	c := &caller{process: j.Last().Inputs[0].Process, records: make([][3]crdt.Value, sheet.MaxBatch)}
	takes, _ := processor.SheetFields(c.process)
	c.asked = sheet.NewFor(takes, len(c.records))
	for i := range c.records {
		for k := range c.records[i] {
			c.records[i][k] = crdt.Float(rand.Float64()*180 - 90)
		}
	}
	before := spent(syscall.RUSAGE_CHILDREN)
	c.functions = remote.Start(remote.Config{Command: command, Env: append(os.Environ(), remote.Usual...), Background: true,
		Output: func(line string) { fmt.Fprintln(os.Stderr, line) }})
	err = use(c)
	c.functions.Close()
	return spent(syscall.RUSAGE_CHILDREN) - before, err
}

// ask returns when the answer to so many records has come and is checked.
func (c *caller) ask(ctx context.Context, records int) error {
	c.asked.Reset()
	for i := range records {
		c.asked.Append(c.records[i][:])
	}
	_, err := c.functions.Call(ctx, c.process, c.asked)
	return err
}

// flood asks about records in full polls, as fast as they are answered.
func (c *caller) flood(ctx context.Context, records int) error {
	for ; records > 0; records -= len(c.records) {
		if err := c.ask(ctx, min(records, len(c.records))); err != nil {
			return err
		}
	}
	return nil
}

// capacity returns how many records a second are answered in full polls, over half a second.
func (c *caller) capacity(ctx context.Context) (float64, error) {
	began, records := time.Now(), 0
	for ; time.Since(began) < time.Second/2; records += len(c.records) {
		if err := c.ask(ctx, len(c.records)); err != nil {
			return 0, err
		}
	}
	return float64(records) / time.Since(began).Seconds(), nil
}

const sampleEvery = 100 // records

// steady lets records arrive at a rate, whether the function keeps up or not. Each poll has those that have arrived. It returns, sorted, the
// milliseconds from arrival to answer of a sample of the records, and the number of calls.
func (c *caller) steady(ctx context.Context, rate float64, length time.Duration) (delays []float64, calls int, err error) {
	total := int(rate * length.Seconds())
	delays = make([]float64, 0, total/sampleEvery+1)
	began := time.Now()
	for done := 0; done < total; {
		n := min(int(time.Since(began).Seconds()*rate)+1-done, len(c.records), total-done)
		if n == 0 {
			continue // for a microsecond or two
		}
		if err := c.ask(ctx, n); err != nil {
			return nil, 0, err
		}
		now := time.Since(began).Seconds()
		for done, calls = done+n, calls+1; len(delays)*sampleEvery < done; {
			delays = append(delays, 1e3*(now-float64(len(delays)*sampleEvery)/rate))
		}
	}
	slices.Sort(delays)
	return delays, calls, nil
}

// bareZones is the loop in Go, with the function of examples/processors/zones.
func bareZones(_ context.Context, args []string) error {
	records, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	type row struct {
		zone string
		net  float64
	}
	columns := make([][3]float64, 4_000)
	for i := range columns {
		columns[i] = [3]float64{rand.Float64()*180 - 90, rand.Float64()*180 - 90, rand.Float64()*180 - 90}
	}
	rounds := records / len(columns)
	began := spent(syscall.RUSAGE_SELF)
	kept := 0
	for range rounds {
		var rows []row
		for _, c := range columns {
			if c[2] > 0 {
				rows = append(rows, row{fmt.Sprintf("%d:%d", int(math.Floor(c[0]*10)), int(math.Floor(c[1]*10))), math.Floor(c[2]*90) / 100})
			}
		}
		kept += len(rows)
	}
	if kept == 0 {
		return errors.New("no rows")
	}
	fmt.Println(float64(spent(syscall.RUSAGE_SELF)-began) / float64(rounds*len(columns)))
	return nil
}
