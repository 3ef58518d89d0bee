package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
)

const (
	day = 24 * time.Hour
	// weekDays is the jobs' retention. A run has three such weeks: one in which the state grows, and two that are compared.
	weekDays, weeks = 7, 3
	// levelWithin is how much higher a gauge's mean may be in the third week than in the second. If nothing expired, it would be 1.67.
	levelWithin = 1.2
	// Every clickEvery-th view has a click, clickAfter later.
	clickEvery, clickAfter = 4, 5 * time.Second
	// A shard may have spareFiles, and one more for each bytesPerFile.
	spareFiles, bytesPerFile = 100, 8e6
	// agingWithin bounds each wait for the jobs.
	agingWithin = 10 * time.Minute
	// timingNoise is how much a duration's mean may rise beyond levelWithin, because short ones vary with the machine's load.
	timingNoise = 100 * time.Millisecond
)

// ageGauge is what must level off.
type ageGauge struct {
	name    string
	noise   float64 // the rise that is allowed beyond levelWithin
	samples [weeks][]float64
}

// aging is a run of `bench week`.
type aging struct {
	checkpoints
	start     time.Time     // of the first view
	every     time.Duration // between two views
	views     int64         // produced
	restarts  bool          // the node is killed once a day
	killedCPU time.Duration // what the killed processes have used
	gauges    []*ageGauge
}

// measureWeek feeds three weeks of event time to a job with short windows and to one with a join, with a retention of a week. It fails unless
// files, disk, memory and the times of checkpoints and restarts level off, and the last checkpoint restores the right results.
func measureWeek(ctx context.Context, args []string) error {
	f := flags("week")
	watershed, jobs := pathFlags(f)
	every := f.Duration("every", time.Second, "event time between two views")
	steps := f.Int("steps", 8, "parts in which a day is fed, each followed by a checkpoint")
	shards := f.Int("shards", 1, "how many shards")
	restarts := f.Bool("restarts", true, "kill and restart the node once a day; only a run without that can show a memory leak")
	_ = f.Parse(args) // exits by itself
	if *steps < 1 || *every < time.Millisecond || day%(*every*clickEvery*time.Duration(*steps)) != 0 {
		return fmt.Errorf("each of --steps must have a multiple of %d views", clickEvery)
	}
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	a := &aging{start: time.Now().Add(-(weeks*weekDays + 1) * day).Truncate(day), every: *every, restarts: *restarts}
	stop, err := a.startStore(ctx, dir)
	if err != nil {
		return err
	}
	defer stop()
	a.deployment, err = deployOn(ctx, *watershed, 1, *shards, "--checkpoints", a.url, "--memory", "512MiB", "--log-bytes", "16MiB")
	if err != nil {
		return err
	}
	defer a.stop()
	took, err := a.during(func() error { return a.live(ctx, *jobs, *steps) })
	if err != nil {
		return err
	}
	fmt.Printf("\n**%d days of event time**: %d views, %d shards on one node, %.0f s, %.0f CPU seconds, load %s\n\n", weeks*weekDays, a.views, *shards,
		took.wall.Seconds(), (took.cpu + a.killedCPU).Seconds(), load())
	level := a.printGauges()
	if a.restarts {
		fmt.Println("\nThe node was restarted once a day, which hides memory leaks. To look for those, run with --restarts=false.")
	}
	a.halt()
	fmt.Println("\n| the last checkpoint | seconds | | |\n|---|---|---|---|")
	if err := errors.Join(level, a.restore(ctx, *watershed, dir, func(endpoint string) error { return a.awaitResults(ctx, endpoint) })); err != nil {
		return err
	}
	fmt.Println("\nEverything levels off, and the restored node has the right results.")
	return nil
}

