package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/browser"
	"github.com/watershed-db/watershed/jepsen/s3"
)

// costlyJobs has a join with many pairs, three cheap jobs, of which one has a sink without a topic, and a job whose last stage gets no row.
const costlyJobs = `CREATE SOURCE events (ts TIMESTAMP, k TEXT, v BIGINT, WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) WITH (format = 'json');
CREATE MATERIALIZED VIEW pairs AS SELECT a.k, count(*) AS n, sum(a.v * b.v) AS products
  FROM events a JOIN events b ON a.k = b.k AND b.ts BETWEEN a.ts - INTERVAL '1' MINUTE AND a.ts GROUP BY a.k;
CREATE SINK pairs_out FROM pairs WITH (kafka.topic = 'pairs', kafka.from = 'owner');
CREATE MATERIALIZED VIEW counts AS SELECT k, count(*) AS n FROM events GROUP BY k;
CREATE MATERIALIZED VIEW sums AS SELECT k, sum(v) AS total FROM events GROUP BY k;
CREATE MATERIALIZED VIEW stuck AS SELECT window_start, count(*) AS n FROM TUMBLE(events, ts, INTERVAL '1' SECOND) GROUP BY window_start;
CREATE SINK stuck_out FROM stuck WITH (kafka.topic = 'missing', kafka.from = 'owner');
CREATE MATERIALIZED VIEW broken AS SELECT sum(1 / (n - n)) AS never FROM (SELECT k, count(*) AS n FROM events GROUP BY k) AS counted;
`

type shownCost struct {
	Stage        string
	Busy         float64 `json:"busy_cores"`
	Bytes        uint64  `json:"state_bytes"`
	Backpressure float64
	Stages       []shownCost
}

// pointsAtTheJoin reports whether the costs in `job list` single out the join, and the job whose sink takes nothing.
func pointsAtTheJoin(t *testing.T, list []byte) bool {
	costs := map[string]shownCost{}
	for line := range strings.Lines(string(list)) {
		var j struct {
			Job  string
			Cost shownCost
		}
		noError(t, json.Unmarshal([]byte(line), &j))
		costs[j.Job] = j.Cost
	}
	stages := costs["pairs"].Stages
	if len(stages) != 2 {
		return false
	}
	for _, other := range []shownCost{stages[1], costs["counts"], costs["sums"], costs["stuck"], costs["broken"]} {
		if stages[0].Busy <= 3*other.Busy || stages[0].Bytes <= 3*other.Bytes {
			return false
		}
	}
	return costs["counts"].Busy > 0 && costs["stuck"].Backpressure > max(0.2, 2*costs["counts"].Backpressure)
}

func TestAnExpensiveJobAndItsStageAreFound(t *testing.T) {
	t.Parallel()
	binary(t)
	kafka, cl := broker(t, "")
	createTopic(t, cl, "events", 2)
	createTopic(t, cl, "pairs", 1)
	_, bucket := s3.Serve(t)
	c := found(t, kafka.ListenAddrs()[0], 2, fmt.Sprintf("http: {api: true}\ncheckpoints: {url: %q}\n", bucket.Place("costs")), "", "", "")
	n, file := c.nodes[0], filepath.Join(t.TempDir(), "costly.sql")
	noError(t, os.WriteFile(file, []byte(costlyJobs), 0o600))
	must(t, "job", "apply", file, "--endpoint", n.GRPC)
	var records []*kgo.Record
	began := time.Now().Add(-10 * time.Second).UnixMilli()
	for i := range 4000 {
		at := time.UnixMilli(began + int64(i)).UTC().Format(time.RFC3339Nano)
		records = append(records, &kgo.Record{Topic: "events", Partition: int32(i % 2), Value: fmt.Appendf(nil, `{"ts":%q,"k":"k%d","v":%d}`, at, i%5, i%7)})
	}
	noError(t, cl.ProduceSync(t.Context(), records...).FirstErr())

	await(t, settleWithin, "the costs to point at the join", func() (bool, string) {
		pause(t.Context(), 500*time.Millisecond)
		list := must(t, "job", "list", "--output", "jsonl", "--endpoint", n.GRPC)
		return pointsAtTheJoin(t, list), string(must(t, "job", "list", "--output", "table", "--endpoint", n.GRPC))
	})
	runbook := readProcedure(t, "runbook.md", "A job is expensive", map[string]string{"E": n.GRPC, "JOB": "pairs", "N": "100"})
	for _, command := range []string{"watershed job list", "watershed job show", "watershed job resume"} {
		runbook.must(command)
	}
	for _, args := range [][]string{{"job", "list"}, {"job", "show", "pairs"}} {
		said := string(must(t, append(args, "--output", "table", "--endpoint", n.GRPC)...))
		if t.Log("\n" + said); !strings.Contains(said, "BACKPRESSURE") {
			t.Errorf("%s has no costs", args)
		}
	}

	console := "http://" + n.HTTP + "/console/"
	p := browser.Open(t, console+"jobs")
	p.Await("#job-broken", "In trouble")
	p.Await("#job-counts", "Global")
	p.Audit("costs-jobs")
	p.Go(console + "jobs/pairs")
	p.Await("#graph .busiest", "join")
	p.Await("#graph .box", "kafka sink")
	p.Await("#history .trends", "Busy cores")
	p.Audit("costs-job")

	must(t, "checkpoint", "now", "--endpoint", n.GRPC)
	p.Go(console + "nodes")
	p.Audit("costs-nodes")
	p.Go(console + "checkpoints")
	p.Await("#checkpoints td", "UTC")
	p.Audit("costs-checkpoints")
}
