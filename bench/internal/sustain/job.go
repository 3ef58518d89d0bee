// Package sustain finds the highest rate of events that an engine keeps up with when its state is full. It holds the jobs of
// `bench sustain`, produces their events, checks and times their rows, and decides which rate to try next. It starts no engine.
package sustain

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/bench/internal/script"
)

const (
	// partitions is the size of every topic, and equals Flink's parallelism.
	partitions = 2
	sinkTable  = "results"

	// LargeMemory is the least `memory` of a node, in bytes.
	LargeMemory = 256 << 20
	// profileBytes is the width of a large job's rows. Narrower ones would take longer to preload.
	profileBytes = 8 << 10
)

// Job is a query with its events. Events are numbered from 0, and come in rounds that have one event of each key.
// The column n of a row is the newest event that the row reflects, and its column v is a function of n.
type Job struct {
	Name  string
	Title string // in the report
	// Fills says that the state behind a row grows until the job is preloaded.
	Fills bool
	// Unsteady says that it goes on growing with the rate, so that a search would have no answer.
	Unsteady bool
	// Large says that its state is ten times LargeMemory.
	Large bool

	keys   int // a multiple of partitions, so that a key stays in one partition
	rounds int // that fill the state
	// waits is how many rounds get their rows together when the watermark passes them, or 0 if rows don't wait for it.
	waits       int
	lags        int  // by so many rounds, its watermark passes them later than usual
	windowed    bool // a key has one row for those rounds
	races       bool // its event time keeps the pace of the history, so that windows close often
	newEvery    int  // one of so many visitors is new after the preload
	miniBatches bool // Flink gains from them, since a key has many updates in a moment

	tables  []table
	columns string // of its sink, before n and v
	key     string // the sink's primary key, or "" if it is append-only
	query   string
	value   func(e event) int // the column v
}

// Jobs lists all jobs, in the order of the report.
var Jobs = []Job{
	{
		Name: "aggregate", Title: "global aggregate", keys: 200_000, rounds: 1,
		tables: []table{purchases}, columns: "card BIGINT", key: "card",
		query: `SELECT card, MAX(n), SUM(amount) FROM purchases GROUP BY card`,
		value: func(e event) int { return e.sumSince(0) },
	},
	{
		Name: "hopping", Title: "hopping window of an hour", Fills: true, keys: 200, rounds: hour, waits: 3, windowed: true, races: true,
		tables: []table{purchases}, columns: "card BIGINT",
		query: `SELECT card, MAX(n), SUM(amount)
FROM TABLE(HOP(TABLE purchases, DESCRIPTOR(ts), INTERVAL '30' SECOND, INTERVAL '1' HOUR))
GROUP BY window_start, window_end, card`,
		value: func(e event) int { return e.sumSince(e.round - hour + 1) },
	},
	{
		Name: "over", Title: "`OVER` 360 rows", Fills: true, keys: 200, rounds: hour, waits: 1,
		tables: []table{purchases}, columns: "card BIGINT",
		query: `SELECT card, n, SUM(amount) OVER (PARTITION BY card ORDER BY ts ROWS BETWEEN 359 PRECEDING AND CURRENT ROW) FROM purchases`,
		value: func(e event) int { return e.sumSince(e.round - 359) },
	},
	{
		Name: "over-range", Title: "`OVER` an hour", Fills: true, Unsteady: true, keys: 200, rounds: hour, waits: 1,
		tables: []table{purchases}, columns: "card BIGINT",
		query: `SELECT card, n, SUM(amount) OVER (PARTITION BY card ORDER BY ts RANGE BETWEEN INTERVAL '1' HOUR PRECEDING AND CURRENT ROW)
FROM purchases`,
		value: func(e event) int { return e.sumSince(e.firstOfHour()) },
	},
	{
		// Every fourth round ends a run, and each event of the run begins a match. So n is a match's first event.
		// For each event, Flink seeks among its key's waiting events and times. If a key has none, RocksDB steps over the deleted ones of
		// all later keys, and Flink takes under 1,000 events a second. So the watermark lags, and the events are spread over many keys.
		Name: "pattern", Title: "`MATCH_RECOGNIZE`", keys: 1000, rounds: 40, waits: 4, lags: laggingRounds,
		tables: []table{laggingPurchases}, columns: "card BIGINT",
		query: `SELECT card, n, v FROM purchases MATCH_RECOGNIZE (
  PARTITION BY card ORDER BY ts
  MEASURES FIRST(n) AS n, SUM(amount) AS v
  AFTER MATCH SKIP TO NEXT ROW
  PATTERN (A* B) WITHIN INTERVAL '1' MINUTE
  DEFINE A AS MOD(A.amount, 4) < 3, B AS MOD(B.amount, 4) = 3)`,
		value: func(e event) int { return event{round: e.round | 3}.sumSince(e.round) },
	},
	{
		Name: "distinct", Title: "exact distinct", Fills: true, keys: 500, rounds: 1000, newEvery: 50, miniBatches: true,
		tables: []table{visits}, columns: "page BIGINT", key: "page",
		query: `SELECT page, MAX(n), COUNT(DISTINCT visitor) FROM visits GROUP BY page`,
		value: event.visitors,
	},
	{
		Name: "interval", Title: "interval join of an hour", Fills: true, keys: 400, rounds: hour,
		tables: []table{orders, payments}, columns: "id BIGINT",
		query: `SELECT o.id, p.n, o.amount FROM orders o
JOIN payments p ON p.id = o.id AND p.ts BETWEEN o.ts AND o.ts + INTERVAL '1' HOUR`,
		value: func(e event) int { return e.paid().round },
	},
	{
		Name: "tables", Title: "join of tables", keys: 150_000, rounds: 1,
		tables: []table{customers, accounts}, columns: "id BIGINT, address STRING", key: "id",
		query: `SELECT a.id, c.address, a.n, c.city FROM accounts a JOIN customers c ON c.id = a.customer`,
		value: event.city,
	},
	{
		// The excerpt depends on both tables, so the join has to store each profile whole, and yet its rows are narrow.
		Name: "large", Title: "join of tables, ten times `memory`", Large: true, keys: 10 * LargeMemory / profileBytes, rounds: 1,
		tables: []table{profiles, accounts}, columns: "id BIGINT, excerpt STRING", key: "id",
		query: `SELECT a.id, SUBSTRING(p.profile FROM CAST(MOD(a.n, 8000) AS INT) + 1 FOR 16), a.n, p.city
FROM accounts a JOIN profiles p ON p.id = a.customer`,
		value: event.city,
	},
}

