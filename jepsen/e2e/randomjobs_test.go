package e2e

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"
)

// A random job is a chain of steps, each of which reads these columns and gives them again. id tells rows apart.
const randomColumns = "id BIGINT, k INT, n BIGINT, big BIGINT, d DECIMAL(18,8), s TEXT, due TIMESTAMP(6), ts TIMESTAMP"

// In these templates {a|b} is one of the two, «ours¦PostgreSQL's» is what the two spell differently, and $in is the step before. $least is
// what a replace changes.
var (
	// timedBases have an event time, which no two rows share.
	timedBases = []string{
		"SELECT * FROM events WHERE id >= $least",
		`SELECT id, k, {n|coalesce(n, 7)|abs(n) * 2} AS n, big, {d * d|-d|CASE WHEN n > 0 THEN d * d ELSE big END} AS d, s,
			{due|due + INTERVAL '1' HOUR|greatest(due, '2026-03-01 00:00:00.0002')} AS due, ts FROM events WHERE id >= $least`,
	}
	otherBases = []string{
		`SELECT min(id) AS id, k, first(n) AS n, last(big) AS big, {first|last}(d) AS d, last(s) AS s, first(due) AS due
			FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id % 25 ORDER BY ts {ASC|DESC}) AS latest FROM events WHERE id >= $least) r WHERE latest = 1 GROUP BY k`,
		"SELECT * FROM accounts WHERE id >= $least{| AND n <> 1| AND due > '2026-03-01'}",
		`SELECT e.id, {e|a}.k, {e|a}.n, {e|a}.big, {e.d * a.d|coalesce(a.d, e.big)} AS d, a.s, {e|a}.due FROM events e
			{LEFT|} JOIN (SELECT id, k, coalesce(n, 5) AS n, big, d, s, due FROM accounts) a ON e.id % 20 = a.id WHERE e.id >= $least`,
	}
	timedSteps = []string{
		"SELECT min(id) AS id, k, {first|last}(n) AS n, sum(big) AS big, {first|last|sum}(d) AS d, last(s) AS s, {first|max}(due) AS due FROM $in GROUP BY k",
		`SELECT min(id) AS id, k, count(n) AS n, sum(big) AS big, {last|sum}(d) AS d, first(s) AS s, min(due) AS due
			FROM «TUMBLE($in, ts, INTERVAL '1' MINUTE)¦$in» GROUP BY k, «window_start¦date_trunc('minute', ts)»`,
		"SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY {k|s|due} ORDER BY ts {ASC|DESC}) AS latest FROM $in) r WHERE latest = 1",
	}
	otherSteps = []string{
		`SELECT min(id) AS id, k, {sum(n)|count(*)|count(DISTINCT due)} AS n, {sum|max}(big) AS big, {sum|min|max}(d) AS d, min(s) AS s, {min|max}(due) AS due
			FROM $in GROUP BY k{| HAVING count(*) > 1}`,
		"SELECT max(id) AS id, min(k) AS k, count(d) AS n, sum(big) {+|-} max(big) AS big, sum(d) FILTER (WHERE n <> 0) AS d, s, due FROM $in GROUP BY s, due",
		`SELECT min(id) AS id, k, {(4 * percentile_cont(0.25) WITHIN GROUP (ORDER BY n))::bigint|cardinality(array_agg(DISTINCT d))} AS n,
			mode() WITHIN GROUP (ORDER BY n {ASC|DESC}) AS big, {mode()|percentile_disc(0.3)} WITHIN GROUP (ORDER BY d {ASC|DESC}) AS d,
			string_agg(DISTINCT s, '' ORDER BY s {ASC|DESC}) AS s, percentile_disc({0|0.5|1}) WITHIN GROUP (ORDER BY due) AS due FROM $in GROUP BY k`,
		"SELECT max(id) AS id, max(k) AS k, sum(n) AS n, big, d, max(s) AS s, max(due) AS due FROM $in GROUP BY big, d",
		`SELECT id, k, place AS n, big, d, s, due FROM (SELECT *, RANK() OVER ({|PARTITION BY s} ORDER BY {n|big|d|due} {ASC|DESC} NULLS {FIRST|LAST}) AS place
			FROM $in) r WHERE place <= {1|3}`,
		`SELECT id, k, n, big, d, s, due FROM (SELECT *, ROW_NUMBER() OVER ({|PARTITION BY k} ORDER BY {big|d|due} {ASC|DESC} NULLS {FIRST|LAST}, id) AS place
			FROM $in) r WHERE place {= 1|<= 4}`,
		"SELECT id, k, n, big, {round(d, 2)|coalesce(d, 0)|greatest(d, n)|d::numeric(38,4)} AS d, concat_ws('-', s, k) AS s, due FROM $in{| WHERE n IS DISTINCT FROM 2}",
	}
)

