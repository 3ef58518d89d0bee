package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// onceScript returns a script for Flink over events that are numbered, one for each 100 ms. Each sink has rows of a number n and a value v.
func onceScript() string {
	result := func(name, query string) string {
		return fmt.Sprintf("CREATE TABLE %s (n BIGINT, v BIGINT) WITH ('connector' = 'kafka', 'topic' = '%[1]s', 'format' = 'json');\n"+
			"INSERT INTO %[1]s %s;\n", name, query)
	}
	return `SET 'table.exec.source.idle-timeout' = '1 s';
		CREATE TABLE ticks (n BIGINT, k BIGINT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
		WITH ('connector' = 'kafka', 'topic' = 'ticks', 'format' = 'json', 'scan.startup.mode' = 'earliest-offset');
		CREATE TABLE hot (n BIGINT, v BIGINT, PRIMARY KEY (n) NOT ENFORCED)
		WITH ('connector' = 'upsert-kafka', 'topic' = 'hot', 'key.format' = 'json', 'value.format' = 'json');
		INSERT INTO hot SELECT k - k, COUNT(*) FROM ticks GROUP BY k - k;
		` +
		result("pairs", "SELECT a.n, b.n FROM ticks a JOIN ticks b ON a.n = b.n AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '1' DAY") +
		result("counts", "SELECT n, COUNT(*) OVER (PARTITION BY k ORDER BY ts RANGE BETWEEN INTERVAL '1' HOUR PRECEDING AND CURRENT ROW) FROM ticks") +
		result("seconds", "SELECT MAX(n), COUNT(*) FROM TABLE(TUMBLE(TABLE ticks, DESCRIPTOR(ts), INTERVAL '1' SECOND)) GROUP BY window_start, window_end")
}

// numbered returns the records of a topic of that script, in the order of each partition.
func (d *dev) numbered(region, topic string) (rows [][2]int) {
	for line := range strings.Lines(string(must(d.t, "consume", region+"/"+topic, "--data", d.dir, "--output", "jsonl"))) {
		var r struct{ N, V int }
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			d.t.Fatalf("%s: %v", line, err)
		}
		rows = append(rows, [2]int{r.N, r.V})
	}
	return rows
}

func TestFinalRowsAreAppendedOnceWhileLeadersAndWholeRegionsAreKilled(t *testing.T) {
	t.Parallel()
	binary(t)
	const keys, perStep = 4, 50
	file := filepath.Join(t.TempDir(), "ticks.sql")
	if err := os.WriteFile(file, []byte(onceScript()), 0o600); err != nil {
		t.Fatal(err)
	}
	d := startDev(t, t.TempDir(), "--nodes", "3", "--shards", "2", "--partitions", "1", "--job", file)
	clients, begin := newTraffic(t, d.deployment, nil).clients, time.Now().UTC().Truncate(time.Hour).Add(-2*time.Hour)
	produce := func(region string, n, k, tenths int) {
		ts := begin.Add(time.Duration(tenths) * 100 * time.Millisecond).Format("2006-01-02 15:04:05.000")
		r := &kgo.Record{Topic: "ticks", Value: fmt.Appendf(nil, `{"n":%d,"k":%d,"ts":%q}`, n, k, ts)}
		if err := clients[region].ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	ticks := 0
	tick := func() {
		for range perStep {
			produce(east, ticks, ticks%keys, ticks)
			ticks++
		}
	}
	// The last tick's row and second are not final.
	want := func(topic string) (rows [][2]int) {
		for n := range ticks {
			switch {
			case topic == "pairs":
				rows = append(rows, [2]int{n, n})
			case topic == "counts" && n < ticks-1:
				rows = append(rows, [2]int{n, n/keys + 1})
			case topic == "seconds" && n%10 == 9 && n < ticks-1:
				rows = append(rows, [2]int{n, 10})
			}
		}
		return rows
	}
	settle := func(topics ...string) {
		t.Helper()
		for _, region := range []string{east, west} {
			for _, topic := range topics {
				await(t, settleWithin, region+"/"+topic+" to have each final row once", func() (bool, string) {
					got := d.numbered(region, topic)
					slices.SortFunc(got, func(a, b [2]int) int { return a[0] - b[0] })
					return slices.Equal(got, want(topic)), fmt.Sprint(got)
				})
			}
		}
	}
	tick()
	settle("pairs", "counts", "seconds")
	for node := range 3 {
		tick()
		d.kill(east, node)
		tick()
		d.restart(east, node)
	}
	tick()
	d.killAll(east)
	d.restartAll(east)
	tick()
	settle("pairs", "counts", "seconds")

	// The idle partition wakes up with a record of the first second, while the replicas of its region die.
	produce(west, -1, keys, 0)
	d.killAll(west)
	d.restartAll(west)
	for _, region := range []string{east, west} {
		await(t, settleWithin, "the correction in "+region, func() (bool, string) {
			r := watershed(t, nil, "consume", region+"/watershed-rejected", "--data", d.dir, "--output", "jsonl")
			return strings.Contains(string(r.stdout), ":11"), string(r.stdout) + string(r.stderr)
		})
		await(t, settleWithin, "the last count in "+region, func() (bool, string) {
			got := d.numbered(region, "hot")
			rises := slices.IsSortedFunc(got, func(a, b [2]int) int { return a[1] - b[1] })
			return rises && got[len(got)-1][1] == ticks+1, fmt.Sprint(got)
		})
	}
	settle("seconds")
}
