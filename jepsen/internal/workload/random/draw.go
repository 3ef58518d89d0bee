package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// form is a kind of sink.
type form string

const (
	appends   form = "append" // flat, with each row once
	upserts   form = "upsert" // flat
	versioned form = "versioned"
)

// spec is a job that was drawn.
type spec struct {
	pace
	name   string
	script bool // it is written for Flink
	defaults

	inputs  []string
	views   []string // statements
	query   string
	columns []column // of the query
	key     []string // the columns that tell its rows apart

	windowed, updating bool
	stateless          bool
	oneStage           bool // so its revisions count records
	timed              bool // its rows wait for the watermark
	retracts           bool // a step can take a row back, so counts may fall
	clocked            bool // it uses now()
	fanOut             int  // how often a beat counts in its rows
	ranked             bool // it shows only some of the keys
	unites             bool
	step               step

	form      form
	keyed     bool // its appends have the key k
	fromOwner bool
	regional  bool
	partial   bool // the file says so
	ttl       bool
	joinTTL   bool
	freeze    time.Duration // the join.ttl of a view with a primary key, or 0
	stored    time.Duration // the ttl that stands for it in the oracle of queries
	shared    bool          // it also writes to a folder that all regions share

	// writer is the job whose topic this one reads, and read says that there is such a reader.
	writer *spec
	read   bool
}

// defaults are the deployment's choices for all its jobs.
type defaults struct {
	defaultForms     bool // sinks name no form where the default suits them, and so are flat
	ofInit           bool // it has the timeouts of `watershed init`
	partialByDefault bool // jobs that make no choice go on without a lost region
	sharedTarget     bool
	parallelism      int           // that their files name, or 0
	growsFor         time.Duration // how long regions may be added
}

type column struct{ name, kind string }

var (
	idColumn, keyColumn      = column{"id", "BIGINT"}, column{"k", "STRING"}
	countColumn, totalColumn = column{"n", "BIGINT"}, column{"total", "BIGINT"}
	boundColumns             = []column{{"window_start", "TIMESTAMP(3)"}, {"window_end", "TIMESTAMP(3)"}}
)

// excluded stands in a statement for the value that a version of the job leaves out.
const excluded = "$EXCLUDED"

