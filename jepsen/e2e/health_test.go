package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/log/embedded"
)

const ownersTotalsJob = `name: totals
sources:
  - {topic: rides, format: json, time: {field: ts, unit: s}, key: [k], aggregates: {n: count()}}
window: {global: true, every: 200ms}
emit: {from: owner, sinks: [{kafka: {topic: totals}}]}
`

// warnsOfStaleness reports whether a query over the SQL port gets that warning.
func warnsOfStaleness(t *testing.T, address, query string) (warns bool) {
	t.Helper()
	config, err := pgconn.ParseConfig("postgres://app@" + address + "/watershed?sslmode=disable")
	noError(t, err)
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		warns = warns || strings.Contains(n.Message, "this node is stale")
	}
	conn, err := pgconn.ConnectConfig(t.Context(), config)
	noError(t, err)
	defer conn.Close(t.Context())
	noError(t, conn.Exec(t.Context(), query).Close())
	return warns
}

// All brokers hang, and one region loses its links too. The other has no input either, but it reaches the witness.
func TestOnlyAnIsolatedRegionIsStaleAndARestartDoesNotHideThat(t *testing.T) {
	t.Parallel()
	d := startDev(t, t.TempDir(), "--nodes", "1", "--shards", "2", "--partitions", "1", "--witness", "witness", "--job", writeJob(t, ownersTotalsJob))
	check := func(region, page string) (bool, string) { return httpOK("http://" + d.Regions[region].HTTP[0] + page) }
	awaitCheck := func(region, page, want string) {
		t.Helper()
		await(t, settleWithin, fmt.Sprintf("%s from %s in %s", want, page, region), func() (bool, string) {
			_, status := check(region, page)
			return strings.HasPrefix(status, want), status
		})
	}
	isolated := func() bool { return metric(t, d.Regions[east].HTTP[0], `watershed_stale{reason="isolated"}`) == 1 }
	awaitCheck(east, "/freshz", "200")
	awaitCheck("witness", "/freshz", "503")

	d.order("pause", west+"-kafka")
	d.order("pause", east+"-kafka")
	d.order("cut", east, west)
	d.order("cut", east, "witness")
	await(t, settleWithin, "the metric", func() (bool, string) { return isolated(), "it is 0" })
	awaitCheck(east, "/freshz", "503")
	awaitCheck(east, "/readyz", "200")

	d.kill(east, 0)
	d.restart(east, 0)
	await(t, settleWithin, "the verdict after a restart", func() (bool, string) {
		if fresh, _ := check(east, "/freshz"); fresh {
			t.Fatal("a node that has restarted in isolation is fresh")
		}
		return isolated(), "the metric is 0"
	})
	awaitCheck(west, "/freshz", "200")
	for _, region := range d.regions() {
		for _, query := range []string{"SELECT n FROM totals", "SELECT n FROM totals WHERE k = 'a'"} {
			if warns := warnsOfStaleness(t, d.Regions[region].SQL[0], query); warns != (region == east) {
				t.Errorf("%s in %s: a warning is %t", query, region, warns)
			}
		}
	}

	d.order("heal", east, west)
	awaitCheck(east, "/freshz", "200")
	d.order("resume", west+"-kafka")
	d.order("resume", east+"-kafka")
}

func TestAnOwnerWhoseKafkaRefusesWritesHandsOver(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	brokers, clients, nodes := map[string]*embedded.Broker{}, map[string]*kgo.Client{}, map[string]*node{}
	for _, region := range []string{east, west} {
		broker, err := embedded.Start(embedded.Config{})
		noError(t, err)
		t.Cleanup(broker.Close)
		client, err := kgo.NewClient(kgo.SeedBrokers(broker.Addrs()...), kgo.MetadataMinAge(minAge), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		noError(t, err)
		t.Cleanup(client.Close)
		createTopic(t, client, "rides", 1)
		createTopic(t, client, "totals", 1)
		client.AddConsumeTopics("totals")
		brokers[region], clients[region], nodes[region] = broker, client, c.addSingle(region, broker.Addrs()...)
	}
	nodes[west].run()
	nodes[east].start()
	nodes[west].ready()
	job := writeJob(t, ownersTotalsJob)
	await(t, settleWithin, "the job", func() (bool, string) {
		r := watershed(t, nil, "job", "apply", job, "--endpoint", nodes[east].GRPC)
		return r.status == 0, string(r.stderr)
	})
	countsIn := func(region string, n int) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), settleWithin)
		defer cancel()
		noError(t, clients[east].ProduceSync(ctx, &kgo.Record{Topic: "rides", Value: []byte(`{"ts":1,"k":"a"}`)}).FirstErr())
		hasCount := func(r *kgo.Record) bool { return strings.Contains(string(r.Value), fmt.Sprintf(`"n":%d`, n)) }
		for !slices.ContainsFunc(clients[region].PollFetches(ctx).Records(), hasCount) {
			if ctx.Err() != nil {
				t.Fatalf("the topic in %s lacks the count %d", region, n)
			}
		}
	}
	countsIn(east, 1)
	mend := brokers[east].Fail(kerr.NotEnoughReplicas, kmsg.Produce)
	countsIn(west, 2)
	mend()
	defer brokers[west].Fail(kerr.RequestTimedOut, kmsg.Produce)()
	countsIn(east, 3)
}
