package dialect_test

import (
	"strings"
	"testing"
)

func TestBatchingOptionsSetTheIntervalOfUpdates(t *testing.T) {
	const (
		intoUpserts = "CREATE TABLE o (id BIGINT PRIMARY KEY NOT ENFORCED, n BIGINT) " +
			"WITH ('connector' = 'upsert-kafka', 'topic' = 'o', 'key.format' = 'json', 'value.format' = 'json'); INSERT INTO o "
		counts     = "SELECT id, COUNT(*) FROM orders GROUP BY id"
		setLatency = "SET 'table.exec.mini-batch.allow-latency' = '3 s';"
		setMini    = "SET 'table.exec.mini-batch.enabled' = 'true'; SET 'table.exec.mini-batch.size' = '5000';" + setLatency
	)
	flush := hint("sink.buffer-flush.interval", "5s")
	for _, c := range []struct {
		script string
		every  int64
	}{
		{intoUpserts + flush + counts, 5000},
		{intoUpserts + flush + "SELECT id, n FROM orders", 5000},
		{intoUpserts + flush + "SELECT id, n FROM orders JOIN shops ON orders.shopId = shops.shopId", 5000},
		{intoUpserts + flush + counts + ", TUMBLE(ts, INTERVAL '1' MINUTE)", 5000},
		{strings.Replace(intoUpserts, "id BIGINT", "id STRING", 1) + flush + "SELECT shopId, 1 FROM shops", 5000},
		{intoTable + flush + allOrders, 5000},
		{setMini + intoUpserts + counts, 3000},
		{setMini + intoUpserts + flush + counts, 5000},
		{"SET 'watershed.window.every' = '9s';" + intoUpserts + flush + counts, 9000},
		{setLatency + intoUpserts + counts, 0},
		{intoUpserts + hint("sink.buffer-flush.interval", "0") + counts, 0},
		{strings.Replace(setMini, "5000", "1", 1) + intoUpserts + counts, 0},
		{setMini + intoTopic + byMinute, 0},
		{setMini + intoTopic + firstOrders, 0},
	} {
		files, jobs, err := open(preludes["flink"] + c.script)
		if err != nil {
			t.Fatal(err)
		}
		checkTwins(t, preludes["flink"]+c.script, files)
		p := jobs[0]
		if got := p.DeliveryOf(p.Emit.Outlets()[0]).Every; got != c.every {
			t.Errorf("%s sends every %d ms, want %d: %q", c.script, got, c.every, files[0].Warnings)
		}
	}
}
