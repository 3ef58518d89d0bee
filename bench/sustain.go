package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/bench/internal/sustain"
	"github.com/watershed-db/watershed/bench/peers"
	"github.com/watershed-db/watershed/internal/lists"
)

// sustainRun is a run of `bench sustain`.
type sustainRun struct {
	testbed
	baseline      string
	consistent    []string // this build has a turn with each of these values of the option
	nodes, shards int      // nodes is 0 for the default of each job
	backends      []peers.Setting
	guarantee     string // Flink's
	jobs          []sustain.Job
	small         bool // many small jobs run after those
	scale         float64
	start         float64 // of each search, or 0
	steps         int
	fill          bool
	profiles      string // a folder, or ""

	step, warmUp, overload, within time.Duration

	brokerWarm bool // it has had a turn
}

// namedEngine is an engine with its name in the report.
type namedEngine struct {
	engine
	name   string
	onHeap bool // it has no room for a large state
}

// measureSustain measures sustainable throughput with full state, in builds of Watershed and in Flink. RESULTS.md has the method.
func measureSustain(ctx context.Context, args []string) error {
	r, err := parseSustainFlags(args)
	if err != nil {
		return err
	}
	return r.compareEngines(ctx)
}

func (r *sustainRun) compareEngines(ctx context.Context) (failed error) {
	if len(r.jobs) > 0 {
		r.brokerWarm = r.embedded
		failed = r.run(ctx, bothCompilers, r.table)
	}
	if r.small && ctx.Err() == nil { // on a new broker, so that their latency does not depend on which jobs have warmed it up
		r.brokerWarm = r.embedded
		failed = errors.Join(failed, r.run(ctx, quickCompiler, r.smallJobs))
	}
	if len(r.backends) > 0 {
		fmt.Printf("\nWatershed is exactly-once. Flink is %s.\n", strings.Join(append([]string{r.guarantee}, r.flinkOptions...), ", with "))
	}
	return failed
}

func parseSustainFlags(args []string) (*sustainRun, error) {
	r := &sustainRun{}
	f := r.flags("sustain")
	f.StringVar(&r.baseline, "baseline", "", "another binary of watershed, which runs in turn")
	consistent := f.String("consistent", "default", "default, true or false, with commas: this build runs each job with each of these values of the option")
	f.IntVar(&r.nodes, "nodes", 0, "Watershed's nodes (default 3; 1 for the large job)")
	f.IntVar(&r.shards, "shards", 2, "Watershed's shards, except for the small jobs; Flink's parallelism is 2")
	backends := f.String("flink", "heap,rocksdb", "Flink's state backends, with commas, or none")
	f.StringVar(&r.guarantee, "flink-guarantee", atLeastOnce, "at-least-once, with a checkpoint every 15 s, or exactly-once, with one every 500 ms")
	names := f.String("jobs", "", "some of "+strings.Join(lists.Map(sustain.Jobs, sustainName), ", ")+" and "+smallName+
		", with commas; all that suit the mode by default")
	f.Float64Var(&r.scale, "scale", 1, "a factor for the number of keys, and so for the size of the state")
	f.DurationVar(&r.step, "step", 3*time.Second, "for how long the events of each rate are timed")
	f.IntVar(&r.steps, "steps", 7, "of a search; fewer if they agree, and up to twice as many if they don't")
	f.Float64Var(&r.start, "start", 0, "the events a second of each search's first step (default: the rate at which the warm-up was drained)")
	f.DurationVar(&r.warmUp, "warm-up", 4*time.Second, "for how long a job gets bursts before its search; longer with a new JVM")
	f.DurationVar(&r.overload, "overload", 0, "after each search, give Watershed five times its sustained rate for so long")
	f.DurationVar(&r.within, "within", 2*time.Minute, "how long a job may take in an engine, beyond its search and overload; the large one gets five times that")
	f.BoolVar(&r.fill, "fill", false, "instead of searching, compare the CPU time for an event with full and nearly empty windows; leaves Flink out")
	f.StringVar(&r.profiles, "profiles", "", "a folder for CPU profiles of the nodes, which are taken in one more step at the sustained rate")
	_ = f.Parse(args) // exits by itself

	switch {
	case r.watershed == "":
		return nil, errors.New("--watershed is needed")
	case min(r.shards, r.steps) < 1 || r.nodes < 0 || r.start < 0 || r.scale <= 0 || min(r.step, r.within) <= 0 || min(r.warmUp, r.overload) < 0:
		return nil, errors.New("--nodes, --shards, --steps, --start, --scale and all durations must be positive")
	case r.guarantee != atLeastOnce && r.guarantee != exactlyOnce:
		return nil, fmt.Errorf("--flink-guarantee %s: expected %s or %s", r.guarantee, atLeastOnce, exactlyOnce)
	case r.fill && (r.overload > 0 || r.profiles != ""):
		return nil, errors.New("--overload and --profiles need a sustained rate: leave out --fill")
	}
	var err error
	r.consistent, err = chosen([]string{"default", "true", "false"}, *consistent, func(value string) string { return value })
	if err != nil {
		return nil, fmt.Errorf("--consistent: %w", err)
	}
	err = r.chooseJobs(*names)
	if err == nil && !r.embedded && !r.fill && *backends != "none" {
		r.backends, err = chosen(peers.Backends(), *backends, func(s peers.Setting) string { return s.Name })
	}
	return r, err
}

