package read_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/plan"
)

// form is a query with a column x. $size is an interval that grows with the time that the state covers, $twice is twice that,
// and $n is its seconds.
type form struct {
	name, query, options string
	// scale multiplies both states of a growth, or of an output/growth, where the small one would be too small to have the form's constant costs.
	scale map[string]int
	// spikes says that it walks each slice once, for its filter. A phase is then the cheapest of several, since a cliff is in all of them.
	spikes bool
	// rejects names an output that the form can't have.
	rejects string
}

const (
	tumble   = " FROM TUMBLE(clicks, ts, $size) GROUP BY window_start, window_end, k"
	hop      = " FROM HOP(clicks, ts, INTERVAL '2' SECOND, $size) GROUP BY window_start, window_end, k"
	cumulate = " FROM CUMULATE(clicks, ts, INTERVAL '2' SECOND, $size) GROUP BY window_start, window_end, k"
	windowed = "SELECT window_start, window_end, k, "
	within   = " AND b.ts BETWEEN a.ts - $size AND a.ts"
	ahead    = " AND b.ts BETWEEN a.ts AND a.ts + $size"
	matches  = "SELECT k, x FROM clicks MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts MEASURES sum(a.v) + b.v AS x "
	defined  = " DEFINE a AS v % 5 <> 0, b AS v % 5 = 0)"
	ttl      = "WITH (ttl = '$ns')"
)

// A change cache reads a constant number of slots ahead for each miss, until it has the whole stage. With these scales it does so in both states.
var (
	manyKeys    = map[string]int{moreKeys: 16}
	manyAppends = map[string]int{"appends/" + longerTime: 24}
)

