package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	processor "github.com/watershed-db/watershed/processor/sdk/go"
)

type drawInput struct {
	ID string
	N  int64
}

type drawOutput struct {
	ID      string
	Luck    int64
	Version int64
}

// drawing is a function that never answers the same, and whose process ends in the middle of batches. It gives two rows for a number, none for
// multiples of 7, and refuses those of 11.
func drawing(version int) processor.Function {
	called := 0
	return processor.FlatMap(fmt.Sprint("draw", version), 1, func(in drawInput) ([]drawOutput, error) {
		if called++; called == 1500 || in.N == deadly {
			os.Exit(9)
		}
		switch {
		case in.N%7 == 0:
			return nil, nil
		case in.N%11 == 0:
			return nil, errors.New("a multiple of 11")
		}
		luck := rand.Int64()
		return []drawOutput{{in.ID, luck, int64(version)}, {in.ID, luck, int64(version)}}, nil
	})
}

const drawsPipe = `name: draws
from: {topic: lots, format: json, idle_after: 1s}
process: {call: numbers.draw1, version: 1, takes: {$id: text, n: int}, gives: {id: text, luck: int, version: int}}
keep: [ts, n]
to: {topic: drawn}
side_outputs: {invalid: {topic: undrawn}}
`

// drawnJob closes its windows only when the partitions that get nothing are idle.
const drawnJob = `name: drawn
sources:
  - {topic: drawn, format: json, time: {field: ts, unit: ms}, idle_after: 1s, key: {all: "1"}, aggregates: {rows: count()}}
window: {tumbling: 1s}
`

// pipeKillsEnv is how many nodes the tests of pipes kill, if not two.
const pipeKillsEnv = "WATERSHED_PIPE_KILLS"

// Processors and nodes are killed while a pipe runs, and its function is changed. Each record's rows are in the topic once,
// in order, and a job behind the pipe has them all and none late.
func TestAPipeWritesEachRowOnceThroughKills(t *testing.T) {
	t.Parallel()
	pipeThroughKills(t)
}

// This test is the same as a series, which jepsen/processors.sh runs.
func TestAPipeWritesEachRowOnceOnRealKafka(t *testing.T) {
	if os.Getenv(pipeKillsEnv) == "" {
		t.Skipf("a series of its own: %s is how many nodes it kills", pipeKillsEnv)
	}
	_, flags := realKafkaOf(t.Context(), t, east)
	pipeThroughKills(t, flags...)
}