// lastStep fixes the places of d before it divides: in PostgreSQL each result of a CASE has its own, and they decide those of a quotient.
const lastStep = `SELECT id, k, n, big, d, s, due,
	{round(d, 16) / nullif(n, 0)|big / 7|n / 2|n / nullif(round(d, 8), 0)|d::text::numeric + 0.1|due::date::text} AS x FROM $in`

var (
	choice      = regexp.MustCompile(`\{[^{}]*\}`)
	dialects    = regexp.MustCompile(`«(.*?)¦(.*?)»`)
	firstOrLast = regexp.MustCompile(`(first|last)\((\w+)\)`)
)

// randomizer makes jobs and their records from a seed.
type randomizer struct{ *rand.Rand }

// fill returns one of some templates, with its choices made.
func (r randomizer) fill(templates ...string) string {
	return choice.ReplaceAllStringFunc(templates[r.IntN(len(templates))], func(c string) string {
		return r.fill(strings.Split(c[1:len(c)-1], "|")...)
	})
}

// randomJob is a query in both dialects.
type randomJob struct {
	name, query string
	least       int
	declared    string // the view's key and options, if it does not keep everything
}

func (r randomizer) job(name string) *randomJob {
	steps := []string{r.fill(otherBases...)}
	if r.IntN(2) == 0 {
		steps = []string{r.fill(timedBases...), r.fill(timedSteps...)}
	}
	for range r.IntN(3) {
		steps = append(steps, r.fill(otherSteps...))
	}
	after := func(i int, step string) string { return strings.ReplaceAll(step, "$in", fmt.Sprint("step", i)) }
	for i, step := range steps {
		steps[i] = fmt.Sprintf("step%d AS (%s)", i+1, after(i, step))
	}
	return &randomJob{name: name, query: "WITH " + strings.Join(steps, ",\n") + "\n" + after(len(steps), r.fill(lastStep))}
}

// expiringJoin returns a job with join.ttl. A primary key keeps the last row of each k, and each event then has at most one partner.
func (r randomizer) expiringJoin(name string) *randomJob {
	const (
		events  = "(SELECT * FROM events WHERE id >= 0)"
		columns = "a.id, a.k, b.n, b.big, a.d, b.s, a.due, b.id AS x FROM " + events + " a "
		near    = "«¦ AND abs(extract(epoch FROM a.ts - b.ts)) <= $ttl»"
		others  = " JOIN " + events + " b ON "
	)
	key, query := "", "SELECT "+columns+"{LEFT|RIGHT|FULL|}"+others+"a.k = b.{k|n}{| AND a.id < b.id}"+near
	if r.IntN(2) == 0 {
		key = "(PRIMARY KEY (k)) "
		query = "SELECT «¦DISTINCT ON (a.k) »" + columns + "{LEFT|}" + others + "b.id = a.id + {1|a.k}" + near + " WHERE a.k >= 0«¦ ORDER BY a.k, a.ts DESC»"
	}
	if key != "" && r.IntN(3) == 0 { // of two events that are too far apart, the later one stays
		const id = "coalesce(a.id, b.id)"
		key = "(PRIMARY KEY (id)) "
		query = "SELECT «¦DISTINCT ON (" + id + ") »" + id + " AS id, a.k, b.n, b.big, a.d, b.s, a.due, b.id AS x FROM " + events + " a " +
			"FULL JOIN (SELECT id + {1|9|30} AS id, n, big, s, ts FROM events WHERE id >= 0) b ON a.id = b.id" + near +
			"«¦ ORDER BY " + id + ", coalesce(a.ts, b.ts) DESC»"
	}
	ttl := r.fill("{9|30|90}")
	return &randomJob{name: name, query: strings.ReplaceAll(r.fill(query), "$ttl", ttl), declared: key + "WITH (join.ttl = '" + ttl + "s')"}
}