// live feeds all days, and ends with a checkpoint of the right results.
func (a *aging) live(ctx context.Context, jobs string, steps int) error {
	if err := a.makeTopics(ctx, "views", "clicks"); err != nil {
		return err
	}
	if _, err := measure(ctx, true, a.watershed, "job", "apply", filepath.Join(jobs, "week.sql"), "--endpoint", a.grpc[0]); err != nil {
		return err
	}
	for step := range weeks * weekDays * steps {
		if err := a.feed(ctx, int64(day/a.every)/int64(steps)); err != nil {
			return err
		}
		week, endsDay := step/steps/weekDays, (step+1)%steps == 0
		if a.restarts && endsDay { // before the checkpoint, whose flush would leave no log to replay
			if err := a.crash(ctx, week); err != nil {
				return fmt.Errorf("day %d: restart: %w", step/steps+1, err)
			}
		}
		if err := a.sample(ctx, week); err != nil {
			return fmt.Errorf("day %d: %w", step/steps+1, err)
		}
		if endsDay {
			a.printDay((step + 1) / steps)
		}
	}
	if err := a.awaitResults(ctx, a.grpc[0]); err != nil {
		return err
	}
	_, err := a.client.Checkpoint(ctx, "")
	return err
}

// feed produces more views and their clicks, and waits until both jobs have read them.
func (a *aging) feed(ctx context.Context, views int64) error {
	const recordsMetric = "watershed_job_records_total"
	at := func(view int64) int64 { return a.start.UnixMilli() + view*a.every.Milliseconds() }
	from, to, campaign := a.views, a.views+views, strings.Repeat("&utm_source=newsletter", 12)
	before, err := a.counter(ctx, recordsMetric) // a restart resets it
	if err != nil {
		return err
	}
	err = produce(ctx, a.kafka, "views", from, to, func(n int64) []byte {
		return fmt.Appendf(nil, `{"id":%d,"page":"/item/%d?visit=%x%s","ts":%d}`, n, n*7919%100_003, uint64(n)*0x9e3779b97f4a7c15, campaign, at(n))
	})
	if err != nil {
		return err
	}
	err = produce(ctx, a.kafka, "clicks", from/clickEvery, to/clickEvery, func(n int64) []byte {
		return fmt.Appendf(nil, `{"id":%d,"ts":%d}`, n*clickEvery, at(n*clickEvery)+clickAfter.Milliseconds())
	})
	if err != nil {
		return err
	}
	a.views = to
	ctx, cancel := context.WithTimeout(ctx, agingWithin)
	defer cancel()
	for range clock.Rounds(ctx, 200*time.Millisecond) {
		read, err := a.counter(ctx, recordsMetric)
		if err != nil || int64(read-before) >= 2*views+views/clickEvery {
			return err
		}
	}
	return fmt.Errorf("read %d views: %w", to, ctx.Err())
}

// awaitJoin waits until the stage after the join has caught up. A day passes in seconds here, so a node that is killed every day would
// otherwise fall further and further behind, and keep the join's records for that stage.
func (a *aging) awaitJoin(ctx context.Context) error {
	const trails = 5 * time.Minute // more than the join's reach and the watermark's delay
	want := a.start.Add(time.Duration(a.views-clickEvery)*a.every - trails)
	ctx, cancel := context.WithTimeout(ctx, agingWithin)
	defer cancel()
	for range clock.Rounds(ctx, 200*time.Millisecond) {
		watermark, err := a.counter(ctx, `watershed_job_watermark_timestamp_seconds{job_name="clicked"`)
		if err != nil || int64(watermark) >= want.Unix() {
			return err
		}
	}
	return fmt.Errorf("wait for the join to reach %v: %w", want, ctx.Err())
}

// crash kills the node, starts it again, and notes the time from the signal until it is ready.
func (a *aging) crash(ctx context.Context, week int) error {
	if err := a.awaitJoin(ctx); err != nil {
		return err
	}
	used, err := a.cpu()
	if err != nil {
		return err
	}
	a.killedCPU += used
	began := time.Now()
	pid, err := a.signal(0, syscall.SIGKILL)
	if err != nil {
		return err
	}
	if _, err := a.restart(ctx, 0, pid); err != nil {
		return err
	}
	a.noteTime(week, "ms from SIGKILL until ready", time.Since(began))
	return nil
}

