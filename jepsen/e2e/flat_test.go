package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/s3"
)

// Two teams may have one total, which is the key of the second view.
const flatViews = `CREATE SOURCE goals (team TEXT, n INT) WITH (format = 'json');
CREATE MATERIALIZED VIEW team_totals AS SELECT team, sum(n) AS n FROM goals WHERE n < %d GROUP BY team HAVING sum(n) > 0;
CREATE MATERIALIZED VIEW by_total (PRIMARY KEY (n)) AS SELECT * FROM team_totals;
CREATE MATERIALIZED VIEW teams AS SELECT DISTINCT team FROM goals;
CREATE SINK FROM team_totals WITH (kafka.topic = 'totals', kafka.form = 'upsert');
CREATE SINK FROM by_total WITH (kafka.topic = 'by-total', kafka.form = 'upsert');
CREATE SINK FROM teams WITH (kafka.topic = 'teams', kafka.form = 'append'%s);`

// flatFile writes flatViews for the goals below a number, with further options for the sink of teams.
func flatFile(t *testing.T, below int, options ...string) string {
	if options == nil {
		options = []string{"kafka.corrections = 'append'"}
	}
	more := strings.Join(append([]string{""}, options...), ", ")
	name := filepath.Join(t.TempDir(), "goals.sql")
	if err := os.WriteFile(name, fmt.Appendf(nil, flatViews, below, more), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func (d *dev) compacted(region, topic string) string {
	return compacted(d.t, region+"/"+topic, "--data", d.dir)
}

// compacted returns what compaction leaves of a flat topic, as "a=1 b=2". Records without a key all stay.
func compacted(t testing.TB, topic string, where ...string) string {
	rows := map[string]string{}
	for line := range strings.Lines(string(must(t, append([]string{"consume", topic, "--tombstones", "--output", "jsonl"}, where...)...))) {
		var r struct{ Key, Value map[string]any }
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		switch key := fmt.Sprint(r.Key); {
		case r.Key == nil:
			rows[fmt.Sprint(len(rows))] = fmt.Sprint(r.Value["team"])
		case r.Value == nil:
			delete(rows, key)
		default:
			rows[key] = fmt.Sprint(r.Value["team"], "=", r.Value["n"])
		}
	}
	return strings.Join(slices.Sorted(maps.Values(rows)), " ")
}

func TestFlatTopicsAreRightThroughALostRegionARepairAndASwitch(t *testing.T) {
	t.Parallel()
	binary(t)
	d := startDev(t, t.TempDir(), "--nodes", "1", "--shards", "2", "--partitions", "1", "--witness", "witness", "--job", flatFile(t, 100))
	clients := newTraffic(t, d.deployment, nil).clients
	produce := func(region string, r *kgo.Record) {
		if err := clients[region].ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	score := func(region, team string, n int) {
		produce(region, &kgo.Record{Topic: "goals", Value: fmt.Appendf(nil, `{"team":%q,"n":%d}`, team, n)})
	}
	has := func(topic, want string, regions ...string) {
		t.Helper()
		for _, region := range regions {
			await(t, settleWithin, region+"/"+topic+" to have "+want, func() (bool, string) {
				got := d.compacted(region, topic)
				return got == want, got
			})
		}
	}
	score(east, "a", 1)
	score(east, "c", 50)
	has("by-total", "a=1 c=50", west)
	score(west, "b", 1)
	has("totals", "a=1 b=1 c=50", east, west)
	has("by-total", "b=1 c=50", east, west)

	d.killAll(east)
	score(west, "b", -1)
	score(west, "d", 2)
	has("totals", "a=1 c=50 d=2", west)
	d.restartAll(east)
	has("by-total", "a=1 c=50 d=2", east, west)

	produce(west, &kgo.Record{Topic: "totals", Key: []byte(`{"team":"a"}`)})
	d.until(west, "job", "repair", "team_totals")
	has("totals", "a=1 c=50 d=2", east, west)

	changed := flatFile(t, 10)
	if r := watershed(t, nil, append([]string{"job", "apply", changed}, d.endpoint(west)...)...); !strings.Contains(string(r.stderr), "nothing was applied") {
		t.Errorf("without --replace: %s%s", r.stdout, r.stderr)
	}
	d.until(west, "job", "apply", changed, "--replace")
	has("totals", "a=1 d=2", east, west)
	has("by-total", "a=1 d=2", east, west)
	has("teams", "a b c d", east, west)
}

// The topics are ahead of the checkpoint. The restored region may never see the row of c, and must delete it all the same.
func TestFlatTopicsAreRightAfterARestore(t *testing.T) {
	t.Parallel()
	binary(t)
	_, proxy := s3.Serve(t)
	kafka, client := broker(t, "")
	for _, topic := range []string{"goals", "totals", "by-total", "teams"} {
		createTopic(t, client, topic, 1)
	}
	score := func(team string, n int) {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "goals", Value: fmt.Appendf(nil, `{"team":%q,"n":%d}`, team, n)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	have := func(totals, teams string) {
		t.Helper()
		for topic, want := range map[string]string{"totals": totals, "by-total": totals, "teams": teams} {
			await(t, settleWithin, topic+" to have "+want, func() (bool, string) {
				got := compacted(t, topic, "--kafka", kafka.ListenAddrs()[0])
				return got == want, got
			})
		}
	}
	place := fmt.Sprintf("url: %q, interval: 1h", proxy.Place("flat"))
	first := incarnation(t, kafka.ListenAddrs(), 1, 2, place, "a1")
	first.start()
	// Without this option, c is appended again if the restored region is slow to recompute it.
	first.apply(east, flatFile(t, 100, "kafka.corrections = 'reject'"))
	score("a", 1)
	score("b", 2)
	have("a=1 b=2", "a b")
	first.checkpoints("checkpoint", "now")
	score("a", 4)
	score("b", -2)
	score("c", 3)
	have("a=5 c=3", "a b c")
	first.lose()

	score("b", 2) // as in the checkpoint
	score("c", -3)
	score("d", 7)
	incarnation(t, kafka.ListenAddrs(), 2, 2, place+", restore: latest", "b1").start()
	have("a=5 b=2 d=7", "a b c d")
	score("a", 1)
	have("a=6 b=2 d=7", "a b c d")
}