var forms = []form{
	{name: "select", query: "SELECT id, v AS x FROM clicks"},
	{name: "select of a table", query: "SELECT id, v AS x FROM orders"},
	{name: "union all", query: "SELECT v AS x FROM clicks UNION ALL SELECT v FROM visits"},
	{name: "intersect", query: "SELECT k AS x FROM clicks INTERSECT SELECT k FROM visits"},

	{name: "global", query: "SELECT k, sum(v) AS x, max(v), avg(v), stddev(v) FROM clicks GROUP BY k"},
	{name: "global by uuid", query: "SELECT md5(k::text)::uuid AS id, sum(v) AS x, max(ts::time) FROM clicks GROUP BY 1"},
	{name: "global with ttl", query: "SELECT k, sum(v) AS x, max(v) FROM clicks GROUP BY k", options: ttl},
	{name: "tumbling", scale: manyKeys, query: windowed + "sum(v) AS x" + tumble},
	{name: "hopping", query: windowed + "max(v) AS x" + hop},
	{name: "hopping in two slices", query: windowed + "max(v) AS x FROM HOP(clicks, ts, INTERVAL '16' SECOND, INTERVAL '32' SECOND) GROUP BY window_start, window_end, k"},
	{name: "cumulative", query: windowed + "max(v) AS x" + cumulate},
	{name: "short sessions", query: windowed + "sum(v) AS x FROM SESSION(clicks, ts, INTERVAL '0.005' SECOND) GROUP BY window_start, window_end, k"},
	{name: "long sessions", query: windowed + "sum(v) AS x FROM SESSION(clicks, ts, INTERVAL '3' SECOND) GROUP BY window_start, window_end, k"},
	{name: "windows of windows", query: "WITH seconds AS (SELECT k, sum(v) AS v FROM TUMBLE(clicks, ts, INTERVAL '1' SECOND) GROUP BY window_start, k) " +
		windowed + "max(v) AS x FROM TUMBLE(seconds, window_time, $size) GROUP BY window_start, window_end, k"},
	{name: "cumulative windows of windows", scale: manyKeys, query: "WITH sums AS (" + windowed + "sum(v) AS v" + tumble + ") " +
		"SELECT window_end, max(v) AS x FROM CUMULATE(sums, window_time, $size, $twice) GROUP BY window_start, window_end"},

	{name: "now as a lower bound", query: "SELECT k, sum(v) AS x FROM clicks WHERE ts > now() - $size GROUP BY k"},
	{name: "now between two columns", query: "SELECT id, v AS x FROM orders WHERE now() BETWEEN ts AND ts + $size"},
	{name: "now in two bounds under or", query: "SELECT v AS x FROM clicks WHERE v % 3 = 0 OR ts BETWEEN now() - $size AND now()"},
	{name: "now as a value", query: "SELECT k, count(*) FILTER (WHERE ts > now() - $size) AS x FROM clicks GROUP BY k"},
	{name: "now in having", query: "SELECT k, sum(v) AS x FROM clicks GROUP BY k HAVING max(ts) > now() - $size"},

	{name: "global distinct", query: "SELECT k, count(DISTINCT v) AS x FROM clicks GROUP BY k"},
	{name: "tumbling distinct", query: windowed + "count(DISTINCT v) AS x" + tumble},
	{name: "hopping distinct", query: windowed + "count(DISTINCT v) AS x" + hop},
	{name: "session distinct", query: windowed + "count(DISTINCT v) AS x FROM SESSION(clicks, ts, INTERVAL '3' SECOND) GROUP BY window_start, window_end, k"},
	{name: "session distinct in one gap", query: windowed + "count(DISTINCT v) AS x FROM SESSION(clicks, ts, $size) GROUP BY window_start, window_end, k"},
	{name: "global distinct with having", query: "SELECT k, count(DISTINCT v) AS x FROM clicks GROUP BY k HAVING count(DISTINCT v) > 1"},
	{name: "global unique", query: "SELECT k, sum(v) AS x FROM payments GROUP BY k"},
	{name: "tumbling unique", query: windowed + "sum(v) AS x FROM TUMBLE(payments, ts, $size) GROUP BY window_start, window_end, k"},
	{name: "session unique", query: windowed + "sum(v) AS x FROM SESSION(payments, ts, INTERVAL '3' SECOND) GROUP BY window_start, window_end, k"},
	{name: "keep first", query: "SELECT k, v AS x FROM clicks QUALIFY row_number() OVER (PARTITION BY k ORDER BY ts) = 1"},
	{name: "keep last", query: "SELECT k, v AS x FROM clicks QUALIFY row_number() OVER (PARTITION BY k ORDER BY ts DESC) = 1"},

	{name: "sum of a table", query: "SELECT k, sum(v) AS x FROM orders GROUP BY k"},
	{name: "extremes of a table", query: "SELECT k, max(v) - min(v) AS x FROM orders GROUP BY k"},
	{name: "tied extremes of a table", query: "SELECT k, max(v % 2) AS x FROM orders GROUP BY k"},
	{name: "distinct of a table", query: "SELECT k, count(DISTINCT v) AS x FROM orders GROUP BY k"},
	{name: "sketch of a table", query: "SELECT k, approx_count_distinct(v % 16) AS x FROM orders GROUP BY k"},
	{name: "growing sketch of a table", query: "SELECT k, approx_count_distinct(v) AS x, max(v) FROM orders GROUP BY k"},
	{name: "most frequent of a table", query: "SELECT k, topk(v, 3) AS most, sum(v) AS x FROM orders GROUP BY k"},
	{name: "quantile of a table", query: "SELECT k, quantile(v % 16, 0.5) AS x FROM orders GROUP BY k"},
	{name: "exact percentile", query: "SELECT k, median(v % 4) AS x, string_agg(DISTINCT (v % 4)::text, ',' ORDER BY (v % 4)::text) AS seen FROM clicks GROUP BY k"},
	{name: "exact percentile of a table", query: "SELECT k, median(v % 4) + mode() WITHIN GROUP (ORDER BY v % 4) AS x FROM orders GROUP BY k"},
	{name: "maximum of sums", query: "SELECT max(s) AS x FROM (SELECT k, sum(v) AS s FROM clicks GROUP BY k)"},
	{name: "maximum of a window", scale: manyKeys, query: "SELECT window_start, max(s) AS x FROM (" + windowed + "sum(v) AS s" + tumble + ") GROUP BY window_start"},

	{name: "top of events", query: "SELECT k, v AS x FROM clicks QUALIFY row_number() OVER (PARTITION BY k ORDER BY v DESC) <= 3"},
	{name: "top of a table", query: "SELECT k, v AS x FROM orders QUALIFY row_number() OVER (PARTITION BY k ORDER BY v DESC) <= 3"},
	{name: "top of tied counts", query: "SELECT k, count(*) AS x FROM clicks GROUP BY k ORDER BY x DESC LIMIT 3"},
	{name: "top of a window", scale: manyKeys, query: "SELECT window_start, k, x FROM (" + windowed + "sum(v) AS x" + tumble + ") " +
		"QUALIFY rank() OVER (PARTITION BY window_start ORDER BY x DESC) <= 3"},

	{name: "lag", scale: manyAppends, query: "SELECT lag(v) OVER (PARTITION BY k ORDER BY ts) AS x FROM clicks"},
	{name: "lead", scale: manyAppends, query: "SELECT lead(v, $n) OVER (PARTITION BY k ORDER BY ts) AS x FROM clicks"},
	{name: "lead beside other frames", scale: manyAppends,
		query: "SELECT lead(v, $n, 0) OVER w + lead(v) OVER w + sum(v) OVER w AS x FROM clicks WINDOW w AS (PARTITION BY k ORDER BY ts)"},
	{name: "over rows", scale: manyAppends, query: "SELECT max(v) OVER (PARTITION BY k ORDER BY ts ROWS $n PRECEDING) AS x FROM clicks"},
	{name: "over a range", query: "SELECT max(v) OVER (PARTITION BY k ORDER BY ts RANGE $size PRECEDING) AS x FROM clicks"},
	// The changes of one flush share a single walk over a smaller key.
	{name: "sorted neighbours", scale: map[string]int{busierKey: 4, longerTime: 4},
		query: "SELECT v + sum(v) OVER (PARTITION BY k ORDER BY v DESC ROWS BETWEEN 2 PRECEDING AND 1 FOLLOWING) AS x FROM orders"},
	{name: "sorted ranks", query: "SELECT v + rank() OVER w + dense_rank() OVER w AS x FROM orders WINDOW w AS (PARTITION BY k ORDER BY id)"},
	{name: "sorted running total", query: "SELECT sum(v) OVER (PARTITION BY k ORDER BY id) AS x FROM clicks"},
	{name: "over all before", scale: manyAppends, query: "SELECT sum(v) OVER (PARTITION BY k ORDER BY ts) AS x FROM clicks"},

	// Matches are rare, so the constant read-ahead of a change cache falls into only some phases.
	{name: "pattern", scale: manyAppends, spikes: true, query: matches + "PATTERN (a{2,} b) WITHIN $size" + defined},
	{name: "pattern with a lookback", query: matches + "PATTERN (a{2,} b) WITHIN $size" + defined, options: "WITH (over.lookback = '1d')"},
	{name: "pattern from every row", query: matches + "AFTER MATCH SKIP TO NEXT ROW PATTERN (a b) WITHIN $size" + defined},
	{name: "pattern whose matches never part", scale: manyAppends, query: matches + "PATTERN (a{2} b))"},

	{name: "join by id", query: "SELECT a.v + b.v AS x FROM clicks a JOIN visits b USING (id)"},
	{name: "join with join.ttl", query: "SELECT a.v AS x, b.v FROM clicks a JOIN visits b USING (id)", options: "WITH (join.ttl = '$ns')", rejects: "later stage"},
	{name: "full join with join.ttl", query: "SELECT id AS x, a.v + b.v AS v FROM clicks a FULL JOIN visits b USING (id)",
		options: "WITH (join.ttl = '$ns')", rejects: "later stage"},
	{name: "join with ttl", query: "SELECT a.v + b.v AS x FROM clicks a JOIN users b USING (k)", options: ttl},
	{name: "left join", query: "SELECT a.v + b.v AS x FROM signups a LEFT JOIN clicks b USING (k)"},
	{name: "left join on a condition", query: "SELECT a.v + b.v AS x FROM signups a LEFT JOIN clicks b ON a.k = b.k AND a.v <> b.v"},
	{name: "full join", query: "SELECT a.v + b.v AS x FROM clicks a FULL JOIN users b USING (k)"},
	{name: "semi join", query: "SELECT v AS x FROM clicks a WHERE EXISTS (SELECT 1 FROM visits b WHERE a.k = b.k)"},
	{name: "anti join", query: "SELECT v AS x FROM users a WHERE NOT EXISTS (SELECT 1 FROM orders b WHERE a.k = b.k)"},
	{name: "join of tables", query: "SELECT a.v + b.v AS x FROM orders a JOIN users b USING (k)"},
	{name: "join of tables by the first key", query: "SELECT a.id AS x, a.v + b.v AS v FROM orders a LEFT JOIN users b USING (k)"},
	{name: "copy of a table", query: "SELECT id AS x, v FROM orders"},
	{name: "join with a maximum", query: "SELECT id AS x FROM orders WHERE v = (SELECT max(v) FROM orders)"},
	{name: "join without an equality", query: "SELECT a.v + b.v AS x FROM clicks a JOIN (SELECT * FROM users WHERE k = 0) b ON a.v <> b.v"},
	{name: "range join", options: sortedJoins, query: "SELECT a.v + b.v AS x FROM clicks a JOIN visits b ON a.k = b.k AND a.id BETWEEN b.id - 1 AND b.id + 1"},
	// A point takes a seek for each magnitude of its key's ranges. These have one, as times do.
	{name: "left range join of a table", options: sortedJoins, query: "SELECT a.v AS x FROM orders a LEFT JOIN visits b ON a.k = b.k AND a.v + 1e9 BETWEEN b.v + 1e9 AND b.v + 1e9 + 1"},
	{name: "anti join with a bound", options: sortedJoins, query: "SELECT v AS x FROM clicks a WHERE NOT EXISTS (SELECT 1 FROM visits b WHERE a.k = b.k AND b.id > a.id)"},
	{name: "moving bound", options: sortedJoins, query: "SELECT v AS x FROM clicks WHERE id > (SELECT max(id) FROM clicks) - $n"},
	{name: "moving bound of each key", options: sortedJoins, query: "SELECT v AS x FROM clicks a WHERE id < (SELECT max(id) FROM visits b WHERE a.k = b.k)"},
	{name: "as-of join", query: "SELECT a.v + b.v AS x FROM clicks a ASOF JOIN visits b ON a.k = b.k AND a.ts >= b.ts"},
	// The rows that wait for a partner share the key null, from which each is soon withdrawn.
	{name: "left as-of join ahead", query: "SELECT a.v, b.v AS x FROM clicks a ASOF LEFT JOIN visits b ON a.k = b.k AND a.id < b.id"},
	{name: "left as-of join", query: "SELECT a.v, b.v AS x FROM clicks a ASOF LEFT JOIN visits b ON a.k = b.k AND a.ts >= b.ts"},
	{name: "latest row of a lateral query",
		query: "SELECT a.v + b.v AS x FROM clicks a, LATERAL (SELECT v FROM visits b WHERE a.k = b.k AND b.ts <= a.ts ORDER BY ts DESC LIMIT 1) b"},
	{name: "window join", query: "SELECT a.v + b.v AS x FROM TUMBLE(clicks, ts, $size) a LEFT JOIN TUMBLE(visits, ts, $size) b USING (id, window_start)"},
	{name: "interval join", query: "SELECT a.v + b.v AS x FROM clicks a JOIN visits b ON a.id = b.id" + within},
	{name: "left interval join", query: "SELECT a.v + b.v AS x FROM clicks a LEFT JOIN signups b ON a.k = b.k" + within, spikes: true},
	{name: "semi interval join", query: "SELECT v AS x FROM clicks a WHERE EXISTS (SELECT 1 FROM visits b WHERE a.k = b.k" + within + ")",
		spikes: true, scale: map[string]int{longerTime: 4}}, // a seek in a slice begins with a few steps
	{name: "semi interval join ahead", query: "SELECT v AS x FROM clicks a WHERE EXISTS (SELECT 1 FROM visits b WHERE a.k = b.k" + ahead + ")"},
	{name: "anti interval join", query: "SELECT v AS x FROM signups a WHERE NOT EXISTS (SELECT 1 FROM visits b WHERE a.k = b.k" + within + ")", spikes: true},
	{name: "temporal join", query: "SELECT a.v + b.v AS x FROM clicks a JOIN rates FOR SYSTEM_TIME AS OF a.ts AS b ON a.k = b.k"},
}