// drawer draws one job.
type drawer struct {
	*spec
	random *rand.Rand
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (d drawer) oneIn(n int) bool { return d.random.IntN(n) == 0 }

// drawJobs draws between one and most jobs.
func drawJobs(r *rand.Rand, p pace, chosen defaults, most int) (specs []*spec) {
	for count := 1 + r.IntN(most); len(specs) < count; {
		d := drawer{&spec{pace: p, defaults: chosen, name: fmt.Sprintf("%s%d", p.prefix, len(specs)+1)}, r}
		d.script = p.unit == time.Second && d.oneIn(3) // a script can't keep its rows for days
		if last := len(specs) - 1; last >= 0 && specs[last].canBeRead() && d.oneIn(2) {
			d.chain(specs[last])
		} else if p.prefix == formsPrefix {
			pick(r, furtherForms...)(d)
		} else {
			d.result(d.relation())
		}
		d.chooseSink()
		specs = append(specs, d.spec)
	}
	return specs
}

func (s *spec) canBeRead() bool {
	return s.writer == nil && !s.regional && !s.clocked && ((s.form == appends && s.stateless) || (s.form == upserts && slices.Equal(s.key, []string{"k"})))
}

// interval returns some units in SQL.
func (p pace) interval(units int) string {
	if p.unit.Minutes() >= 1 {
		return fmt.Sprintf("INTERVAL '%d' MINUTE", units*int(p.unit.Minutes()))
	}
	return fmt.Sprintf("INTERVAL '%d' SECOND", units*int(p.unit.Seconds()))
}

// view declares a view, and returns its name.
func (d drawer) view(format string, args ...any) string {
	name := fmt.Sprintf("step%d", len(d.views)+1)
	d.views = append(d.views, fmt.Sprintf("CREATE VIEW %s AS %s", name, fmt.Sprintf(format, args...)))
	return name
}

func (d drawer) use(input string) string {
	if !slices.Contains(d.inputs, input) {
		d.inputs = append(d.inputs, input)
	}
	return input
}

func (d drawer) scan(input string) string {
	return d.view("SELECT id, k, v, ts FROM %s WHERE k <> '%s' AND v <> %s", d.use(input), endKey, excluded)
}

// relation draws up to two steps over the events. Each gives the columns id, k, v and ts, and no two rows have one id.
func (d drawer) relation() string {
	from := d.scan(events)
	d.stateless, d.oneStage, d.fanOut = true, true, 1
	switch d.random.IntN(6) {
	case 0:
		from = d.view("SELECT id, k, v, ts FROM %s UNION ALL SELECT id, k, v, ts FROM %s", from, d.scan(others))
		d.oneStage, d.unites, d.fanOut = false, true, 2
	case 1:
		from = d.view("SELECT id, k, v + 1 AS v, ts FROM %s WHERE MOD(id, 7) <> 0", from)
	}
	steps := []func(string) string{d.lookup, d.intervalJoin, d.over, d.keepFirst}
	if step := d.random.IntN(2 * len(steps)); step < len(steps) {
		from = steps[step](from)
		d.stateless, d.oneStage = false, false
	}
	return from
}

func (d drawer) lookup(from string) string {
	kind := pick(d.random, "INNER", "LEFT")
	d.timed, d.step = true, map[string]step{"INNER": innerLookupStep, "LEFT": leftLookupStep}[kind]
	return d.view("SELECT e.id, e.k, e.v + COALESCE(p.v, 0) AS v, e.ts FROM %s e %s JOIN %s FOR SYSTEM_TIME AS OF e.ts AS p ON e.k = p.k",
		from, kind, d.use(prices))
}

func (d drawer) intervalJoin(from string) string {
	kind := pick(d.random, "INNER", "LEFT")
	d.timed, d.retracts = kind == "LEFT", kind == "LEFT"
	d.step = joinStep
	return d.view("SELECT l.id * 1000000 + COALESCE(r.id, 0) AS id, l.k, l.v + COALESCE(r.v, 0) AS v, l.ts FROM %s l %s JOIN %s r "+
		"ON l.k = r.k AND r.ts BETWEEN l.ts AND l.ts + %s", from, kind, d.scan(others), d.interval(1))
}

func (d drawer) over(from string) string {
	d.timed, d.step = true, overStep
	return d.view("SELECT id, k, %s OVER (PARTITION BY k ORDER BY ts RANGE BETWEEN %s PRECEDING AND CURRENT ROW) AS v, ts FROM %s",
		pick(d.random, "SUM(v)", "MAX(v)"), d.interval(2), from)
}

func (d drawer) keepFirst(from string) string {
	d.timed, d.retracts, d.step = true, true, firstStep
	return d.view("SELECT id, k, v, ts FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k, v ORDER BY ts) AS place FROM %s) WHERE place = 1", from)
}

func (d drawer) result(from string) {
	pick(d.random, d.rows, d.rows, d.windows, d.windows, d.windows, d.totals, d.totals, d.ranking, d.pricedTotals)(from)
}

func (d drawer) rows(from string) {
	d.query = "SELECT id, k, v FROM " + from
	d.columns, d.key = []column{idColumn, keyColumn, {"v", "BIGINT"}}, []string{"id"}
	d.oneStage = false
}

func (d drawer) windows(from string) {
	functions := []string{
		fmt.Sprintf("TUMBLE(TABLE %s, DESCRIPTOR(ts), %s)", from, d.interval(2)),
		fmt.Sprintf("HOP(TABLE %s, DESCRIPTOR(ts), %s, %s)", from, d.interval(2), d.interval(4)),
	}
	if d.oneStage {
		functions = append(functions, fmt.Sprintf("SESSION(TABLE %s PARTITION BY k, DESCRIPTOR(ts), %s)", from, d.interval(1)))
	}
	function := pick(d.random, functions...)
	d.query = fmt.Sprintf("SELECT window_start, window_end, k, COUNT(*) AS n, SUM(v) AS total FROM TABLE(%s) GROUP BY window_start, window_end, k", function)
	d.columns, d.key = append(slices.Clone(boundColumns), keyColumn, countColumn, totalColumn), []string{"window_start", "window_end", "k"}
	if strings.HasPrefix(function, "HOP") {
		d.fanOut *= 2
	}
	d.windowed, d.timed, d.stateless = true, true, false
	d.oneStage = d.oneStage && !strings.HasPrefix(function, "SESSION") // sessions merge, so a stale one can outlive a failover
}

func (d drawer) totals(from string) {
	d.query = fmt.Sprintf("SELECT k, COUNT(*) AS n, %s AS total FROM %s GROUP BY k", pick(d.random, "SUM(v)", "SUM(v)", "MAX(v)"), from)
	d.columns, d.key = []column{keyColumn, countColumn, totalColumn}, []string{"k"}
	d.ttl = !d.script && d.stateless && d.oneIn(2)
	d.updating, d.stateless, d.oneStage = true, false, d.oneStage && !d.ttl
}

// ranking ranks beats apart, by the length of their keys. They would take all places.
func (d drawer) ranking(from string) {
	totals := d.view("SELECT k, CAST(CHAR_LENGTH(k) AS BIGINT) AS id, SUM(v) AS total FROM %s GROUP BY k", from)
	ranked := d.view("SELECT id, k, total, ROW_NUMBER() OVER (PARTITION BY id ORDER BY total DESC, k) AS place FROM %s", totals)
	d.query = fmt.Sprintf("SELECT id, place, k, total FROM %s WHERE place <= 2", ranked)
	d.columns, d.key = []column{idColumn, {"place", "BIGINT"}, keyColumn, totalColumn}, []string{"id", "place"}
	d.ranked = true
	d.updating, d.stateless, d.oneStage = true, false, false
}

func (d drawer) pricedTotals(from string) {
	totals := d.view("SELECT k, COUNT(*) AS n FROM %s GROUP BY k", from)
	d.query = fmt.Sprintf("SELECT t.k, t.n, t.n * p.v AS total FROM %s t JOIN %s p ON t.k = p.k WHERE p.v > 2", totals, d.use(prices))
	d.columns, d.key = []column{keyColumn, countColumn, totalColumn}, []string{"k"}
	d.updating, d.stateless, d.oneStage = true, false, false
}

// chained is the name in SQL of the writer's rows.
const chained = "written"

// chain aggregates the rows of another job's topic.
func (d drawer) chain(writer *spec) {
	d.writer, writer.read = writer, true
	d.query = fmt.Sprintf("SELECT k, COUNT(*) AS n, SUM(v) AS total FROM %s WHERE v <> %s GROUP BY k", chained, excluded)
	d.columns, d.key = []column{keyColumn, countColumn, totalColumn}, []string{"k"}
	switch {
	case writer.form != upserts:
	case d.defaultForms:
		d.query = fmt.Sprintf("SELECT k, SUM(n) AS n, SUM(total) AS total FROM %s WHERE k <> 'k%s' GROUP BY k", chained, excluded)
		// Only revisions that count records rank the regions' upserts. For other writers, `job apply` advises a regional reader.
		d.regional = !writer.oneStage
		d.script = d.script && !d.regional
	default:
		d.query = fmt.Sprintf("SELECT MOD(n, 2) AS id, MAX(k) AS k, COUNT(*) AS n, SUM(total) AS total FROM %s WHERE n <> %s OR k > '%s' "+
			"GROUP BY MOD(n, 2)", chained, excluded, beatPrefix)
		d.columns, d.key = []column{idColumn, keyColumn, countColumn, totalColumn}, []string{"id"}
		d.retracts, d.ranked = true, true
	}
	d.updating = true
}

func (d drawer) chooseSink() {
	switch {
	case !d.script && !d.defaultForms && d.freeze == 0 && d.oneIn(3):
		d.form, d.fromOwner = versioned, d.oneIn(2)
	case d.updating, d.windowed && d.oneIn(2):
		d.form = upserts
	default:
		d.form = appends
	}
	d.regional = d.regional || (!d.script && !d.fromOwner && d.writer == nil && d.oneIn(6))
	d.partial = !d.script && !d.regional && !d.ofInit && d.oneIn(2)
	d.shared = d.sharedTarget && !d.script && !d.regional
}
