package edits

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
)

const (
	pollEvery = 300 * time.Millisecond
	patience  = time.Minute // for one condition
)

// Outcome is what has happened to one seed's job.
type Outcome struct {
	Ways       []Way // of each change: the last of AllWays that any of its inputs took
	Rows       int   // that were compared in the end
	Transcript string
}

// trial is the life of one seed's job.
type trial struct {
	*Deployment
	history
	Outcome
	job         string
	endpoint    string
	written     int                 // how many of the records are in Kafka
	starts      map[partition]int64 // Kafka has deleted the records before these
	snapshotted bool                // every account was written again since then

	serving  query
	state    state
	inexact  map[input]bool // its state is not that of the whole history
	boundary time.Time      // the serving query has the windows that end later

	frozen      frozenRows
	firstStored int // the events with lower ids have expired
}

// Play starts a seed's job, changes it, checks it and deletes it.
func (d *Deployment) Play(ctx context.Context, seed int) (Outcome, error) {
	return d.playWith(ctx, seed, (*trial).play)
}

func (d *Deployment) playWith(ctx context.Context, seed int, play func(*trial, context.Context) error) (Outcome, error) {
	index, round := kindOf(seed)
	random, kind := newDice(seed), kinds[index]
	t := &trial{
		Deployment: d, job: fmt.Sprint("seed", seed), endpoint: d.regions[pick(random, regions...)].grpc,
		history: history{dice: random, ends: map[partition]int64{}, now: epoch, duplicates: kind.shape.unique},
		serving: random.query(kind.shape), state: state{}, starts: map[partition]int64{}, inexact: map[input]bool{},
	}
	t.serving.narrow = round%2 == 1 // every other job of each kind
	t.note("%s:\n%s", kind.name, t.serving.sql(t.job))
	err := play(t, ctx)
	if err != nil {
		shown, _ := t.command(ctx, "show", t.job, "--output", "table")
		t.note("%s", shown)
	}
	_, deleteErr := t.command(ctx, "delete", t.job)
	return t.Outcome, errors.Join(err, deleteErr)
}

func (t *trial) play(ctx context.Context) error {
	steps := []func(context.Context) error{t.begin, t.endFirstPeriod, t.awaitRead, t.trim, t.rewriteAccounts, t.edit}
	if t.oneIn(3) {
		steps = append(steps, t.awaitRead, t.rewriteAccounts, t.edit)
	}
	return inOrder(ctx, append(steps, t.checkSinks)...)
}

func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) note(format string, args ...any) {
	t.Transcript += strings.TrimSpace(fmt.Sprintf(format, args...)) + "\n"
}

// command runs a subcommand of `watershed job`.
func (t *trial) command(ctx context.Context, args ...string) (string, error) {
	return t.cluster.Run(ctx, append([]string{"job"}, append(args, "--endpoint", t.endpoint)...)...)
}

// prepare creates the topic of a query's sink, and returns the name of its file.
func (t *trial) prepare(ctx context.Context, q query) (file string, err error) {
	if q.sink > 0 {
		err = t.createTopic(ctx, q.sinkTopic(t.job))
	}
	file = t.job + ".sql"
	return file, errors.Join(err, os.WriteFile(filepath.Join(t.cluster.Dir, file), []byte(q.sql(t.job)), 0o644))
}

func (t *trial) begin(ctx context.Context) error {
	file, err := t.prepare(ctx, t.serving)
	if err := errors.Join(err, t.createTopic(ctx, events.topic(t.job)), t.createTopic(ctx, accounts.topic(t.job))); err != nil {
		return err
	}
	if _, err := t.command(ctx, "apply", file); err != nil {
		return err
	}
	for account := range oldAccounts {
		t.change(account, "c")
	}
	t.traffic(80, 0, oldAccounts)
	return t.checkQueries(ctx)
}

// write gives the records before an index to Kafka and to the model.
func (t *trial) write(ctx context.Context, end int) error {
	batch := t.records[t.written:end]
	t.written = end
	for _, r := range batch {
		t.state[r] = t.serving.read(r)
	}
	return t.produce(ctx, t.job, batch)
}

// trim deletes the first records of each partition that the job reads, or all of them. Sometimes it spares a join's events, so that
// one input can be replayed while the other is copied.
func (t *trial) trim(ctx context.Context) error {
	inputs := t.serving.inputs()
	if len(inputs) > 1 && t.oneIn(4) {
		inputs = inputs[1:]
	}
	for _, p := range partitionsOf(inputs...) {
		t.starts[p] = min(1+t.Int64N(1+t.ends[p]*3/2), t.ends[p])
		if err := t.deleteRecords(ctx, t.job, p, t.starts[p]); err != nil {
			return err
		}
	}
	t.note("the partitions now begin at %v", t.starts)
	return nil
}

