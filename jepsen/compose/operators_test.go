package compose

import (
	"cmp"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// operator is a query of the relation {in}. Both have the columns id, k, v and ts, so any operator can read any other.
type operator struct {
	name, sql string
	// postgres has the same rows, for a form that PostgreSQL lacks.
	postgres string
	// ties says that two different rows of the result may have the same k and ts. Over such rows, {ties} completes an order by ts, so
	// that the result is defined. Otherwise the order is by the event time alone, for which the planner has stages of its own.
	ties bool
}

// The windows of PostgreSQL's queries, which have the columns of {in}, and their bounds.
const (
	hourOfTs = `date_bin('1 hour', ts, 'epoch')`
	tumbled  = `(SELECT *, ` + hourOfTs + ` AS window_start, ` + hourOfTs + ` + INTERVAL '1 hour' AS window_end FROM {in} i WHERE ts IS NOT NULL)`
	hopped   = `(SELECT i.*, window_start, window_start + INTERVAL '2 hours' AS window_end
		FROM {in} i, generate_series(` + hourOfTs + ` - INTERVAL '1 hour', ts, '1 hour') window_start)`
	cumulated = `(SELECT i.*, window_start, window_end FROM {in} i, date_bin('3 hours', ts, 'epoch') window_start,
		generate_series(` + hourOfTs + ` + INTERVAL '1 hour', window_start + INTERVAL '3 hours', '1 hour') window_end)`
	sessions = `(SELECT *, count(*) FILTER (WHERE ts >= before + INTERVAL '70 minutes') OVER (PARTITION BY k ORDER BY ts) AS session
		FROM (SELECT *, lag(ts) OVER (PARTITION BY k ORDER BY ts) AS before FROM {in} i WHERE ts IS NOT NULL) i)`
)

// ofWindows begins PostgreSQL's query for the aggregates of windows, up to FROM.
const ofWindows = `SELECT min(id) AS id, k, sum(v)::bigint AS v, window_end - INTERVAL '1 millisecond' AS ts FROM `

// operators has the forms of each kind.
var operators = [][]operator{{
	{name: "filter", sql: `SELECT * FROM {in} i WHERE v <> 3 OR v IS NULL`},
	{name: "project", sql: `SELECT id, k, coalesce(v, 0) + id % 3 AS v, ts FROM {in} i`},
	{name: "local_hour", sql: `SELECT id, k, extract(hour FROM ts)::bigint AS v, ts FROM {in} i`},
	{name: "own_zone", sql: `SELECT id, k, extract(hour FROM ts AT TIME ZONE CASE WHEN k = 'a' THEN 'Asia/Kolkata' ELSE 'America/New_York' END)::bigint AS v, ts
		FROM {in} i`},
	{name: "function", sql: `SELECT id, k, twice(v) AS v, ts FROM {in} i`},
	{name: "now", sql: `SELECT * FROM {in} i WHERE ts > now() - INTERVAL '8 hours'`,
		postgres: `SELECT * FROM {in} i WHERE ts > TIMESTAMPTZ '` + now + `' - INTERVAL '8 hours'`},
}, {
	{name: "group", sql: `SELECT min(id) AS id, k, sum(v)::bigint AS v, max(ts) AS ts FROM {in} i GROUP BY k`},
	{name: "total", sql: `SELECT count(*) AS id, min(k) AS k, max(v) AS v, max(ts) AS ts FROM {in} i`},
	{name: "local_day", sql: `SELECT max(id) AS id, k, count(DISTINCT v) AS v, date_trunc('day', ts) AS ts FROM {in} i GROUP BY k, date_trunc('day', ts)`},
	{name: "having", ties: true, sql: `SELECT count(*) AS id, max(k) AS k, v, min(ts) AS ts FROM {in} i GROUP BY v HAVING sum(id) > 2`},
	{name: "distinct_sums", sql: `SELECT sum(DISTINCT id % 4)::bigint AS id, k, (sum(DISTINCT v) + count(DISTINCT id))::bigint AS v, max(ts) AS ts FROM {in} i GROUP BY k`},
	{name: "rollup", ties: true, sql: `SELECT count(*) AS id, k, max(v) AS v, min(ts) AS ts FROM {in} i GROUP BY ROLLUP (k)`},
}, {
	{name: "distinct", ties: true, sql: `SELECT DISTINCT id % 2 AS id, k, v, ts FROM {in} i`},
	{name: "distinct_on", sql: `SELECT DISTINCT ON (k) id, k, v, ts FROM {in} i ORDER BY k, v, ts, id`},
	{name: "keep_first", sql: `SELECT id, k, v, ts
		FROM (SELECT *, row_number() OVER (PARTITION BY k, v ORDER BY ts{ties}) AS place FROM {in} i) r WHERE place = 1`},
	{name: "keep_last", sql: `SELECT id, k, v, ts
		FROM (SELECT *, row_number() OVER (PARTITION BY k ORDER BY ts DESC{ties}) AS place FROM {in} i) r WHERE place = 1`},
}, {
	{name: "tumble", sql: `SELECT min(id) AS id, k, sum(v)::bigint AS v, window_time AS ts
		FROM TUMBLE({in}, ts, INTERVAL '1' HOUR) GROUP BY window_start, window_end, window_time, k`,
		postgres: ofWindows + tumbled + ` w GROUP BY window_end, k`},
	{name: "hop", sql: `SELECT min(id) AS id, k, sum(v)::bigint AS v, window_time AS ts
		FROM HOP({in}, ts, INTERVAL '1' HOUR, INTERVAL '2' HOUR) GROUP BY window_start, window_end, window_time, k`,
		postgres: ofWindows + hopped + ` w GROUP BY window_end, k`},
	{name: "cumulate", sql: `SELECT min(id) AS id, k, sum(v)::bigint AS v, window_end AS ts
		FROM CUMULATE({in}, ts, INTERVAL '1' HOUR, INTERVAL '3' HOUR) GROUP BY window_end, k`,
		postgres: `SELECT min(id) AS id, k, sum(v)::bigint AS v, window_end AS ts FROM ` + cumulated + ` w GROUP BY window_end, k`},
	{name: "window_start", ties: true, sql: `SELECT id, k, v, window_start AS ts FROM TUMBLE({in}, ts, INTERVAL '1' HOUR)`,
		postgres: `SELECT id, k, v, window_start AS ts FROM ` + tumbled + ` w`},
}, {
	{name: "session", sql: `SELECT min(id) AS id, k, count(*) AS v, window_end AS ts
		FROM SESSION({in}, ts, INTERVAL '70' MINUTE) GROUP BY window_start, window_end, k`,
		postgres: `SELECT min(id) AS id, k, count(*) AS v, max(ts) + INTERVAL '70 minutes' AS ts FROM ` + sessions + ` w GROUP BY session, k`},
}, {
	{name: "top_n", sql: `SELECT id, k, place AS v, ts
		FROM (SELECT *, row_number() OVER (PARTITION BY k ORDER BY v DESC, id, ts) AS place FROM {in} i) r WHERE place <= 3`, ties: true},
	{name: "dense_rank", sql: `SELECT id, k, v, ts FROM (SELECT *, dense_rank() OVER (PARTITION BY k ORDER BY v) AS place FROM {in} i) r WHERE place <= 2`},
	{name: "qualify", sql: `SELECT id, k, v, ts FROM {in} i QUALIFY rank() OVER (PARTITION BY k ORDER BY v) <= 3`,
		postgres: `SELECT id, k, v, ts FROM (SELECT *, rank() OVER (PARTITION BY k ORDER BY v) AS place FROM {in} i) r WHERE place <= 3`},
	{name: "qualify_limit", sql: `SELECT DISTINCT * FROM {in} i QUALIFY rank() OVER (PARTITION BY k ORDER BY v) <= 4 ORDER BY v, id, ts, k LIMIT 10`,
		postgres: `SELECT DISTINCT id, k, v, ts FROM (SELECT *, rank() OVER (PARTITION BY k ORDER BY v) AS place FROM {in} i) r
			WHERE place <= 4 ORDER BY v, id, ts, k LIMIT 10`},
	{name: "limit", sql: `SELECT id, k, v, ts FROM {in} i ORDER BY v, id, ts, k LIMIT 12`},
}, {
	{name: "running_sum", sql: `SELECT id, k, (sum(v) OVER (PARTITION BY k ORDER BY ts))::bigint AS v, ts FROM {in} i`},
	{name: "lag", ties: true, sql: `SELECT id, k, lag(v) OVER (PARTITION BY k ORDER BY ts{ties}) AS v, ts FROM {in} i`},
	{name: "range_frame", sql: `SELECT id, k, count(*) OVER (PARTITION BY k ORDER BY ts RANGE INTERVAL '2' HOUR PRECEDING) AS v, ts FROM {in} i`},
	{name: "rest_of_frame", ties: true, sql: `SELECT id, k,
		first_value(v) OVER (PARTITION BY k ORDER BY ts{ties} ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING) AS v, ts FROM {in} i`},
	{name: "groups_frame", sql: `SELECT id, k, count(*) OVER (PARTITION BY k ORDER BY v GROUPS 1 PRECEDING) AS v, ts FROM {in} i`},
	{name: "partition_total", sql: `SELECT id, k, max(v) OVER (PARTITION BY k) - v AS v, ts FROM {in} i`},
	{name: "rank", sql: `SELECT id, k, rank() OVER (PARTITION BY k ORDER BY v) AS v, ts FROM {in} i`},
}, {
	{name: "table_join", sql: `SELECT i.id, i.k, i.v + u.bonus AS v, i.ts FROM {in} i JOIN users u ON u.k = i.k`},
	{name: "left_join", ties: true, sql: `SELECT i.id, i.k, c.v, i.ts FROM {in} i LEFT JOIN clicks c ON c.id = i.id`},
	{name: "right_side_join", ties: true, sql: `SELECT c.id, c.k, coalesce(i.v, -1) AS v, c.ts FROM clicks c LEFT JOIN {in} i ON i.id = c.id`},
	{name: "full_join", ties: true, sql: `SELECT id, coalesce(i.k, c.k) AS k, i.v + c.v AS v, coalesce(i.ts, c.ts) AS ts FROM {in} i FULL JOIN clicks c USING (id)`},
	{name: "self_join", ties: true, sql: `SELECT a.id, a.k, b.v, a.ts FROM {in} a JOIN {in} b ON a.k = b.k AND a.id <= b.id AND b.id < a.id + 6`},
	{name: "range_join", ties: true, sql: `SELECT i.id, u.k, i.v, i.ts FROM {in} i JOIN users u ON i.v < u.bonus`},
}, {
	{name: "interval_join", ties: true, sql: `SELECT i.id, i.k, c.v, i.ts
		FROM {in} i LEFT JOIN clicks c ON c.k = i.k AND c.ts BETWEEN i.ts - INTERVAL '1' HOUR AND i.ts + INTERVAL '1' HOUR`},
	{name: "window_join", ties: true, sql: `SELECT i.id, i.k, c.v, i.ts FROM TUMBLE({in}, ts, INTERVAL '1' HOUR) i
		JOIN TUMBLE(clicks, ts, INTERVAL '1' HOUR) c ON c.k = i.k AND c.window_start = i.window_start`,
		postgres: `SELECT i.id, i.k, c.v, i.ts FROM ` + tumbled + ` i JOIN clicks c ON c.k = i.k AND c.ts >= window_start AND c.ts < window_end`},
	{name: "lookup", sql: `SELECT i.id, i.k, u.bonus AS v, i.ts FROM {in} i LEFT JOIN users FOR SYSTEM_TIME AS OF i.ts AS u ON u.k = i.k`,
		postgres: `SELECT id, k, (SELECT bonus FROM versions u WHERE u.k = i.k AND u.ts <= i.ts ORDER BY u.ts DESC LIMIT 1) AS v, ts FROM {in} i`},
	{name: "asof_join", sql: `SELECT i.id, i.k, c.v, i.ts FROM {in} i ASOF LEFT JOIN clicks c ON c.k = i.k AND c.ts <= i.ts`,
		postgres: `SELECT id, k, (SELECT v FROM clicks c WHERE c.k = i.k AND c.ts <= i.ts ORDER BY c.ts DESC LIMIT 1) AS v, ts FROM {in} i`},
}, {
	{name: "exists", sql: `SELECT * FROM {in} i WHERE EXISTS (SELECT 1 FROM clicks c WHERE c.k = i.k AND c.id >= i.id)`},
	{name: "not_in", sql: `SELECT * FROM {in} i WHERE v NOT IN (SELECT bonus FROM users)`},
	{name: "row_not_in", sql: `SELECT * FROM {in} i WHERE (k, v) NOT IN (SELECT k, v FROM clicks WHERE id < 12)`},
	{name: "within_in", ties: true, sql: `SELECT * FROM clicks WHERE v IN (SELECT v FROM {in} i)`},
	{name: "within_value", ties: true, sql: `SELECT id, k, (SELECT count(*) FROM {in} i WHERE i.k = c.k) AS v, ts FROM clicks c`},
	{name: "own_maximum", sql: `SELECT * FROM {in} i WHERE v >= (SELECT max(v) FROM {in} m WHERE m.k = i.k) - 2`},
	{name: "lateral", ties: true, sql: `SELECT i.id, i.k, c.v, i.ts
		FROM {in} i, LATERAL (SELECT v FROM clicks c WHERE c.k = i.k ORDER BY c.id DESC LIMIT 2) c`},
}, {
	{name: "union_all", ties: true, sql: `SELECT * FROM {in} i UNION ALL SELECT * FROM clicks`},
	{name: "union", ties: true, sql: `SELECT * FROM clicks UNION SELECT * FROM {in} i`},
	{name: "intersect", sql: `SELECT * FROM {in} a INTERSECT SELECT * FROM {in} b WHERE id % 3 <> 0`},
	{name: "except", sql: `SELECT * FROM {in} i EXCEPT SELECT * FROM clicks`},
	{name: "intersect_all", ties: true, sql: `SELECT id % 2 AS id, k, 1::bigint AS v, date_bin('6 hours', ts, TIMESTAMPTZ '2026-01-01 00:00Z') AS ts FROM {in} a
		INTERSECT ALL SELECT id % 2, k, 1, date_bin('6 hours', ts, TIMESTAMPTZ '2026-01-01 00:00Z') FROM {in} b WHERE id % 3 <> 0`},
	{name: "except_all", ties: true, sql: `SELECT * FROM {in} a UNION ALL SELECT * FROM clicks EXCEPT ALL SELECT * FROM clicks WHERE id % 2 = 0`},
}, {
	{name: "unnest", ties: true, sql: `SELECT id, k, e AS v, ts FROM {in} i, unnest(ARRAY[v, id]) AS u(e)`},
	{name: "unnest_groups", ties: true, sql: `SELECT count(*) AS id, k, unnest(ARRAY[min(v), max(v)]) AS v, max(ts) AS ts FROM {in} i GROUP BY k`},
	{name: "json_elements", ties: true, sql: `SELECT id, k, e::bigint AS v, ts FROM {in} i, jsonb_array_elements_text(jsonb_build_array(v, 1)) AS u(e)`},
	{name: "values", ties: true, sql: `SELECT id, k, v * n AS v, ts FROM {in} i CROSS JOIN (VALUES (1), (2)) AS f(n)`},
}}

// combination has operators from the innermost, which reads the source events, to the outermost.
type combination []operator

func (c combination) String() string {
	return strings.Join(lists.Map(c, func(o operator) string { return o.name }), ",")
}

// hash makes the choices that vary from one combination to the next. They stay the same when operators are added.
func (c combination) hash() int { return int(crc32.ChecksumIEEE([]byte(c.String())) >> 1) }

// combinations returns each operator alone, each pair of operators, and for each triple of kinds one triple of their operators.
func combinations() (all []combination) {
	each := slices.Concat(operators...)
	for _, a := range each {
		all = append(all, combination{a})
	}
	for _, a := range each {
		for _, b := range each {
			all = append(all, combination{a, b})
		}
	}
	for _, a := range operators {
		for _, b := range operators {
			for _, c := range operators {
				n := combination{a[0], b[0], c[0]}.hash()
				all = append(all, combination{a[n%len(a)], b[n/8%len(b)], c[n/64%len(c)]})
			}
		}
	}
	return all
}

// text returns the query of the operators c[from:to]. The first of those reads the relation named in.
func (c combination) text(from, to int, in string) string {
	return c.nested(from, to, in, func(o operator) string { return o.sql })
}

// inPostgres returns the whole query as PostgreSQL takes it.
func (c combination) inPostgres() string {
	return c.nested(0, len(c), "events", func(o operator) string { return cmp.Or(o.postgres, o.sql) })
}

func (c combination) nested(from, to int, in string, textOf func(operator) string) (text string) {
	for i := from; i < to; i++ {
		ties := ""
		if slices.ContainsFunc(c[:i], func(o operator) bool { return o.ties }) {
			ties = ", id, v"
		}
		text = strings.NewReplacer("{in}", in, "{ties}", ties).Replace(strings.Join(strings.Fields(textOf(c[i])), " "))
		in = "(" + text + ")"
	}
	return text
}
