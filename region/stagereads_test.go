package region

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// histogramJob counts the keys that have each number of records. Its last stage fails on a key with three.
const histogramJob = `name: toy
stages:
  records:
    sources: [{topic: events, format: json, time: {field: ts, unit: ms}, max_future: 1s, key: [k]}]
    select: {v: "decimal(v, 2)"}
  counts:
    sources: [{stage: records, key: [k], aggregates: {n: count(), s: sum(v)}}]
sources: [{stage: counts, where: "div(6, 3 - n) != 0", key: [n], aggregates: {keys: count(), total: sum(s)}}]
allowed_lateness: 5s
retention: 1h
`

// histograms starts regions with one partition each, and returns a worker for each. The first region can recount.
func histograms(t *testing.T, regions ...string) (cs []*cluster, ws []*handWorker) {
	return byHand(t, histogramJob, regions...)
}

// byHand is histograms for any job of the topic events.
func byHand(t *testing.T, file string, regions ...string) (cs []*cluster, ws []*handWorker) {
	j, err := job.LoadJob("toy", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	logs := map[string]*memoryLog{}
	for _, region := range regions {
		logs[region] = &memoryLog{job: j, start: 5}
	}
	cs = newClustersWith(t, 1, 2, func(o *Options) { o.Parts.Reread = logs[o.Config.Region] }, regions...)
	for _, c := range cs {
		c.logs.partitions.Store(1)
	}
	id := cs[0].apply(0, file).GetJob().GetGeneration()
	for i, c := range cs {
		ws = append(ws, newHandWorker(c, id, logs[regions[i]]))
	}
	return cs, ws
}

// send writes a record for each key, and flushes to both shards.
func (w *handWorker) send(time int64, keys ...string) {
	w.write(time, keys...)
	w.flush(0)
	w.flush(1)
}

// stagedRow prints a row without the name of a selected one.
func stagedRow(r *watershedv1.Row) string {
	values := lists.Map(append(r.GetKey()[:1:1], r.GetValues()...), func(m *watershedv1.Value) string {
		v, _ := apivalue.Read(m)
		return string(v.AppendJSON(nil))
	})
	if r.GetRetracted() {
		values = append(values, "gone")
	}
	return fmt.Sprint(r.GetWindowEndMs(), values)
}

func awaitStage(t *testing.T, c *client.Client, s *watershedv1.Selection, want string) (states []*watershedv1.ShardState) {
	t.Helper()
	until(t, "the rows of "+s.String(), func(ctx context.Context) error {
		scan, err := c.Scan(ctx, &watershedv1.ScanRequest{Selection: s})
		if err != nil {
			return err
		}
		defer scan.Close()
		var rows []string
		for scan.Next() {
			rows = append(rows, stagedRow(scan.Row()))
		}
		if got := strings.Join(rows, " "); scan.Err() == nil && got != want {
			return fmt.Errorf("\n got %s\nwant %s", got, want)
		}
		states = scan.Summary().GetShards()
		return scan.Err()
	})
	return states
}

func TestEachStageOfAJobCanBeRead(t *testing.T) {
	t.Parallel()
	cs, ws := histograms(t, "a")
	c := cs[0].auditClient()
	ws[0].send(500, "p", "q", "q", "r", "s", "s", "s")
	ws[0].send(1500, "p")
	until(t, "the last stage's watermark, without points", func(context.Context) error {
		states := awaitStage(t, c, &watershedv1.Selection{Job: "toy"}, "1000 [1 2 4.00] 1000 [2 1 4.00] 2000 [1 1 2.00]")
		if slices.ContainsFunc(states, func(s *watershedv1.ShardState) bool { return len(s.GetPoints()) > 0 || s.GetWatermarkMs() != 1000 }) {
			return fmt.Errorf("the rows reflect %v", states)
		}
		return nil
	})
	awaitStage(t, c, &watershedv1.Selection{Job: "toy", Stage: "counts", Key: filter("q", true)}, `1000 ["q" 2 4.00]`)
	got, err := c.Get(t.Context(), &watershedv1.Selection{Job: "toy", Stage: "records", Key: filter("p", false)})
	if rows := fmt.Sprint(lists.Map(got.GetRows(), stagedRow)); err != nil || rows != `[1000 ["p" 2.00] 2000 ["p" 2.00]]` {
		t.Errorf("a select's rows by their source's key: %s, %v", rows, err)
	}
	cs[0].expectSQL(cs[0].prepareSQL("SELECT n, total FROM toy WHERE n IN (2, 7)"), "[2,4.00]")

	for want, s := range map[string]*watershedv1.Selection{
		"its stages are: records, counts": {Stage: "count"},
		"can't wait for points":           {Seen: []*watershedv1.SourcePoint{{Region: "a", Topic: "events", Offset: 6}}},
		"does not support complete":       {Complete: &watershedv1.Completeness{ToMs: 1000, WaitMs: 100}},
	} {
		s.Job = "toy"
		_, _, err := cs[0].scan(0, &watershedv1.ScanRequest{Selection: s, Top: 1, By: "keys"})
		wantRefusal(t, err, codes.InvalidArgument, want)
	}

	shown, err := c.ShowJob(t.Context(), "toy")
	const leftOut = `rows of the stage counts that are left out because an expression fails: 1, as found in a; one is k="s" in the window that ends at`
	if warnings := strings.Join(shown.GetJob().GetWarnings(), "\n"); err != nil || !strings.Contains(warnings, leftOut) {
		t.Fatalf("%v, and the warnings %s", err, warnings)
	}
	stages := lists.Map(shown.GetShards()[0].GetStages(), func(s *watershedv1.StageState) string { return fmt.Sprint(s.Name, " ", s.WatermarkMs, " ", s.Fed) })
	if got := strings.Join(stages, ", "); got != "records 1500 true, counts 1500 true,  1000 true" {
		t.Errorf("the stages: %s", got)
	}
	awaitAtLeast(t, cs, "watershed_job_left_out_rows", 1)
}

func TestAWatchOfALaterStageRetractsWhatVanishesUnderARisingRevision(t *testing.T) {
	t.Parallel()
	cs, ws := histograms(t, "a")
	c := cs[0].auditClient()
	ws[0].send(500, "p", "q")
	ws[0].send(1500, "p")
	awaitStage(t, c, &watershedv1.Selection{Job: "toy"}, "1000 [1 2 4.00] 2000 [1 1 2.00]")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	ones := []*watershedv1.KeyFilter{{Name: "n", Value: textOf("1")}}
	watch, err := c.Watch(ctx, &watershedv1.Selection{Job: "toy", Key: ones}, func(err error) { t.Errorf("the watch is cut: %v", err) })
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Close()
	revision := uint64(2) // the rows that were merged at first
	for _, step := range [][2]string{{"p", "1000 [1 1 2.00]"}, {"q", "1000 [1 gone]"}} {
		ws[0].send(600, step[0])
		for seen := ""; seen != step[1]; seen = stagedRow(watch.Row()) {
			if !watch.Next() {
				t.Fatalf("no %s: %v", step[1], watch.Err())
			}
		}
		if watch.Row().GetRevision() <= revision {
			t.Fatalf("%s has the revision %d, after %d", step[1], watch.Row().GetRevision(), revision)
		}
		revision = watch.Row().GetRevision()
	}
}

func TestAnAuditComparesLaterStagesWhereTheyAreFinal(t *testing.T) {
	t.Parallel()
	cs, ws := histograms(t, "a", "b")
	ws[0].send(500, "p", "q")
	ws[1].send(600, "q")
	for _, w := range ws {
		w.send(4500, "p")
		w.send(6500, "p")
	}
	for _, c := range cs {
		awaitStage(t, c.auditClient(), &watershedv1.Selection{Job: "toy"}, "1000 [1 1 2.00] 1000 [2 1 4.00] 5000 [2 1 4.00] 7000 [2 1 4.00]")
	}
	const open = "not against b, by 0: a later stage is compared where its windows are final in both regions"
	c, toy := cs[0].auditClient(), &watershedv1.AuditRequest{Name: "toy"}
	awaitFindings(t, c.Audit, toy, "11 cells, 0 sources", open, open) // seven records, and two cells in each later stage's first window
	awaitFindings(t, c.Recount, toy, "7 cells, 2 sources", "not against log, by 0: its later stages are made of the logs of all regions, so only the first is recounted")
}
