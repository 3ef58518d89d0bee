// Package latency measures the time from producing an event until a consumer has its row. It holds the jobs of `bench latency`,
// produces their events, times their rows and formats the results. It starts no engine: each job is a script in Flink SQL, which
// Flink and Watershed both run.
package latency

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/bench/internal/script"
)

// Origin is the moment from which a row's latency counts.
type Origin uint8

// The origins.
const (
	FromEvent     Origin = iota // producing the row's own event
	FromWatermark               // producing the event that moves the watermark of all partitions past the row's time
	FromWindowEnd               // the end of the window that holds the row's event
)

// Job is a query whose latency is measured. Events are numbered from 1, and the column n of a row is the number of the newest
// event that the row reflects.
type Job struct {
	Name   string
	Title  string // in the report
	Origin Origin

	Replicated bool // Watershed runs it on three nodes with 8 shards, instead of one node with 2
	Quiet      bool // its events come in bursts, and only the last one of each burst is timed
	Queried    bool // its rows are polled with SQL, which only Watershed offers

	tables  []string // that it reads
	columns string   // of its sink
	key     string   // the sink's primary key, or "" if it is append-only
	query   string

	// stride is the distance between events that update the same result. An engine may merge updates, so a row for event n also
	// stands for n-stride, n-2*stride and so on. It is 0 if each event has a row of its own.
	stride int
}

const temporalJoin = `SELECT o.id, a.n FROM orders o JOIN accounts FOR SYSTEM_TIME AS OF o.ts AS a ON a.id = o.customer`

// Jobs lists all jobs, in the order of the report.
var Jobs = []Job{
	{
		Name: "aggregate", Title: "global aggregate",
		tables: []string{"orders"}, columns: "product BIGINT, total BIGINT, n BIGINT", key: "product", stride: products,
		query: `SELECT product, COUNT(*), MAX(id) FROM orders GROUP BY product`,
	},
	{
		Name: "tables", Title: "join of tables",
		tables: []string{"accounts", "customers"}, columns: "id BIGINT, city BIGINT, n BIGINT", key: "id", stride: customers,
		query: `SELECT a.id, c.city, a.n FROM accounts a JOIN customers c ON c.id = a.customer`,
	},
	{
		Name: "top-n", Title: "Top-N of aggregates",
		tables: []string{"orders"}, columns: "product BIGINT, customer BIGINT, n BIGINT", key: "product, customer", stride: products,
		query: `SELECT product, customer, n FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY product ORDER BY n DESC) AS place
  FROM (SELECT product, customer, MAX(id) AS n FROM orders GROUP BY product, customer)
) WHERE place <= 3`,
	},
	{
		Name: "interval", Title: "inner interval join of an hour",
		tables: []string{"orders", "payments"}, columns: "n BIGINT, customer BIGINT",
		query: `SELECT o.id, o.customer FROM orders o
JOIN payments p ON p.id = o.id AND p.ts BETWEEN o.ts AND o.ts + INTERVAL '1' HOUR`,
	},
	{
		// All orders fall into one group, so its count is the number of the newest event.
		Name: "star", Title: "star join with an aggregate, three replicas", Replicated: true,
		tables:  []string{"orders", "customers", "cities", "products"},
		columns: "country STRING, category STRING, n BIGINT", key: "country, category", stride: 1,
		query: `SELECT t.country, p.category, COUNT(*) FROM orders o
JOIN customers c ON c.id = o.customer
JOIN cities t ON t.id = c.city
JOIN products p ON p.id = o.product
GROUP BY t.country, p.category`,
	},
	{
		Name: "temporal", Title: "temporal join, from the watermark", Origin: FromWatermark,
		tables: []string{"orders", "accounts"}, columns: "n BIGINT, version BIGINT",
		query: temporalJoin,
	},
	{
		Name: "over", Title: "`OVER` an hour, from the watermark", Origin: FromWatermark,
		tables: []string{"orders"}, columns: "n BIGINT, recent BIGINT",
		query: `SELECT id, COUNT(*) OVER (PARTITION BY customer ORDER BY ts RANGE BETWEEN INTERVAL '1' HOUR PRECEDING AND CURRENT ROW)
FROM orders`,
	},
	{
		Name: "quiet-query", Title: "quiet topic: temporal join, in a query", Quiet: true, Queried: true,
		tables: []string{"orders", "accounts"}, columns: "n BIGINT, version BIGINT",
		query: temporalJoin,
	},
	{
		// Flink has no temporal join by processing time for a table in Kafka, so OVER stands for the rows that need no window.
		Name: "quiet-over", Title: "quiet topic: `OVER` by processing time", Quiet: true,
		tables: []string{"clicks"}, columns: "n BIGINT, recent BIGINT",
		query: `SELECT id, COUNT(*) OVER (PARTITION BY customer ORDER BY pt RANGE BETWEEN INTERVAL '1' MINUTE PRECEDING AND CURRENT ROW)
FROM clicks`,
	},
	{
		Name: "quiet-window", Title: "quiet topic: window by processing time, from its end", Quiet: true, Origin: FromWindowEnd,
		tables: []string{"clicks"}, columns: "product BIGINT, n BIGINT",
		query: `SELECT product, MAX(id) FROM TABLE(TUMBLE(TABLE clicks, DESCRIPTOR(pt), INTERVAL '1' SECOND))
GROUP BY window_start, window_end, product`,
	},
}

// Copies returns the job so many times. All but the first have a number in their name.
func (j Job) Copies(count int) []Job {
	copies := slices.Repeat([]Job{j}, count)
	for i := 1; i < count; i++ {
		copies[i].Name = fmt.Sprintf("%s-%d", j.Name, i+1)
	}
	return copies
}

// Table returns the name of the job's sink table, which is also the job's name in Watershed.
func (j Job) Table() string { return "result_" + strings.ReplaceAll(j.Name, "-", "_") }

// Script returns the job in Flink SQL. The names of its topics begin with prefix, and guarantee is its sink's delivery guarantee.
func (j Job) Script(broker, prefix, guarantee string) string {
	topics := script.Topics{Broker: broker, Prefix: prefix}
	var text strings.Builder
	for _, name := range j.tables {
		text.WriteString(topics.Source(name, tables[name].columns, tables[name].format))
	}
	text.WriteString(topics.Sink(j.Table(), j.columns, j.key, guarantee))
	fmt.Fprintf(&text, "INSERT INTO %s\n%s;\n", j.Table(), j.query)
	return text.String()
}
