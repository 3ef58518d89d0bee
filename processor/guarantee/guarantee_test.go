package guarantee

import (
	"cmp"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sqljob"
)

const (
	filter  = "SELECT k FROM s WHERE k > 0"
	totals  = "SELECT k, count(*) AS n FROM s GROUP BY k"
	windows = "SELECT window_start, k, count(*) AS n FROM TUMBLE(s, ts, INTERVAL '1 minute') GROUP BY window_start, k"
	best    = totals + " ORDER BY n DESC LIMIT 3"

	topic   = "kafka.topic = 'out'"
	appends = "kafka.topic = 'log', kafka.form = 'append'"
	table   = "postgres.target = 'db', postgres.table = 't'"
)

// view returns the plan of a query. Its sinks stand between semicolons.
func view(t *testing.T, query, options, sinks string) *plan.Plan {
	t.Helper()
	text := "CREATE SOURCE s (k BIGINT, ts TIMESTAMPTZ, WATERMARK FOR ts AS ts) WITH (format = 'json');\n" +
		"CREATE MATERIALIZED VIEW v WITH (" + cmp.Or(options, "scope = 'global'") + ") AS " + query + ";\n"
	for sink := range strings.SplitSeq(sinks, ";") {
		text += "CREATE SINK FROM v WITH (" + sink + ");\n"
	}
	files, err := sqljob.OpenAll("v.sql", []byte(text), nil)
	if err != nil {
		t.Fatal(text, err)
	}
	return load(t, string(files[0].Text))
}

func load(t *testing.T, file string) *plan.Plan {
	t.Helper()
	p, err := job.LoadEither("job", []byte(file))
	if err != nil {
		t.Fatal(file, err)
	}
	return p
}

// wantVerdicts checks the features that each sink has, and that some obstacle gives an advice.
func wantVerdicts(t *testing.T, all []Coverage, want, advice string) {
	t.Helper()
	var verdicts []string
	var texts string
	for _, c := range all {
		features := lists.Map(c.Obstacles, func(o Obstacle) string {
			texts += o.Text + "\n"
			return string(o.Feature)
		})
		verdicts = append(verdicts, cmp.Or(strings.Join(features, " "), "covered"))
	}
	if got := strings.Join(verdicts, ";"); got != want || !strings.Contains(texts, advice) {
		t.Errorf("got %s, want %s with %q:\n%s", got, want, advice, texts)
	}
}

func TestEachSinkIsCoveredOrToldWhyNot(t *testing.T) {
	const owner, partial = "emit.from = 'owner'", "emit.unreachable.partial = '1s'"
	for name, c := range map[string]struct{ query, options, sinks, want, advice string }{
		"a filter":                   {filter, "", topic, "covered", ""},
		"totals":                     {totals, "", topic + ";" + table, "covered;covered", ""},
		"windows":                    {windows, "", topic + ";" + table, "covered;covered", ""},
		"appends beside a table":     {windows, "", appends + ";" + table, "covered;covered", ""},
		"appends beside upserts":     {windows, "", appends + ";" + topic, "covered;wait", "from another view"},
		"a topic of the owner":       {totals, owner, topic + ";" + table, "from form;covered", "kafka.from = 'every-region'"},
		"appended corrections":       {windows, "", appends + ", kafka.corrections = 'append';" + table, "corrections;covered", "reject"},
		"partial appends":            {windows, partial, appends, "partial", "kafka.unreachable = 'wait'"},
		"partial appends as advised": {windows, partial, appends + ", kafka.unreachable = 'wait'", "covered", ""},
		"appended totals":            {totals, "", appends, "form", "kafka.form = 'upsert'"},
		"the form rows":              {filter, "", topic + ", kafka.form = 'rows'", "form", "kafka.form = 'append'"},
		"changes without a key":      {best, "", topic, "no-key", "PRIMARY KEY"},
		"a table in each region":     {best, "", table + ", postgres.from = 'every-region'", "from", "postgres.from = 'owner'"},
		"a table that falls back":    {best, "emit.from = 'every-region'", table, "covered", ""},
		"a table of versions":        {totals, "", table + ", postgres.mode = 'append'", "form", "postgres.mode = 'upsert'"},
		"a job that waits":           {windows, "emit.unreachable = 'wait'", topic, "wait", "emit.unreachable.partial = '3s'"},
		"a sink that waits":          {windows, "", table + ", postgres.unreachable = 'wait'", "wait", "remove postgres.unreachable"},
		"a long timeout":             {windows, "emit.unreachable.partial = '1m'", topic, "wait", "for 1m"},
		"a slow trigger":             {totals, "window.every = '1m'", topic, "trigger", "window.every = '1s'"},
		"a timestamp":                {windows, "", topic + ", kafka.timestamp = 'window_start'", "timestamp", ""},
		"a ttl":                      {totals, "ttl = '1d'", topic, "expiry", ""},
		"a regional job":             {totals, "scope = 'region'", topic, "regional", "scope = 'region'"},
		"a webhook":                  {totals, "", "webhook.target = 'hook'", "kind", ""},
	} {
		t.Run(name, func(t *testing.T) {
			wantVerdicts(t, Of(view(t, c.query, c.options, c.sinks), Deployment{Partial: true}), c.want, c.advice)
		})
	}
}

func TestCoverageDependsOnTheDeployment(t *testing.T) {
	wantVerdicts(t, Of(view(t, windows, "", topic), Deployment{}), "wait", "job defaults")
	wantVerdicts(t, Of(view(t, totals, "", topic), Deployment{}), "covered", "")

	writer := load(t, "{name: w, sources: [{topic: in, format: json, time: ts}], select: {k: k}, emit: {sinks: [{kafka: {topic: s}}]}}")
	chained := Deployment{Partial: true, Jobs: []*plan.Plan{writer}}
	wantVerdicts(t, Of(view(t, filter, "", topic), chained), "chain", "job w")
	wantVerdicts(t, Of(view(t, totals, "", topic), chained), "covered", "")
}

func TestAJobFileGetsAdviceInYAML(t *testing.T) {
	p := load(t, "{name: j, sources: [{topic: s, format: json, time: ts}], select: {k: k}, emit: {from: owner, sinks: [{kafka: {topic: out}}]}}")
	wantVerdicts(t, Of(p, Deployment{}), "from form", "set from: every-region")
}
