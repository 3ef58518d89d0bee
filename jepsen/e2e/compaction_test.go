package e2e

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/flink"
)

var withFlink = flag.Bool("flat.flink", false, "have a real Flink read the compacted topic too")

func TestAFlatTopicIsRightAfterKafkaHasCompactedIt(t *testing.T) {
	t.Parallel()
	brokers, flags := realKafkaOf(t.Context(), t, east)
	binary(t)
	address := brokers[east].Addr()
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	noError(t, err)
	defer client.Close()
	for _, topic := range []string{"goals", "by-total", "teams"} {
		createTopic(t, client, topic, 1)
	}
	eager := map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("1"), "min.cleanable.dirty.ratio": new("0")}
	_, err = kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, eager, "totals")
	noError(t, err)
	d := startDev(t, t.TempDir(), append(flags, "--regions", east, "--nodes", "1", "--shards", "2", "--job", flatFile(t, 100))...)
	score := func(team string, n int, want string) {
		t.Helper()
		goal := &kgo.Record{Topic: "goals", Value: fmt.Appendf(nil, `{"team":%q,"n":%d}`, team, n)}
		noError(t, client.ProduceSync(t.Context(), goal).FirstErr())
		await(t, settleWithin, "the topic to have "+want, func() (bool, string) {
			got := compacted(t, "totals", "--kafka", address)
			return got == want, got
		})
	}
	score("a", 1, "a=1")
	score("b", 2, "a=1 b=2")
	score("a", 3, "a=4 b=2")
	score("b", -2, "a=4")
	score("c", 5, "a=4 c=5")
	await(t, settleWithin, "compaction to leave one record of each key", func() (bool, string) {
		records := string(must(t, "consume", "totals", "--tombstones", "--output", "jsonl", "--kafka", address))
		return strings.Count(records, "\n") == 3, records
	})

	d.killAll(east)
	d.restartAll(east)
	score("c", 1, "a=4 c=6")
	noError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "totals", Key: []byte(`{"team":"a"}`)}).FirstErr())
	d.until(east, "job", "repair", "team_totals")
	const last = "a=4 c=6 d=7"
	score("d", 7, last)
	if *withFlink {
		if got := totalsInFlink(t, address); got != last {
			t.Errorf("Flink has %s, want %s", got, last)
		}
	}
}

// totalsInFlink returns the rows that Flink's upsert-kafka reads from the topic, as "a=1 b=2".
func totalsInFlink(t *testing.T, broker string) string {
	answer := flink.Serve(t)(flink.Request{Run: true, Query: "SELECT team, n FROM totals", Before: `
CREATE TABLE totals (team STRING PRIMARY KEY NOT ENFORCED, n BIGINT) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'totals', 'key.format' = 'json', 'value.format' = 'json', 'scan.bounded.mode' = 'latest-offset',
  'properties.isolation.level' = 'read_committed', 'properties.bootstrap.servers' = '` + broker + `')`})
	if answer.Error != "" {
		t.Fatal(answer.Error)
	}
	rows := lists.Map(answer.Rows, func(row []*string) string { return *row[0] + "=" + *row[1] })
	slices.Sort(rows)
	return strings.Join(rows, " ")
}
