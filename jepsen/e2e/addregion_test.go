package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
)

// One that holds data and a witness come to two that run, as docs/operations/regions.md says. The first takes over what
// there is, its own records count in all of them, and it can own shards; with the witness there are four that vote, until it goes again.
func TestAnAddedRegionCatchesUpAndAnAddedWitnessVotes(t *testing.T) {
	t.Parallel()
	binary(t)
	kafka, cl := broker(t, "")
	other, _ := broker(t, "")
	third, there := broker(t, "")
	all := newCluster(t, 2)
	a, b := all.addSingle(east, kafka.ListenAddrs()...), all.addSingle(west, other.ListenAddrs()...)
	at := func(l *node) []string { return []string{"--endpoint", l.GRPC} }
	a.start()
	b.start()
	createTopic(t, cl, "events", 1)
	must(t, append([]string{"job", "apply", writeJob(t, eventJob)}, at(a)...)...)
	must(t, append([]string{"table", "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n")}, at(a)...)...)
	must(t, append([]string{"table", "put", "drivers", "k", "v"}, at(b)...)...)
	produceEvents(t, cl, "a", 3)
	awaitRows(t, counted("a", 3), at(b)...)

	c, tie := all.addSingle(south, third.ListenAddrs()...), all.addSingle("tie")
	c.Region.Added, tie.Region.Added = true, true
	restart(a, b)
	must(t, append([]string{"region", "add", south}, at(a)...)...)
	createTopic(t, there, "events", 1)
	c.start()
	tie.start()
	produceEvents(t, there, "a", 4)
	for _, l := range []*node{a, b, c} {
		awaitRows(t, counted("a", 7), at(l)...)
	}
	await(t, settleWithin, "the shards to have four members", func() (bool, string) {
		r := watershed(t, nil, append([]string{"owner", "show"}, at(a)...)...)
		out := string(r.stdout)
		return r.status == 0 && strings.Count(out, `"region":"tie","state":"witness"`) == 8 && !strings.Contains(out, "joining") &&
			strings.Count(out, `"region":"`+south+`","state":"copy"`) == 8, out + string(r.stderr)
	})
	mustFlip(t, append([]string{"--to", south, "--all"}, at(b)...)...)
	if got := string(must(t, append([]string{"table", "get", "drivers", "k"}, at(c)...)...)); got != "v\n" {
		t.Errorf("the new owner has %q", got)
	}
	if r := watershed(t, nil, append([]string{"region", "add", east}, at(b)...)...); r.status != 0 || len(r.stderr) > 0 {
		t.Errorf("to add a region that was always there: %d %s", r.status, r.stderr)
	}
	for region, why := range map[string]string{"tie": "tie is a witness", "mars": `no region "mars"`} {
		r := watershed(t, nil, append([]string{"owner", "flip", "--to", region, "--all"}, at(b)...)...)
		if r.status != 1 || !strings.Contains(string(r.stderr), why) {
			t.Errorf("a flip to %s: %d %s", region, r.status, r.stderr)
		}
	}
	must(t, append([]string{"region", "remove", "tie"}, at(b)...)...)
	produceEvents(t, there, "a", 1)
	awaitRows(t, counted("a", 8), at(a)...)
}

const frozenJoin = `CREATE SOURCE goals (team TEXT, game BIGINT) WITH (format = 'json');
CREATE SOURCE cards (game BIGINT, n BIGINT) WITH (format = 'json');
CREATE MATERIALIZED VIEW joined (PRIMARY KEY (team)) WITH (join.ttl = '1m') AS SELECT g.team, c.n FROM goals g JOIN cards c ON g.game = c.game;
CREATE SINK FROM joined WITH (kafka.topic = 'joined');
CREATE SINK FROM joined WITH (kafka.topic = 'versions', kafka.form = 'rows', kafka.from = 'every-region');`

