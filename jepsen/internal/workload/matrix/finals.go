package matrix

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

const (
	// delay is that of the watermark. It exceeds the disorder of the events, plus the time in which a new region joins.
	delay = 8 * time.Second
	// span is the length of a window, the gap of a session, and the bound of a pattern. The join's interval is half as long.
	span = 2 * time.Second
	// bigAmount divides the transfers of the pattern.
	bigAmount = 600
)

// timedTransfers leaves no partition out for being idle, and leaves out the records that only end the logs. So no row is ever corrected.
var timedTransfers = fmt.Sprintf(`CREATE SOURCE transfers (id BIGINT, branch BIGINT, payer BIGINT, payee BIGINT, amount BIGINT, ms BIGINT, ts TIMESTAMP,
  WATERMARK FOR ts AS ts - %s) WITH (topic = '%s', format = 'json', time.unit = 'ms', idle_after = '1h');
CREATE VIEW events AS SELECT * FROM transfers WHERE id > 0;
`, interval(delay), topic)

func interval(d time.Duration) string { return fmt.Sprintf("INTERVAL '%.0f' SECOND", d.Seconds()) }

// threshold falls with the second version, which would find new rows in the past. It rises with the third.
func threshold(version int64) int64 { return []int64{600, 400, 100}[version%3] }

// passes follows a row's value in SQL, and row.passes is the same in Go.
func passes(version int64) string { return fmt.Sprint("% 1000 >= ", threshold(version)) }

func (r row) passes(version int64) bool { return r.v%1000 >= threshold(version) }

var finalKinds = []kind{
	{name: "filter", subject: "filters", plain: true,
		query:   "SELECT id AS k, ms AS t, amount AS v, $VERSION FROM events WHERE amount $PASSES",
		compute: func(events []transfer) []row { return lists.Map(events, rowOf) }},

	{name: "windows", subject: "windows", plain: true, option: "retention = '1d'", withCuts: windowsOfAccounts,
		query: "SELECT branch AS k, max(ms) AS t, sum(amount) AS v, $VERSION FROM TUMBLE(events, ts, " + interval(span) + ")\n" +
			"GROUP BY window_start, window_end, branch HAVING sum(amount) $PASSES",
		compute: func(events []transfer) []row {
			return sums(events, branchOf, func(last, next int64) bool { return last/span.Milliseconds() == next/span.Milliseconds() })
		}},

	{name: "sessions", subject: "sessions", plain: true, sessions: true, option: "retention = '1d'",
		query: "SELECT payee AS k, max(ms) AS t, sum(amount) AS v, $VERSION\n" +
			"FROM TABLE(SESSION(TABLE events PARTITION BY payee, DESCRIPTOR(ts), " + interval(span) + "))\n" +
			"GROUP BY window_start, window_end, payee HAVING sum(amount) $PASSES",
		compute: func(events []transfer) []row {
			return sums(events, func(e transfer) int64 { return e.Payee }, func(last, next int64) bool { return next-last < span.Milliseconds() })
		}},

	{name: "relays", subject: "interval joins", option: "retention = '1d'",
		query: "SELECT a.ms AS k, b.ms AS t, a.amount + b.amount AS v, $VERSION FROM events AS a JOIN events AS b\n" +
			"ON a.payee = b.payer AND b.ts BETWEEN a.ts AND a.ts + " + interval(span/2) + " WHERE (a.amount + b.amount) $PASSES",
		compute: relays},

	{name: "alerts", subject: "deduplicated alerts", early: true, option: "deduplication.ttl = '1h'",
		query: "SELECT id AS k, ms AS t, amount AS v, $VERSION\n" +
			"FROM (SELECT * FROM events QUALIFY row_number() OVER (PARTITION BY id ORDER BY ts) = 1) AS firsts WHERE amount $PASSES",
		compute: firsts},

	{name: "patterns", subject: "patterns", option: "retention = '1d'",
		query: fmt.Sprintf(`SELECT branch AS k, t, v, $VERSION FROM events MATCH_RECOGNIZE (
  PARTITION BY branch ORDER BY ts MEASURES big.ms AS t, sum(amount) AS v
  PATTERN (petty{2,} big) WITHIN %s DEFINE petty AS amount < %d, big AS amount >= %[2]d) AS matches
WHERE v $PASSES`, interval(span), bigAmount),
		compute: matches},
}

// events returns the transfers that final rows are made of, in the order of their times.
func (l logs) events() []transfer {
	events := lists.Filter(slices.Concat(l...), func(t transfer) bool { return t.ID > 0 })
	slices.SortFunc(events, func(a, b transfer) int { return cmp.Compare(a.Millis, b.Millis) })
	return events
}

func rowOf(e transfer) row { return row{k: e.ID, t: e.Millis, v: e.Amount} }

func branchOf(e transfer) int64 { return e.Branch }

// sums adds up the events of each key, for as long as their times belong together.
func sums(events []transfer, key func(transfer) int64, together func(last, next int64) bool) (rows []row) {
	open := map[int64]int{}
	for _, e := range events {
		i, ok := open[key(e)]
		if !ok || !together(rows[i].t, e.Millis) {
			i, rows = len(rows), append(rows, row{k: key(e)})
			open[key(e)] = i
		}
		rows[i].t, rows[i].v = e.Millis, rows[i].v+e.Amount
	}
	return rows
}

func relays(events []transfer) (rows []row) {
	for _, a := range events {
		for _, b := range events {
			if a.Payee == b.Payer && a.Millis <= b.Millis && b.Millis <= a.Millis+span.Milliseconds()/2 {
				rows = append(rows, row{k: a.Millis, t: b.Millis, v: a.Amount + b.Amount})
			}
		}
	}
	return rows
}

func firsts(events []transfer) (rows []row) {
	seen := map[int64]bool{}
	for _, e := range events {
		if !seen[e.ID] {
			seen[e.ID], rows = true, append(rows, rowOf(e))
		}
	}
	return rows
}

// matches finds each big transfer that follows at least two petty ones of its branch within the span.
func matches(events []transfer) (rows []row) {
	petty := map[int64][]transfer{} // since the branch's last big one
	for _, e := range events {
		if e.Amount < bigAmount {
			petty[e.Branch] = append(petty[e.Branch], e)
			continue
		}
		match := row{k: e.Branch, t: e.Millis, v: e.Amount}
		recent := lists.Filter(petty[e.Branch], func(p transfer) bool { return e.Millis-p.Millis < span.Milliseconds() })
		for _, p := range recent {
			match.v += p.Amount
		}
		if len(recent) >= 2 {
			rows = append(rows, match)
		}
		delete(petty, e.Branch)
	}
	return rows
}
