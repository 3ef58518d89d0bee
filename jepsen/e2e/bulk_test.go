package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/lists"
)

// The deposits are in one partition, and the payments that follow them in another. A cut has all of a backlog, so its total is 0.
const bulkView = `CREATE SOURCE moves (wallet BIGINT, delta BIGINT) WITH (format = 'json');
CREATE MATERIALIZED VIEW books (PRIMARY KEY (id)) WITH (parallelism = 2) AS
SELECT 1 AS id, sum(balance) AS total, sum(n) AS n
FROM (SELECT sum(delta) AS balance, count(*) AS n FROM (SELECT * FROM moves UNION ALL SELECT * FROM moves) AS twice GROUP BY wallet%s) AS wallets;
CREATE SINK FROM books WITH (kafka.topic = 'books');`

// bulkMoves is the least backlog that is taken in bulk.
const bulkMoves = 1 << 15

// bulkBank is a region whose view can be held in the middle of a backlog.
type bulkBank struct {
	*deployment
	*traffic
	t     *testing.T
	moves int
}

func (b *bulkBank) file(having string) string {
	path := filepath.Join(b.t.TempDir(), "books.sql")
	noError(b.t, os.WriteFile(path, fmt.Appendf(nil, bulkView, having), 0o600))
	return path
}

// write writes moves in a transaction, and returns what commits it.
func (b *bulkBank) write(partition int32, count, delta int) (commit func()) {
	producer := kafkaOf(b.t, b.deployment, east, kgo.TransactionalID(fmt.Sprint("moves-", b.moves)), kgo.TransactionTimeout(10*time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: "moves", Partition: partition, Value: fmt.Appendf(nil, `{"wallet":%d,"delta":%d}`, i%100, delta)}
	}
	noError(b.t, producer.BeginTransaction())
	noError(b.t, producer.ProduceSync(b.t.Context(), records...).FirstErr())
	b.moves += count
	return func() { noError(b.t, producer.EndTransaction(b.t.Context(), kgo.TryCommit)) }
}

// sum adds up the values of a metric on all nodes.
func (b *bulkBank) sum(name string) (sum float64) {
	for _, node := range b.Regions[east].HTTP {
		sum += metric(b.t, node, name)
	}
	return sum
}

// hold has the shards merge a backlog's payments, while its deposits wait behind an open transaction.
func (b *bulkBank) hold() (release func()) {
	release = b.write(0, bulkMoves, 1)
	pay := b.write(1, bulkMoves, -1)
	b.write(2, 1, 0)()
	b.waitsFor("the records of the partition")
	const counted = `watershed_worker_records_total{outcome="counted"}`
	before := b.sum(counted)
	pay()
	await(b.t, settleWithin, "the payments to be read", func() (bool, string) {
		return b.sum(counted) >= before+2*bulkMoves, fmt.Sprint(b.sum(counted) - before)
	})
	return release
}

func (b *bulkBank) waitsFor(what string) {
	await(b.t, settleWithin, "the cut to wait for "+what, func() (bool, string) {
		r := watershed(b.t, nil, append([]string{"job", "show", "books"}, b.endpoint(east)...)...)
		return strings.Contains(string(r.stdout), what), string(r.stdout) + string(r.stderr)
	})
}

// balances waits until a query and the sink have all moves. It fails at any row that was never true.
func (b *bulkBank) balances(after string) {
	b.t.Helper()
	await(b.t, settleWithin, "the rows after "+after, func() (bool, string) {
		r := watershed(b.t, nil, append([]string{"sql", "SELECT coalesce(total, 0) AS total, n FROM books", "--output", "csv"}, b.endpoint(east)...)...)
		got := strings.Fields(string(r.stdout))
		if r.status == 0 && len(got) > 1 && !strings.HasPrefix(got[1], "0,") {
			b.t.Fatalf("after %s a query gives %q", after, got)
		}
		return lists.Count(got, func(row string) bool { return row == fmt.Sprint("0,", 2*b.moves) }) == 1, fmt.Sprint(got, string(r.stderr))
	})
	b.consume(east, settleWithin, "the sink after "+after, func(r *kgo.Record) (bool, string) {
		var row balancedRow
		if err := json.Unmarshal(r.Value, &row); err != nil || row.Total != 0 {
			b.t.Fatalf("after %s the sink has %s: %v", after, r.Value, err)
		}
		return row.N == int64(2*b.moves), string(r.Value)
	}, "books")
}

func TestABacklogInBulkOutlivesALeaderAPauseAndAChange(t *testing.T) {
	t.Parallel()
	binary(t)
	d := startCluster(t, layout{regions: []string{east}, nodes: 3, shards: 2})
	b := &bulkBank{deployment: d.deployment, traffic: newTraffic(t, d.deployment, nil, "books"), t: t}
	createTopic(t, b.clients[east], "moves", 3)
	d.apply(east, b.file(""))
	b.write(2, 1, 0)()
	b.balances("the start")

	release := b.hold()
	leader := (&loadedDeployment{deployment: d.deployment, t: t}).leader(east, 0)
	d.node(east, leader).Kill()
	d.node(east, leader).start()
	release()
	b.balances("a leader's death")

	release = b.hold()
	d.until(east, "job", "pause", "books")
	d.killAll(east)
	d.restartAll(east)
	release()
	b.balances("a pause and a restart") // only a job within a bulk reads on
	d.until(east, "job", "resume", "books")

	release = b.hold()
	must(t, append([]string{"job", "replay", "books", "--job", b.file(" HAVING count(*) > 0")}, d.endpoint(east)...)...)
	release()
	d.until(east, "job", "switch", "books", "--to", "books-v2")
	b.write(2, 1, 0)()
	b.balances("a change")
}