func TestAnAddedRegionsTopicGetsTheFrozenRows(t *testing.T) {
	t.Parallel()
	binary(t)
	all := newCluster(t, 2)
	clients, nodes, brokers := map[string]*kgo.Client{}, map[string]*node{}, map[string]string{}
	add := func(region string) {
		kafka, cl := broker(t, "")
		createTopic(t, cl, "goals", 1)
		createTopic(t, cl, "cards", 1)
		clients[region], nodes[region], brokers[region] = cl, all.addSingle(region, kafka.ListenAddrs()...), kafka.ListenAddrs()[0]
	}
	at := func(region string, args ...string) []string { return append(args, "--endpoint", nodes[region].GRPC) }
	createSinks := func(region string) {
		createTopic(t, clients[region], "joined", 1)
		createTopic(t, clients[region], "versions", 1)
	}
	awaitExpiry := func(region string) {
		await(t, settleWithin, "the first rows to expire in "+region, func() (bool, string) {
			got := string(watershed(t, nil, at(region, "query", "joined", "--output", "jsonl")...).stdout)
			return strings.Contains(got, `"b"`) && !strings.Contains(got, `"a"`), got
		})
	}
	began, games := time.Now().Add(-time.Hour), 0
	play := func(region string, minute int, team string) {
		games++
		stamp := began.Add(time.Duration(minute) * time.Minute)
		noError(t, clients[region].ProduceSync(t.Context(),
			&kgo.Record{Topic: "goals", Value: fmt.Appendf(nil, `{"team":%q,"game":%d}`, team, games), Timestamp: stamp},
			&kgo.Record{Topic: "cards", Value: fmt.Appendf(nil, `{"game":%d,"n":%[1]d}`, games), Timestamp: stamp}).FirstErr())
	}
	has := func(region, want string) {
		t.Helper()
		await(t, settleWithin, region+" to have "+want, func() (bool, string) {
			got := compacted(t, "joined", "--kafka", brokers[region])
			return got == want, got
		})
	}
	add(east)
	createSinks(east)
	nodes[east].start()
	file := filepath.Join(t.TempDir(), "joined.sql")
	noError(t, os.WriteFile(file, []byte(frozenJoin), 0o600))
	must(t, at(east, "job", "apply", file)...)
	play(east, 0, "a")
	has(east, "a=1")
	play(east, 0, "a")
	play(east, 0, "b")
	has(east, "a=2 b=3")
	play(east, 30, "b")
	awaitExpiry(east)

	add(south)
	nodes[south].Region.Added = true
	restart(nodes[east])
	must(t, at(east, "region", "add", south)...)
	nodes[south].start()
	awaitExpiry(south) // until then it can compute the row itself, from the other region's log
	createSinks(south)
	play(south, 30, "c")
	has(south, "a=2 b=4 c=5")
	await(t, settleWithin, "the copy to be logged", func() (bool, string) {
		return cluster.Nodes{nodes[south].Node}.Logged("copied frozen rows"), ""
	})
	await(t, settleWithin, "a repair to end", func() (bool, string) {
		r := watershed(t, nil, at(south, "job", "repair", "joined")...)
		return r.status == 0, string(r.stderr)
	})
	must(t, at(south, "job", "repair", "joined", "--dry-run")...)
	for _, topic := range []string{"joined", "versions"} {
		got := string(must(t, "consume", topic, "--output", "jsonl", "--kafka", brokers[south]))
		if lists.Count(strings.Split(got, "\n"), func(line string) bool { return strings.Contains(line, `"team":"a"`) }) != 1 {
			t.Errorf("topic %s has not the frozen row once:\n%s", topic, got)
		}
	}

	// Only another region can tell whether a frozen row is missing.
	nodes[east].stop()
	for _, check := range [][]string{{"job", "repair", "joined"}, {"region", "ready", south}, {"job", "show", "joined"}} {
		await(t, settleWithin, fmt.Sprint(check, " to report the topic"), func() (bool, string) {
			r := watershed(t, nil, at(south, check...)...)
			got := string(r.stdout) + string(r.stderr)
			return strings.Contains(got, "incomplete") && strings.Contains(got, "frozen rows"), got
		})
	}
	must(t, at(south, "job", "repair", "joined", "--without", east)...)
	if got := string(must(t, at(south, "job", "show", "joined")...)); strings.Contains(got, "frozen rows") {
		t.Errorf("after the copy was given up: %s", got)
	}
}
