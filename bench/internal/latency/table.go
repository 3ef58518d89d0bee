package latency

import (
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/bench/internal/script"
)

const (
	// partitions is the size of every topic. It equals Flink's parallelism, since a subtask without a partition holds back the watermark.
	partitions = 2

	// The sizes of the tables. Those that events update are multiples of partitions, so that a key stays in one partition.
	customers = 1000
	products  = 10
	cities    = 7
)

// table is a source of the jobs.
type table struct {
	columns, format string

	// A table of changes begins with so many rows, whose ids count from 0.
	initialRows int
	initial     func(id int, ms int64) string

	// event returns the value of the record for event n, and is nil if the table never changes. stamp returns the time of an event,
	// or that of the initial rows for a number below 1.
	event func(n int, stamp func(n int) int64) string
}

var tables = map[string]table{
	"orders":   {columns: "id BIGINT, customer BIGINT, product BIGINT, " + script.EventTime, format: "json", event: order},
	"payments": {columns: "id BIGINT, " + script.EventTime, format: "json", event: order},
	"clicks":   {columns: "id BIGINT, customer BIGINT, product BIGINT, pt AS PROCTIME()", format: "json", event: order},
	"accounts": {
		columns: "id BIGINT, customer BIGINT, n BIGINT, " + script.EventTime + ", PRIMARY KEY (id) NOT ENFORCED", format: "debezium-json",
		initialRows: customers,
		initial:     func(id int, ms int64) string { return account(id, 0, ms) },
		event: func(n int, stamp func(int) int64) string {
			id, previous := n%customers, max(n-customers, 0)
			return change("u", account(id, previous, stamp(previous)), account(id, n, stamp(n)), stamp(n))
		},
	},
	"customers": {
		columns: "id BIGINT, city BIGINT, PRIMARY KEY (id) NOT ENFORCED", format: "debezium-json",
		initialRows: customers,
		initial:     func(id int, _ int64) string { return fmt.Sprintf(`{"id":%d,"city":%d}`, id, id%cities) },
	},
	"cities": {
		columns: "id BIGINT, country STRING, PRIMARY KEY (id) NOT ENFORCED", format: "debezium-json",
		initialRows: cities,
		initial:     func(id int, _ int64) string { return fmt.Sprintf(`{"id":%d,"country":"NO"}`, id) },
	},
	"products": {
		columns: "id BIGINT, category STRING, PRIMARY KEY (id) NOT ENFORCED", format: "debezium-json",
		initialRows: products,
		initial:     func(id int, _ int64) string { return fmt.Sprintf(`{"id":%d,"category":"books"}`, id) },
	},
}

func order(n int, stamp func(int) int64) string {
	return fmt.Sprintf(`{"id":%d,"customer":%d,"product":%d,"ms":%d}`, n, n%customers, n%products, stamp(n))
}

func account(id, n int, ms int64) string {
	return fmt.Sprintf(`{"id":%d,"customer":%d,"n":%d,"ms":%d}`, id, id, n, ms)
}

// change returns a change of a row in Debezium's envelope.
func change(op, before, after string, ms int64) string {
	return fmt.Sprintf(`{"before":%s,"after":%s,"source":{"ts_ms":%d},"op":%q,"ts_ms":%d}`, before, after, ms, op, ms)
}

// record returns the record of event n, or of the initial row with the id n.
func record(topic string, n int, value string, ms int64) *kgo.Record {
	return &kgo.Record{
		Topic:     topic,
		Partition: int32(n % partitions),
		Key:       strconv.AppendInt(nil, int64(n%customers), 10),
		Value:     []byte(value),
		Timestamp: time.UnixMilli(ms),
	}
}