func pipeThroughKills(t *testing.T, flags ...string) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	kills, err := strconv.Atoi(os.Getenv(pipeKillsEnv))
	if err != nil {
		kills = 2
	}
	d := startDev(t, filepath.Join(t.TempDir(), "deployment"), append(flags, "--regions", east, "--nodes", "3", "--shards", "2", "--partitions", "4",
		"--pipe", writeJob(t, drawsPipe), "--job", writeJob(t, drawnJob), "--processor", self)...)
	cl, err := kgo.NewClient(kgo.SeedBrokers(d.Regions[east].Kafka...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics("drawn", "undrawn"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	const perRound = 6000
	total := 0
	produce := func(n int) {
		var records []*kgo.Record
		for ; len(records) < n; total++ { // the last partition gets nothing
			records = append(records, &kgo.Record{Topic: "lots", Partition: int32(total % 3), Value: fmt.Appendf(nil, `{"ts":%d,"n":%d}`, total, total)})
		}
		if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for round := range kills {
		produce(perRound)
		d.kill(east, round%3)
		d.restart(east, round%3)
	}
	d.until(east, "pipe", "apply", writeJob(t, strings.Replace(drawsPipe, "draw1", "draw2", 1)))
	produce(perRound)
	rows, err := kgo.NewClient(kgo.SeedBrokers(d.Regions[east].Kafka...), kgo.ConsumeTopics("drawn"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	await(t, settleWithin, "a row of the new function", func() (bool, string) { // workers hear of it after the command has answered
		produce(3)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return slices.ContainsFunc(rows.PollFetches(ctx).Records(), func(r *kgo.Record) bool { return bytes.Contains(r.Value, []byte(`"version":2`)) }), "none"
	})
	want := drawnCounts(total)
	await(t, settleWithin, "the pipe to be through", func() (bool, string) {
		got, said := countsAt(t, "pipe", "draws", d.endpoint(east)...)
		return got == want, fmt.Sprintf("%+v, want %+v: %s", got, want, said)
	})
	readDrawn(t, cl, want)
	await(t, settleWithin, "the job to have all rows, and a window to close", func() (bool, string) {
		got, said := countsAt(t, "job", "drawn", d.endpoint(east)...)
		closed := watershed(t, nil, append([]string{"query", "drawn", "--closed", "--output", "jsonl"}, d.endpoint(east)...)...).stdout
		return got == counts{Counted: 2 * want.Written} && len(closed) > 0, fmt.Sprintf("%+v: %s", got, said)
	})
	pipesAreNoJobs(t, d.deployment)
}

// counts is what became of the records of a job or a pipe.
type counts struct{ Written, Counted, Filtered, Invalid, Late int }

func drawnCounts(records int) (c counts) {
	for n := range records {
		switch {
		case n%7 == 0:
			c.Filtered++
		case n%11 == 0:
			c.Invalid++
		default:
			c.Written++
		}
	}
	return c
}

// countsAt adds up what `job show` or `pipe show` says of all sources.
func countsAt(t testing.TB, kind, name string, endpoint ...string) (sum counts, said string) {
	r := watershed(t, nil, append([]string{kind, "show", name, "--output", "jsonl"}, endpoint...)...)
	var shown struct{ Sources []counts }
	if err := json.Unmarshal(r.stdout, &shown); err != nil {
		return sum, fmt.Sprintf("%v: %s", err, r.stderr)
	}
	for _, s := range shown.Sources {
		sum = counts{sum.Written + s.Written, sum.Counted + s.Counted, sum.Filtered + s.Filtered, sum.Invalid + s.Invalid, sum.Late + s.Late}
	}
	return sum, string(r.stdout)
}

// readDrawn reads what the pipe has written. A record's rows must follow those of the record before it, and be of one answer.
func readDrawn(t *testing.T, cl *kgo.Client, want counts) {
	ctx, cancel := context.WithTimeout(t.Context(), settleWithin)
	defer cancel()
	type row struct {
		drawOutput
		N int64
	}
	last, aside, rows, newer := map[int32]row{}, map[string]bool{}, 0, 0
	for rows < 2*want.Written || len(aside) < want.Invalid {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%d rows and %d records aside; want %+v", rows, len(aside), want)
		}
		for _, rec := range fetches.Records() {
			if rec.Topic == "undrawn" {
				if aside[string(rec.Value)] || !strings.Contains(header(rec, "reason"), "a multiple of 11") {
					t.Fatalf("%s is aside twice, or because %s", rec.Value, header(rec, "reason"))
				}
				aside[string(rec.Value)] = true
				continue
			}
			var r row
			err, before := json.Unmarshal(rec.Value, &r), last[rec.Partition]
			follows := r.N > before.N
			if header(rec, "row") == "1" {
				follows = r == before
			}
			if err != nil || !follows || r.ID != fmt.Sprintf("%s/lots/0/%d/%d", east, rec.Partition, r.N/3) {
				t.Fatalf("%s, row %s, follows %+v in partition %d (%v)", rec.Value, header(rec, "row"), before, rec.Partition, err)
			}
			last[rec.Partition], rows, newer = r, rows+1, newer+int(r.Version-1)
		}
	}
	quiet, done := context.WithTimeout(ctx, time.Second)
	defer done()
	if more := cl.PollFetches(quiet).NumRecords(); more > 0 || rows != 2*want.Written || newer == 0 {
		t.Errorf("%d rows and %d more, %d of the new function; want %d", rows, more, newer, 2*want.Written)
	}
}

// pipesAreNoJobs: the commands of one kind leave the other alone, and say which to use.
func pipesAreNoJobs(t *testing.T, d *deployment) {
	run := func(args ...string) result { return watershed(t, nil, append(args, d.endpoint(east)...)...) }
	changed := func(pairs ...string) string { return writeJob(t, strings.NewReplacer(pairs...).Replace(drawsPipe)) }
	run("job", "delete", "draws").refused(t, 1, "watershed pipe delete draws")
	run("pipe", "delete", "drawn").refused(t, 1, "watershed job delete drawn")
	run("query", "draws").refused(t, 1, "read its output from topic drawn")
	run("pipe", "apply", changed("version: 1", "version: 2")).refused(t, 1, "can't call numbers.draw1")
	run("pipe", "apply", changed("topic: drawn", "topic: other")).refused(t, 1, "to.topic changed")
	run("pipe", "apply", changed("name: draws", "name: drawn")).refused(t, 1, "can't share a name")
	run("pipe", "apply", changed("name: draws", "name: back", "topic: drawn", "topic: lots", "topic: lots", "topic: drawn")).refused(t, 1, "would form a cycle")
	if jobs, pipes := string(run("job", "list").stdout), string(run("pipe", "list").stdout); strings.Contains(jobs, `"job":"draws"`) || !strings.Contains(pipes, "draw2") {
		t.Errorf("jobs: %s\npipes: %s", jobs, pipes)
	}
	must(t, append([]string{"pipe", "delete", "draws"}, d.endpoint(east)...)...)
	await(t, settleWithin, "the pipe to be gone", func() (bool, string) {
		said := string(run("pipe", "show", "draws").stderr)
		return strings.Contains(said, `there is no pipe "draws"`), said
	})
}