// output is a way in which the rows of a query leave it.
type output struct{ name, script string }

const (
	sortedJoins = "WITH (join.sorted = true)"
	view        = "CREATE MATERIALIZED VIEW result $options AS $query;"
	toTopic     = "CREATE SINK FROM result WITH (kafka.topic = 'out', "
)

var outputs = []output{
	{"rows", view + toTopic + "kafka.form = 'rows')"},
	{"early rows", view + toTopic + "kafka.form = 'rows', kafka.early = true)"},
	{"appends", view + toTopic + "kafka.form = 'append', kafka.corrections = 'auto')"},
	{"upserts", "CREATE MATERIALIZED VIEW result (PRIMARY KEY (x)) $options AS $query;" + toTopic + "kafka.form = 'upsert')"},
	{"later stage", "CREATE VIEW earlier AS $query; CREATE MATERIALIZED VIEW result $options AS SELECT x, count(*) FROM earlier GROUP BY x;" +
		toTopic + "kafka.form = 'rows')"},
	{"watch", view},
}

// event is one step of a history. Each topic gets a record for it, so that all watermarks move.
type event struct {
	id, key int
	newKey  bool
	time    int64
}

type record struct{ key, value []byte }

// topic is a source with the columns id, k, v and ts.
type topic struct {
	name, primaryKey, options string
	records                   func(event) []event
}