// shownJob is a part of what `job show` prints.
type shownJob struct {
	Generation  string
	SQL         string
	Parallelism int
	Generations []struct{ Name string }
	Sources     []struct {
		Region, Topic string
		Partition     int32
		Offset        int64
	}
	Additions []struct{ Cutover map[string]int64 }
}

func (t *trial) show(ctx context.Context) (shown shownJob, err error) {
	out, err := t.command(ctx, "show", t.job, "--output", "jsonl")
	if err == nil {
		err = json.Unmarshal([]byte(out), &shown)
	}
	return shown, err
}

// await returns the last error of a check that does not come to pass.
func await(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		if err := check(); err == nil || ctx.Err() != nil {
			return err
		}
		clock.Sleep(ctx, pollEvery)
	}
}

// awaitRead writes all records, and waits until the job has read them.
func (t *trial) awaitRead(ctx context.Context) error {
	if err := t.write(ctx, len(t.records)); err != nil {
		return err
	}
	return await(ctx, func() error {
		shown, err := t.show(ctx)
		read := map[partition]int64{}
		for _, s := range shown.Sources {
			read[partition{t.inputOf(s.Topic), s.Region, s.Partition}] = s.Offset
		}
		for _, p := range partitionsOf(t.serving.inputs()...) {
			if err == nil && read[p] != t.ends[p] {
				err = fmt.Errorf("the job has read %d of the %d records of %s", read[p], t.ends[p], p.name(t.job))
			}
		}
		return err
	})
}

func (t *trial) inputOf(topic string) input { return input(strings.TrimPrefix(topic, t.job+"-")) }

func (t *trial) expected() expectation {
	return expectation{query: t.serving, rows: t.state.result(t.serving, t.records), after: t.boundary, until: endOfTime}
}

// checkQueries writes all records, and waits until each region has the model's rows.
func (t *trial) checkQueries(ctx context.Context) error {
	if err := t.write(ctx, len(t.records)); err != nil {
		return err
	}
	want := t.expectedInQueries()
	for name, r := range t.regions {
		err := await(ctx, func() error {
			lines, err := r.query(ctx, t.job)
			if err != nil {
				return err
			}
			return want.check(lines)
		})
		if err != nil {
			return fmt.Errorf("a query in %s: %w", name, err)
		}
	}
	return nil
}

// checkRun compares the model's rows with those of the serving query's file over the whole history, if they should be equal.
func (t *trial) checkRun(ctx context.Context, file string) error {
	args := []string{"run", "--strict", "--job", file, "--record-time", "2030-01-01T00:00:00Z"}
	for i, p := range partitionsOf(t.serving.inputs()...) {
		if t.inexact[p.input] {
			return nil
		}
		var lines bytes.Buffer
		for _, r := range lists.Filter(t.records, func(r *record) bool { return r.partition == p }) {
			if err := json.NewEncoder(&lines).Encode(r.value()); err != nil {
				return err
			}
		}
		path := filepath.Join(t.cluster.Dir, fmt.Sprintf("%s-%d.jsonl", t.job, i))
		if err := os.WriteFile(path, lines.Bytes(), 0o644); err != nil {
			return err
		}
		args = append(args, "--input", fmt.Sprintf("%s/%s=%s", p.region, p.input.topic(t.job), path))
	}
	lines, err := t.cluster.Run(ctx, args...)
	if err != nil {
		return err
	}
	if err := t.expected().check(lines); err != nil {
		return fmt.Errorf("watershed run: %w", err)
	}
	return nil
}

// checkSinks closes the windows, and waits for their rows in each region's topic.
func (t *trial) checkSinks(ctx context.Context) error {
	if t.serving.freezes {
		if err := t.nextPeriod(ctx); err != nil {
			return err
		}
	}
	closed := t.closeWindows()
	if err := t.checkQueries(ctx); err != nil {
		return err
	}
	want := t.expectedInSink()
	want.until = closed
	t.Rows = len(want.texts(want.rows))
	if t.serving.sink == 0 {
		return nil
	}
	for name, r := range t.regions {
		if err := r.awaitSink(ctx, t.serving.sinkTopic(t.job), want); err != nil {
			return fmt.Errorf("the sink in %s: %w", name, err)
		}
	}
	return nil
}
