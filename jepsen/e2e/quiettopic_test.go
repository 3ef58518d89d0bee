package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// quietScript returns a script for Flink whose results need no watermark.
func quietScript() string {
	table := func(name, columns string) string {
		return fmt.Sprintf("CREATE TABLE %s (%s) WITH ('connector' = 'kafka', 'topic' = '%[1]s', 'format' = 'json');\n", name, columns)
	}
	result := func(name, query string) string {
		return table(name, "team STRING") + "INSERT INTO " + name + " " + query + ";\n"
	}
	return table("goals", "team STRING, players ARRAY<STRING>, seen AS PROCTIME()") +
		table("cards", "team STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND") +
		result("filtered", "SELECT team FROM goals WHERE team <> 'b'") +
		result("unnested", "SELECT player FROM goals CROSS JOIN UNNEST(players) AS p (player) WHERE player <> 'z'") +
		result("united", "SELECT team FROM goals WHERE team <> 'a' UNION ALL SELECT UPPER(team) FROM cards") +
		result("joined", "SELECT g.team FROM goals g JOIN cards c ON g.team = c.team") +
		result("firsts", "SELECT team FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY team ORDER BY seen) AS n FROM goals) WHERE n = 1") +
		`CREATE TABLE counted (team STRING, n BIGINT, PRIMARY KEY (team) NOT ENFORCED)
		WITH ('connector' = 'upsert-kafka', 'topic' = 'counted', 'key.format' = 'json', 'value.format' = 'json');
		INSERT INTO counted SELECT team, COUNT(*) FROM goals GROUP BY team;`
}

func TestAScriptsRowsComeOnceFromQuietTopicsThroughALostRegionAndChanges(t *testing.T) {
	t.Parallel()
	binary(t)
	write := func(script string) string { // to a new file, since dev watches its own
		file := filepath.Join(t.TempDir(), "goals.sql")
		if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	d := startDev(t, t.TempDir(), "--nodes", "1", "--shards", "2", "--partitions", "2", "--witness", "witness", "--job", write(quietScript()))
	clients := newTraffic(t, d.deployment, nil).clients
	stamp := time.Now() // records share it, so that none closes the second of another
	produce := func(region, topic, value string) {
		if err := clients[region].ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value), Timestamp: stamp}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	have := func(topics map[string]string, regions ...string) {
		t.Helper()
		for _, region := range regions {
			for topic, want := range topics {
				await(t, settleWithin, region+"/"+topic+" to have "+want, func() (bool, string) {
					got := d.compacted(region, topic)
					return got == want, got
				})
			}
		}
	}
	produce(east, "goals", `{"team":"a","players":["p","q","z"]}`)
	produce(west, "goals", `{"team":"b"}`)
	produce(west, "cards", `{"team":"a","ts":"2026-03-01 09:00:00"}`)
	have(map[string]string{"filtered": "a", "unnested": "p q", "united": "A b", "joined": "a", "firsts": "a b", "counted": "a=1 b=1"}, east, west)

	d.killAll(east)
	produce(west, "goals", `{"team":"a","players":["p"]}`)
	produce(west, "goals", `{"team":"c"}`)
	all := map[string]string{"filtered": "a a c", "unnested": "p p q", "united": "A b c", "joined": "a a", "firsts": "a b c", "counted": "a=2 b=1 c=1"}
	have(all, west)
	d.restartAll(east)
	have(all, east, west)

	d.until(west, "job", "repair", "filtered")
	changed := write(strings.Replace(quietScript(), "team <> 'b'", "team <> 'd'", 1))
	d.until(west, "job", "apply", changed, "--replace")
	stamp = stamp.Add(time.Minute)
	produce(east, "goals", `{"team":"d"}`)
	produce(east, "goals", `{"team":"e"}`)
	have(map[string]string{"filtered": "a a c e", "united": "A b c d e"}, east, west)
}
