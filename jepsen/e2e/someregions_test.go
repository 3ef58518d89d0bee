package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Only us-east has orders at first, and only eu-west has prices and pings. So us-east, which owns the shards, reads nothing for the second job.
const (
	pricedOrders = `
CREATE SOURCE orders (sku TEXT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json', idle_after = '1s');
CREATE TABLE prices (sku TEXT PRIMARY KEY, price BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts)
  WITH (format = 'json', envelope = 'debezium', copy = 'prices.copy', idle_after = '1s');
CREATE VIEW priced AS SELECT o.ts, p.price FROM orders o JOIN prices FOR SYSTEM_TIME AS OF o.ts AS p ON p.sku = o.sku;
CREATE MATERIALIZED VIEW sales AS SELECT window_start, sum(price) AS total FROM TUMBLE(priced, ts, INTERVAL '1' MINUTE) GROUP BY window_start;
CREATE SINK FROM sales WITH (kafka.topic = 'sales', kafka.from = 'owner');`
	pingsByArrival = `
CREATE TABLE pings (n BIGINT, seen AS PROCTIME()) WITH ('connector' = 'kafka', 'topic' = 'pings', 'format' = 'json', 'scan.startup.mode' = 'earliest-offset');
CREATE TABLE pinged (total BIGINT) WITH ('connector' = 'kafka', 'topic' = 'pinged', 'format' = 'json');
INSERT INTO pinged SELECT SUM(n) FROM TABLE(TUMBLE(TABLE pings, DESCRIPTOR(seen), INTERVAL '2' SECOND)) GROUP BY window_start, window_end;`
)

func TestTopicsMayExistInOnlySomeRegions(t *testing.T) {
	t.Parallel()
	c := startCluster(t, layout{regions: []string{east, west}, nodes: 1, shards: 2})
	clients := newTraffic(t, c.deployment, nil).clients
	for region, topics := range map[string][]string{east: {"orders", "sales", "pinged"}, west: {"pings", "sales", "pinged"}} {
		for _, topic := range topics {
			createTopic(t, clients[region], topic, 1)
		}
	}
	createTopicWith(t, clients[west], "prices", 1, map[string]*string{"cleanup.policy": new("compact")})
	produce := func(region, topic, value string) {
		noError(t, clients[region].ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte("tea"), Value: []byte(value)}).FirstErr())
	}
	order := func(region string, minutes ...int) {
		for _, minute := range minutes {
			produce(region, "orders", fmt.Sprintf(`{"sku":"tea","ts":"2026-03-01T09:%02d:00Z"}`, minute))
		}
	}
	says := func(region, text string, args ...string) {
		t.Helper()
		await(t, settleWithin, fmt.Sprint(args, " to say ", text), func() (bool, string) {
			r := watershed(t, nil, slices.Concat(args, c.endpoint(region))...)
			return r.status == 0 && strings.Contains(string(r.stdout), text), string(r.stdout) + string(r.stderr)
		})
	}
	file := func(sql string) string {
		name := filepath.Join(t.TempDir(), "job.sql")
		noError(t, os.WriteFile(name, []byte(sql), 0o600))
		return name
	}

	produce(west, "prices", `{"op":"r","after":{"sku":"tea","price":7,"ts":"2026-03-01T08:00:00Z"}}`)
	order(east, 0, 0, 2)
	says(east, "topic prices exists only in eu-west", "job", "apply", file(pricedOrders))
	says(west, "us-east reads nothing", "job", "apply", file(pingsByArrival))
	produce(west, "pings", `{"n":5}`)
	receives(t, clients[east], "sales", `"total":14`)
	receives(t, clients[east], "pinged", `"total":5`)
	for _, region := range c.regions() {
		says(region, "region us-east reads nothing", "job", "show", "pinged")
	}
	c.until(east, "region", "ready")

	c.until(east, "job", "apply", file(strings.Replace(pingsByArrival, "SUM(n)", "SUM(2 * n)", 1)), "--replace")
	c.until(west, "job", "apply", file(strings.Replace(pricedOrders, "sum(price)", "sum(10 * price)", 1)), "--replace")
	restart(c.node(east, 0))
	produce(west, "pings", `{"n":4}`)
	receives(t, clients[east], "pinged", `"total":8`)

	createTopic(t, clients[west], "orders", 1)
	order(west, 5, 5, 7)
	order(east, 5, 7)
	receives(t, clients[east], "sales", `"total":210`)
}