// Scaled returns the job with so many times its keys. Each key has as much state as before.
func (j Job) Scaled(factor float64) Job {
	j.keys = max(1, int(float64(j.keys)*factor/partitions)) * partitions
	return j
}

// Growing returns the job with events that add as much to a full state as to an empty one.
func (j Job) Growing() Job {
	j.newEvery = 1
	return j
}

// Script returns the job in Flink SQL. guarantee is its sink's delivery guarantee.
func (j Job) Script(topics script.Topics, guarantee string) string {
	var text strings.Builder
	for _, t := range j.tables {
		text.WriteString(topics.Source(t.name, t.columns, t.format))
	}
	// With these options, Flink batches and compresses its rows as Watershed does.
	text.WriteString(topics.Sink(sinkTable, j.columns+", n BIGINT, v BIGINT", j.key, guarantee, script.Option("properties.batch.size", "262144"),
		script.Option("properties.linger.ms", "20"), script.Option("properties.compression.type", "snappy")))
	fmt.Fprintf(&text, "INSERT INTO %s\n%s;\n", sinkTable, j.query)
	return text.String()
}

// FlinkTuning returns statements that only Flink runs, before the script.
func (j Job) FlinkTuning() string {
	if !j.miniBatches {
		return ""
	}
	return `SET 'table.exec.mini-batch.enabled' = 'true';
SET 'table.exec.mini-batch.allow-latency' = '200 ms';
SET 'table.exec.mini-batch.size' = '50000';
`
}

// lookahead returns how many more events move the watermark of every partition past a round.
func (j *Job) lookahead() int {
	if j.waits == 0 {
		return 0
	}
	return j.lags*j.keys + partitions
}

// group returns how many consecutive events get their rows at the same moment.
func (j *Job) group() int { return max(1, j.waits*j.keys) }

// releaser returns the event after which an engine can write the row of event n.
func (j *Job) releaser(n int) int { return (n/j.group()+1)*j.group() - 1 + j.lookahead() }

// released returns how many events can have a row when so many are produced.
func (j *Job) released(produced int) int {
	return max(0, produced-j.lookahead()) / j.group() * j.group()
}