func (j *randomJob) in(dialect string) string {
	return strings.ReplaceAll(dialects.ReplaceAllString(j.query, dialect), "$least", fmt.Sprint(j.least))
}

func (j *randomJob) reads(topic string) bool { return strings.Contains(j.query, "FROM "+topic) }

// file returns the job's file.
func (j *randomJob) file() (text string) {
	if j.reads("events") {
		text += "CREATE SOURCE events (" + randomColumns + ", WATERMARK FOR ts AS ts - INTERVAL '1' HOUR) WITH (format = 'json');\n"
	}
	if j.reads("accounts") {
		text += "CREATE TABLE accounts (" + randomColumns + ", PRIMARY KEY (id)) WITH (format = 'json', envelope = 'debezium');\n"
	}
	if j.reads("rates") {
		text += "CREATE TABLE rates (" + randomColumns + ", PRIMARY KEY (id), WATERMARK FOR ts AS ts) WITH (format = 'json', envelope = 'upsert');\n"
	}
	options := "retention = 'forever'"
	if len(j.query)%2 == 0 { // half of the jobs, so that both plans of a range join are compared
		options += ", parallelism = 'all'"
	}
	return text + "CREATE MATERIALIZED VIEW " + j.name + " " + cmp.Or(j.declared, "WITH ("+options+")") + " AS\n" + j.in("$1")
}

// forPostgreSQL returns the query that gives the job's rows as JSON.
func (j *randomJob) forPostgreSQL() string {
	query := firstOrLast.ReplaceAllString(j.in("$2"), "(array_agg($2 ORDER BY $1) FILTER (WHERE $2 IS NOT NULL))[1]")
	return asJSON(strings.NewReplacer("BY first", "BY ts", "BY last", "BY ts DESC").Replace(query))
}

func asJSON(query string) string { return "SELECT row_to_json(q)::text FROM (" + query + ") q" }

// row returns a record. Its values are often equal or null, and their sums pass 64 bits.
func (r randomizer) row(id, second int) string {
	values := r.fill(`"k":{0|1|2|3|4|null},"n":{-3|0|1|2|37|null},"big":{9223372036854775807|9007199254740993|-4611686018427387905|5|null},` +
		`"d":{9999999999.99999999|60000|-0.5|0.00000001|0|null},"s":{"a"|"b"|""|null},` +
		`"due":{"2026-03-01T00:00:00Z"|"2026-03-01T00:00:00.0001Z"|"2026-03-01T00:00:00.0009Z"|"2026-02-28T23:59:59.999Z"|null}`)
	return fmt.Sprintf(`{"id":%d,%s,"ts":%q}`, id, values, time.Date(2026, 3, 1, 0, 0, second, 0, time.UTC).Format(time.RFC3339))
}

// insertion returns the statement that gives PostgreSQL a row of JSON.
func insertion(table, row string) string {
	return fmt.Sprintf("INSERT INTO %s SELECT * FROM json_populate_record(NULL::%[1]s, '%s');", table, row)
}

// round returns the records of one day by topic, and the statements that give PostgreSQL the same. Events come in any order.
func (r randomizer) round(day int) (records map[string]string, script string) {
	const events, changes, accounts, seconds = 60, 40, 16, 24 * 3600
	records = map[string]string{}
	for i, place := range r.Perm(events) {
		row := r.row(day*events+i, day*seconds+3*place)
		records["events"] += row + "\n"
		script += insertion("events", row)
	}
	records["events"] += r.row(-1, day*seconds+seconds/2) + "\n" // no job counts it, and it closes the day's windows

	for range changes {
		id := r.IntN(accounts)
		script += fmt.Sprintf("DELETE FROM accounts WHERE id = %d;", id)
		if r.IntN(4) == 0 {
			records["accounts"] += fmt.Sprintf(`{"op":"d","before":{"id":%d},"after":null}`+"\n", id)
			continue
		}
		row := r.row(id, day*seconds)
		records["accounts"] += `{"op":"u","before":null,"after":` + row + "}\n"
		script += insertion("accounts", row)
	}
	return records, script
}