var topics = []topic{
	{name: "clicks", records: each},
	{name: "visits", records: each},
	{name: "payments", options: ", unique = 'id'", records: each},
	{name: "signups", records: oncePerKey},
	{name: "users", primaryKey: "k", records: oncePerKey},
	{name: "rates", primaryKey: "k", records: each},
	{name: "orders", primaryKey: "id", records: withUpdate},
}

func each(e event) []event { return []event{e} }

// oncePerKey gives the later events of a key to keys that nothing joins.
func oncePerKey(e event) []event {
	if !e.newKey {
		e.key = -e.id
	}
	return []event{e}
}

// withUpdate also changes an older row.
func withUpdate(e event) []event {
	older := e
	older.id /= 2
	return []event{e, older}
}

func (e event) recordsOf(name string) (list []record) {
	if name == plan.ClockTopic {
		return []record{{[]byte("a"), plan.Tick(e.time)}}
	}
	t := topics[slices.IndexFunc(topics, func(t topic) bool { return t.name == name })]
	for _, r := range t.records(e) {
		key := fmt.Appendf(nil, `{"id":%d}`, r.id)
		if t.primaryKey == "k" {
			key = fmt.Appendf(nil, `{"k":%d}`, r.key)
		}
		v := (e.id + r.id) * 104_729 % 1_000_003 // in no order
		if r.id%4 == 0 {
			v = 2_000_000 + e.id + r.id // a new maximum
		}
		list = append(list, record{key, fmt.Appendf(nil, `{"id":%d,"k":%d,"v":%d,"ts":%d}`, r.id, r.key, v, r.time)})
	}
	return list
}

// declarationsFor declares the topics that a script names.
func declarationsFor(script string) (text string) {
	for _, t := range topics {
		if !strings.Contains(script, t.name) {
			continue
		}
		columns := "id BIGINT, k BIGINT, v BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '0.02' SECOND"
		if t.primaryKey != "" {
			columns += ", PRIMARY KEY (" + t.primaryKey + ")"
			t.options += ", envelope = 'upsert'"
		}
		text += fmt.Sprintf("CREATE TABLE %s (%s) WITH (format = 'json', time.unit = 'ms'%s);\n", t.name, columns, t.options)
	}
	return text
}
