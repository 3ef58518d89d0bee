package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// changingScript is a deployment that runs versions of a script. Its job writes rows of a number n and a value v to the topic results.
type changingScript struct {
	*dev
	clients map[string]*kgo.Client
}

func (c *changingScript) file(t testing.TB, script string) string {
	file := filepath.Join(t.TempDir(), "results.sql")
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func startChangingScript(t *testing.T, script string) *changingScript {
	binary(t)
	c := &changingScript{}
	c.dev = startDev(t, t.TempDir(), "--nodes", "1", "--shards", "2", "--partitions", "1", "--job", c.file(t, script))
	c.clients = newTraffic(t, c.deployment, nil).clients
	return c
}

func (c *changingScript) produce(region, topic string, n int, age time.Duration) {
	ts := time.Now().UTC().Add(-age).Format(time.DateTime)
	r := &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, `{"n":%d}`, n), Value: fmt.Appendf(nil, `{"n":%d,"ts":%q}`, n, ts)}
	if err := c.clients[region].ProduceSync(c.t.Context(), r).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
}

// has waits until the topics of some regions have exactly some rows.
func (c *changingScript) has(want string, regions ...string) {
	c.t.Helper()
	for _, region := range regions {
		await(c.t, settleWithin, region+" to have "+want, func() (bool, string) {
			got := c.numbered(region, "results")
			slices.SortFunc(got, func(a, b [2]int) int { return a[0] - b[0] })
			return fmt.Sprint(got) == want, fmt.Sprint(got)
		})
	}
}

func flinkTopic(name, columns string) string {
	options := "'connector' = 'kafka', 'format' = 'json'"
	if strings.Contains(columns, "PRIMARY KEY") {
		options = "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'"
	}
	return fmt.Sprintf("CREATE TABLE %s (%s) WITH ('topic' = '%[1]s', %[3]s);\n", name, columns, options)
}

func TestAChangedProjectionEmitsEachRecordOnceWhateverItsTime(t *testing.T) {
	t.Parallel()
	const source = "CREATE SOURCE %s (n INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');"
	script := func(query string) string {
		return fmt.Sprintf(source+"CREATE MATERIALIZED VIEW results AS %s;"+
			"CREATE SINK FROM results WITH (kafka.topic = 'results', kafka.form = 'append', kafka.corrections = 'append');", "a", query)
	}
	c := startChangingScript(t, script("SELECT n, 1 AS v FROM a"))
	c.produce(east, "a", 1, -30*time.Minute)
	c.produce(west, "a", 2, 0)
	c.has("[[1 1] [2 1]]", east, west)

	for _, client := range c.clients {
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "b"); err != nil {
			t.Fatal(err)
		}
	}
	united := fmt.Sprintf(source, "b") + script("SELECT n, 2 AS v FROM a UNION ALL SELECT n, 2 FROM b")
	c.until(west, "job", "apply", c.file(t, united), "--replace", "--keep", "0s")
	c.produce(east, "a", 3, 3*time.Hour)
	c.produce(west, "b", 4, 10*time.Minute)
	c.has("[[1 1] [2 1] [3 2] [4 2]]", east, west)

	c.until(east, "job", "switch", "results", "--undo")
	c.produce(west, "a", 5, 0)
	c.has("[[1 1] [2 1] [3 2] [4 2] [5 1]]", east, west)

	c.order("cut", east, west)
	c.produce(west, "a", 6, 0)
	c.has("[[1 1] [2 1] [3 2] [4 2] [5 1] [6 1]]", west)
	c.until(east, "job", "switch", "results", "--to", "results-v2", "--without", west)
	c.order("heal", east, west)
	c.until(west, "job", "switch", "results", "--to", "results-v2")
	c.produce(west, "a", 7, 0)
	c.has("[[1 1] [2 1] [3 2] [4 2] [5 1] [6 2] [7 2]]", east)
	c.has("[[1 1] [2 1] [3 2] [4 2] [5 1] [6 1] [7 2]]", west)
	c.until(west, "job", "repair", "results") // which outlasts the repair that the switch has begun
	c.has("[[1 1] [2 1] [3 2] [4 2] [5 1] [6 1] [7 2]]", west)
	rows := must(t, append([]string{"query", "results", "--output", "jsonl"}, c.endpoint(west)...)...)
	if strings.Count(string(rows), `"v":1`) != 3 || strings.Count(string(rows), `"v":2`) != 4 {
		t.Errorf("a query gives\n%s", rows)
	}
}

func TestAProjectionLosesAndGainsALookupAndKeepsItsTopic(t *testing.T) {
	t.Parallel()
	tables := flinkTopic("a", "n INT, pt AS PROCTIME()") + flinkTopic("b", "n INT, PRIMARY KEY (n) NOT ENFORCED") + flinkTopic("results", "n INT, v INT")
	lookup := tables + "INSERT INTO results SELECT a.n, 1 FROM a LEFT JOIN b FOR SYSTEM_TIME AS OF a.pt ON a.n = b.n;"
	c := startChangingScript(t, lookup)
	c.produce(east, "a", 1, 0)
	c.has("[[1 1]]", east)
	c.until(east, "job", "apply", c.file(t, tables+"INSERT INTO results SELECT n, 2 FROM a;"), "--replace")
	c.produce(west, "a", 2, 0)
	c.has("[[1 1] [2 2]]", east)
	c.until(east, "job", "apply", c.file(t, lookup), "--replace")
	c.produce(east, "a", 3, 0)
	c.has("[[1 1] [2 2] [3 1]]", east, west)
}

func TestRejectedRowsAreShownAndArriveOnceTheKeyIsWider(t *testing.T) {
	t.Parallel()
	script := func(key string) string {
		return flinkTopic("a", "n "+key) + flinkTopic("results", "n "+key+", v BIGINT, PRIMARY KEY (n) NOT ENFORCED") +
			"INSERT INTO results SELECT n, COUNT(*) FROM a GROUP BY n;"
	}
	c := startChangingScript(t, script("INT"))
	c.produce(east, "a", 1, 0)
	c.produce(east, "a", 1<<31, 0)
	await(t, settleWithin, "job show to tell of the rejected row", func() (bool, string) {
		shown := string(must(t, append([]string{"job", "show", "results", "--output", "json"}, c.endpoint(east)...)...))
		return strings.Contains(shown, "in "+west+", and that went to topic watershed-rejected instead: 1."), shown
	})
	c.until(east, "job", "apply", c.file(t, script("BIGINT")), "--replace")
	c.has("[[1 1] [2147483648 1]]", east, west)
}