// sample makes a checkpoint, and notes all gauges under a week. It fails if there are too many files.
func (a *aging) sample(ctx context.Context, week int) error {
	began := time.Now()
	made, err := a.client.Checkpoint(ctx, "")
	if err != nil {
		return err
	}
	a.noteTime(week, "ms for a checkpoint", time.Since(began))
	text, err := a.metrics(ctx, a.http[0])
	if err != nil {
		return err
	}
	onDisk, err := a.bytes()
	if err != nil {
		return err
	}
	of := func(name string) float64 {
		v, found := metric(text, name)
		if !found {
			err = fmt.Errorf("no metric %s", name)
		}
		return v
	}
	files, stored := of("watershed_shard_files"), of("watershed_shard_disk_bytes")
	a.note(week, "files of the stores", 1, files)
	a.note(week, "MB in the stores", 1e6, stored)
	a.note(week, "MB on disk, with logs and snapshots", 1e6, float64(onDisk))
	a.note(week, "MB in a checkpoint", 1e6, float64(made.GetBytes()))
	a.note(week, "MB resident", 1e6, of("process_resident_memory_bytes"))
	a.note(week, "MB of heap", 1e6, of("go_memstats_heap_inuse_bytes"))
	if most := float64(spareFiles*a.shards) + stored/bytesPerFile; files > most {
		return fmt.Errorf("%.0f MB lie in %.0f files, and %.0f are allowed", stored/1e6, files, most)
	}
	return err
}

func (a *aging) note(week int, name string, unit, value float64) {
	g := a.gauge(name)
	g.samples[week] = append(g.samples[week], value/unit)
}

func (a *aging) noteTime(week int, name string, took time.Duration) {
	a.note(week, name, float64(time.Millisecond), float64(took))
	a.gauge(name).noise = float64(timingNoise.Milliseconds())
}

// gauge returns the gauge of a name, which it adds if it is new.
func (a *aging) gauge(name string) *ageGauge {
	i := slices.IndexFunc(a.gauges, func(g *ageGauge) bool { return g.name == name })
	if i < 0 {
		i, a.gauges = len(a.gauges), append(a.gauges, &ageGauge{name: name})
	}
	return a.gauges[i]
}

// printDay tells of the progress on the standard error.
func (a *aging) printDay(days int) {
	fmt.Fprintf(os.Stderr, "day %d:", days)
	for _, g := range a.gauges {
		samples := g.samples[(days-1)/weekDays]
		fmt.Fprintf(os.Stderr, " %.0f %s;", samples[len(samples)-1], g.name)
	}
	fmt.Fprintln(os.Stderr)
}

// printGauges prints the table, and fails if a gauge still rises.
func (a *aging) printGauges() (err error) {
	fmt.Println("| mean (greatest) | first week | second | third | third to second |\n|---|---|---|---|---|")
	for _, g := range a.gauges {
		var means [weeks]float64
		fmt.Printf("| %s |", g.name)
		for week, samples := range g.samples {
			for _, v := range samples {
				means[week] += v / float64(len(samples))
			}
			fmt.Printf(" %.0f (%.0f) |", means[week], slices.Max(samples))
		}
		second, third := means[weeks-2], means[weeks-1]
		fmt.Printf(" %.2f |\n", third/second)
		if third > second*levelWithin+g.noise {
			err = errors.Join(err, fmt.Errorf("no level: %s", g.name))
		}
	}
	return err
}

// awaitResults waits until a node has counted each view and click of the last six days once.
func (a *aging) awaitResults(ctx context.Context, endpoint string) error {
	const days = weekDays - 1
	since := a.start.Add((weeks*weekDays - days) * day).UTC().Format(time.RFC3339)
	views := int64(days * day / a.every)
	ctx, cancel := context.WithTimeout(ctx, agingWithin)
	defer cancel()
	for job, want := range map[string]int64{"viewed": views, "clicked": views / clickEvery} {
		query := fmt.Sprintf("SELECT sum(n) FROM %s WHERE window_start >= '%s'", job, since)
		for {
			got, err := measure(ctx, false, a.watershed, "sql", "--output", "csv", "--endpoint", endpoint, query)
			if slices.Contains(strings.Fields(string(got.stdout)), strconv.FormatInt(want, 10)) {
				break
			}
			if !clock.Sleep(ctx, 3*time.Second) {
				return errors.Join(fmt.Errorf("%s gives %q, want %d", query, got.stdout, want), err)
			}
		}
	}
	return nil
}
