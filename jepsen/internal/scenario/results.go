package scenario

import (
	"fmt"
	"slices"
)

// The methods of this file each finish a script with a query whose rows have other columns than rowColumns.

const (
	totalColumns  = "k STRING, n BIGINT, total BIGINT"
	windowColumns = "opens TIMESTAMP(3), closes TIMESTAMP(3), " + totalColumns
)

// window aggregates in tumbling, hopping or cumulative windows.
func (b *builder) window(from string) {
	function := pick(b, "TUMBLE", "TUMBLE", "HOP", "CUMULATE")
	size := seconds(pick(b, 20, 40))
	if function != "TUMBLE" {
		size = seconds(10) + ", " + size
	}
	b.aggregateWindows(fmt.Sprintf("%s(TABLE %s, DESCRIPTOR(ts), %s)", function, from, size))
}

func (b *builder) sessions(from string) {
	b.aggregateWindows(fmt.Sprintf("SESSION(TABLE %s PARTITION BY k, DESCRIPTOR(ts), %s)", from, seconds(pick(b, 5, 15))))
}

func (b *builder) aggregateWindows(function string) {
	query := fmt.Sprintf("SELECT window_start, window_end, k, COUNT(*), SUM(v) FROM TABLE(%s) GROUP BY window_start, window_end, k", function)
	b.appendQuery(windowColumns, query, false)
}

// earlyFiring sends the rows of open windows too. Flink does that only for the older syntax of windows.
func (b *builder) earlyFiring(from string) {
	b.set("table.exec.emit.early-fire.enabled", "true")
	b.set("table.exec.emit.early-fire.delay", "1 s")
	size := pick(b, seconds(20), "INTERVAL '1' DAY")
	query := fmt.Sprintf("SELECT TUMBLE_START(ts, %s), k, COUNT(*), SUM(v) FROM %s GROUP BY TUMBLE(ts, %[1]s), k", size, from)
	b.upsert("opens TIMESTAMP(3), "+totalColumns, "opens, k", query)
}

// globalAggregate returns the name of its sink, which has totalColumns.
func (b *builder) globalAggregate(from string) string {
	query := fmt.Sprintf("SELECT k, %s, %s FROM %s GROUP BY k", pick(b, "COUNT(*)", "COUNT(*)", "COUNT(DISTINCT v)"), pick(b, "SUM(v)", "SUM(v)", "MAX(v)"), from)
	return b.upsert(totalColumns, "k", query)
}

func (b *builder) topEvents(from string) {
	ranked := fmt.Sprintf("SELECT id, k, v, ROW_NUMBER() OVER (PARTITION BY k ORDER BY v DESC, id DESC) AS place FROM %s", from)
	limit := pick(b, 2, 3)
	if b.oneIn(2) {
		b.upsert("k STRING, place BIGINT, id BIGINT, v BIGINT", "k, place", fmt.Sprintf("SELECT k, place, id, v FROM (%s) WHERE place <= %d", ranked, limit))
	} else {
		b.upsert("id BIGINT, k STRING, v BIGINT", "id", fmt.Sprintf("SELECT id, k, v FROM (%s) WHERE place <= %d", ranked, limit))
	}
}

func (b *builder) topTotals(from string) {
	totals := b.view("SELECT k, SUM(v) AS total FROM %s GROUP BY k", from)
	ranked := fmt.Sprintf("SELECT k, total, ROW_NUMBER() OVER (ORDER BY total DESC, k) AS place FROM %s", totals)
	b.upsert("place BIGINT, k STRING, total BIGINT", "place", fmt.Sprintf("SELECT place, k, total FROM (%s) WHERE place <= 2", ranked))
}

func (b *builder) regularJoin(left, right string) {
	query := fmt.Sprintf("SELECT l.id, l.k, r.id FROM %s l JOIN %s r ON l.k = r.k AND l.v = r.v", left, right)
	b.appendQuery("id BIGINT, k STRING, partner BIGINT", query, false)
}

func (b *builder) joinOfTables() {
	left := b.table(tableOptions{changelog: pick(b, upserts, debezium)})
	right := b.table(tableOptions{changelog: pick(b, upserts, debezium)})
	query := fmt.Sprintf("SELECT l.k, l.w, r.w FROM %s l %s JOIN %s r ON %s = r.k", left, pick(b, "INNER", "LEFT"), right, pick(b, "l.k", "l.fk"))
	b.upsert("k STRING, w BIGINT, partner BIGINT", "k", query)
}

// chainAppends writes a stateless relation to a topic, and has a second script read that. The topic has one partition, in which the
// records of a batch are in any order. So the delay of its watermark covers a batch and the disorder of the input.
func (b *builder) chainAppends(relation string, second func(from string)) {
	sink := Sink{Topic: Topic{b.name("sink"), 1}, Ordered: true}
	b.insert(sink, rowColumns, jsonOptions, "SELECT id, k, v, ts FROM "+relation)
	b.createTable(sink.Name, rowColumns+watermark(2*batchSeconds+5), jsonOptions+fromEarliest)
	second(sink.Name)
	b.finishChain()
}

// chainUpserts writes an aggregate to a topic, and has a second script aggregate that.
func (b *builder) chainUpserts(relation string) {
	totals := b.globalAggregate(relation)
	b.createTable(totals, totalColumns+primaryKey("k"), upsertOptions)
	b.upsert("n BIGINT, groups_with_n BIGINT, total BIGINT", "n", fmt.Sprintf("SELECT n, COUNT(*), SUM(total) FROM %s GROUP BY n", totals))
	b.finishChain()
}

// finishChain sometimes starts the reader before the writer, which must make no difference.
func (b *builder) finishChain() {
	b.scenario.Sinks[0].Chained = true
	if b.oneIn(2) {
		slices.Reverse(b.scenario.Scripts)
	}
}