func sustainName(j sustain.Job) string { return j.Name }

func (r *sustainRun) chooseJobs(names string) error {
	jobs := lists.Map(sustain.Jobs, func(j sustain.Job) sustain.Job { return j.Scaled(r.scale) })
	if r.fill {
		jobs = lists.Map(lists.Filter(jobs, func(j sustain.Job) bool { return j.Fills }), sustain.Job.Growing)
	} else {
		jobs = append(lists.Filter(jobs, func(j sustain.Job) bool { return !j.Unsteady }), sustain.Job{Name: smallName})
	}
	jobs, err := chosen(jobs, names, sustainName)
	r.jobs = lists.Filter(jobs, func(j sustain.Job) bool { return j.Name != smallName })
	r.small = len(r.jobs) < len(jobs)
	return err
}

// builds returns the turns of this build, and then the baseline. All get the same deployment, which shares regionMiB unless it has flags.
func (r *sustainRun) builds(like watershedEngine) []namedEngine {
	like.broker, like.nodes = r.broker, cmp.Or(r.nodes, like.nodes, nodes)
	if like.flags == nil {
		like.flags = []string{"--memory", fmt.Sprint(regionMiB/like.nodes, "MiB")}
	}
	builds := lists.Map(r.consistent, func(value string) namedEngine {
		ours := like
		ours.binary = r.watershed
		if value == "default" {
			return namedEngine{engine: &ours, name: "Watershed"}
		}
		ours.consistent = value
		return namedEngine{engine: &ours, name: "Watershed with consistent = " + value}
	})
	if r.baseline != "" {
		like.binary = r.baseline
		builds = append(builds, namedEngine{engine: &like, name: "baseline"})
	}
	return builds
}

// flinks returns a Flink for each backend, with room for so many jobs at once. Slots divide RocksDB's memory, so none is spare.
func (r *sustainRun) flinks(jobs int) (engines []namedEngine, kill func()) {
	interval := "15s"
	if r.guarantee == exactlyOnce {
		interval = "500ms" // rows wait for the next checkpoint
	}
	options := []string{"execution.checkpointing.interval=" + interval, fmt.Sprint("taskmanager.numberOfTaskSlots=", 2*jobs)}
	var all []*flinkEngine
	for _, backend := range r.backends {
		flink := newFlinkEngine(filepath.Join(r.dir, backend.Name), r.guarantee, slices.Concat(backend.Options, options, r.flinkOptions))
		all, engines = append(all, flink), append(engines, namedEngine{flink, "Flink " + backend.Name, backend.Name == "heap"})
	}
	return engines, func() {
		for _, flink := range all {
			flink.kill()
		}
	}
}

// engines returns those that run a job, with this build first.
func (r *sustainRun) engines(job sustain.Job, flinks []namedEngine) []namedEngine {
	like := watershedEngine{shards: r.shards}
	if job.Large {
		like.nodes, like.flags = 1, []string{"--memory", fmt.Sprint(sustain.LargeMemory>>20, "MiB")}
		flinks = lists.Filter(flinks, func(e namedEngine) bool { return !e.onHeap })
	}
	return append(r.builds(like), flinks...)
}

// warmUpOf returns for how long an engine's next turn warms up, and notes that the broker has had one.
func (r *sustainRun) warmUpOf(e engine) time.Duration {
	brokerWarm := r.brokerWarm
	r.brokerWarm = true
	if flink, ok := e.(*flinkEngine); ok && !flink.running() {
		return newFlinkWarmUps * r.warmUp
	}
	if !brokerWarm {
		return newBrokerWarmUps * r.warmUp
	}
	return r.warmUp
}

// table gives each job to all engines in turn, and prints each line at once. A turn that fails does not stop the others.
func (r *sustainRun) table(ctx context.Context) (failed error) {
	flinks, kill := r.flinks(1)
	defer kill()
	title, table := fmt.Sprintf("**Sustainable throughput** in steps of %s", r.step), sustain.Table(sustain.SearchColumns)
	if r.fill {
		title, table = "**Full windows against nearly empty ones**", sustain.FillColumns
	}
	fmt.Printf("\n%s; scale: %g; shards: %d; real Kafka: %t; load %s\n\n%s", title, r.scale, r.shards, !r.embedded, load(), table.Head())
	overloads, overloadTable := "", sustain.Table(sustain.OverloadColumns)
	for _, job := range r.jobs {
		var ours sustain.Result
		for i, e := range r.engines(job, flinks) {
			turn := &sustainTurn{run: r, job: job, engine: e.engine, ours: ours, name: job.Name + "-" + strings.NewReplacer(" = ", "-", " ", "-").Replace(e.name)}
			cells, err := turn.measure(ctx)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil {
				turn.log("failed: %v", err)
				cells, failed = []string{"failed"}, errors.Join(failed, fmt.Errorf("%s: %w", turn.name, err))
			} else if i == 0 {
				ours = turn.result
			}
			fmt.Print(table.Line(job.Title, e.name, cells))
			if turn.overloadCells != nil {
				overloads += overloadTable.Line(job.Title, e.name, turn.overloadCells)
			}
		}
	}
	if overloads != "" {
		fmt.Printf("\n**Five times the sustained rate** for %s, and then half of it\n\n%s%s", r.overload, overloadTable.Head(), overloads)
	}
	return failed
}
