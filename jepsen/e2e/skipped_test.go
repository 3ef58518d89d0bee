package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	realpulsar "github.com/watershed-db/watershed/jepsen/pulsar"
)

// The watermark does not follow such records, so only their points say how far the rows reach.
func TestRowsFromTheFutureReachTheirSinkAtOnce(t *testing.T) {
	t.Parallel()
	const source = "CREATE SOURCE %s (n INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');"
	c := startChangingScript(t, fmt.Sprintf(source, "a")+fmt.Sprintf(source, "b")+
		"CREATE MATERIALIZED VIEW results AS SELECT a.n, b.n AS v FROM a JOIN b ON a.n = b.n AND b.ts BETWEEN a.ts - INTERVAL '1' MINUTE AND a.ts + INTERVAL '1' MINUTE;"+
		"CREATE SINK FROM results WITH (kafka.topic = 'results');")
	for n, ahead := range []time.Duration{100 * 365 * 24 * time.Hour, 50 * time.Minute, 0} {
		c.produce(east, "a", n, -ahead)
		c.produce(west, "b", n, -ahead)
	}
	c.has("[[0 0] [1 1] [2 2]]", east, west)
}

func TestAPulsarRegionKeepsSkippedRecords(t *testing.T) {
	t.Parallel()
	b, dir := realpulsar.Shared(t), t.TempDir()
	startDev(t, dir, "--regions", west, "--nodes", "1", "--shards", "1", "--partitions", "1",
		"--pulsar", west+"="+pulsarOf(b, b.Namespace(t)), "--job", writeJob(t, mixedJob))
	file := filepath.Join(t.TempDir(), "events.jsonl")
	noError(t, os.WriteFile(file, []byte(`{"ts":1767225600000,"k":"good"}`+"\n"+`{"ts":1,"k":"late"}`+"\n"+`{"k":"untimed"}`+"\n"), 0o600))
	must(t, "produce", "events", file, "--data", dir)
	await(t, settleWithin, "the dead letters", func() (bool, string) {
		r := watershed(t, nil, "consume", "watershed-rejected", "--headers", "--data", dir)
		said := string(r.stdout)
		return strings.Contains(said, "late: ") && strings.Contains(said, "untimed") && !strings.Contains(said, "good"), said + string(r.stderr)
	})
}
