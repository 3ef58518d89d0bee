package sqljob

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

func TestDefaultsTranslateAsIfTheyWereWritten(t *testing.T) {
	const (
		source  = "CREATE SOURCE s (k BIGINT, ts TIMESTAMPTZ, WATERMARK FOR ts AS ts) WITH (format = 'json'); CREATE MATERIALIZED VIEW v "
		totals  = "AS SELECT k, count(*) AS n FROM s GROUP BY k"
		best    = totals + " ORDER BY n DESC LIMIT 3"
		windows = "count(*) AS n FROM TUMBLE(s, ts, INTERVAL '1 minute') GROUP BY window_start, k"

		upsert = ", kafka.form = 'upsert'"
		once   = ", kafka.form = 'append', kafka.corrections = 'reject'"
		rows   = ", kafka.form = 'rows'"
		hook   = "); CREATE SINK FROM v WITH (webhook.target = 'hook'"
		byN    = "); CREATE SINK FROM v WITH (kafka.topic = 'other', kafka.key = 'n'" + upsert
	)
	for _, c := range []struct{ view, written, meant string }{
		{totals, "", upsert},
		{totals, ", kafka.form = 'append'", ", kafka.form = 'append', kafka.corrections = 'append'"},
		{totals, byN, rows + byN},
		{"WITH (edition = 2027) " + totals, "", upsert},
		{"WITH (emit.from = 'owner') " + totals, "", rows},
		{"AS SELECT k FROM s", "", once},
		{"AS SELECT window_start, k, " + windows, "", upsert},
		{"AS SELECT window_start, k, " + windows + " EMIT ON WINDOW CLOSE", "", once},
		{"AS SELECT k, " + windows, "", once},
		{best, "", rows},
		{"(k BIGINT PRIMARY KEY, n BIGINT) " + best, hook, upsert + hook + ", webhook.from = 'owner'"},
	} {
		var running []byte
		open := func(options string) []*File {
			text := source + c.view + "; CREATE SINK FROM v WITH (kafka.topic = 'out'" + options + ");"
			files, err := OpenAt(t.Context(), runs(running), "v.sql", []byte(text), nil)
			if err != nil {
				t.Fatal(text, err)
			}
			return files
		}
		got, want := open(c.written), open(c.meant)
		for i := range want {
			if !sourcemap.Same(got[i].Text, want[i].Text) {
				t.Errorf("%+v gives\n%s\nwant\n%s", c, got[i].Translation(), want[i].Translation())
			}
		}
		running = got[0].Text
		anew, err := Retranslate(t.Context(), &plan.Plan{Name: "v", File: running})
		if again := open(c.written)[0]; err != nil || !sourcemap.Same(again.Text, running) || !sourcemap.Same(anew.Text, running) {
			t.Errorf("%+v changes when it is translated again", c)
		}
	}
}

func TestTheTopicsOfARunningJobKeepTheirForms(t *testing.T) {
	const (
		view   = keptSource + keptView
		topic  = "CREATE SINK FROM v WITH (kafka.topic = 'out');"
		second = "CREATE SINK FROM v WITH (kafka.topic = 'new');"
	)
	formless := translated(t, result{stored: storedSinks{Sinks: []map[string]storedSink{{"kafka": {Topic: "out"}}}}}, view+topic)
	upserts := translated(t, result{}, view+topic)
	for name, c := range map[string]struct {
		running    []byte
		text, want string
	}{
		"a file without a form":    {formless, strings.Replace(view, "sum", "max", 1) + topic, "[{out }]"},
		"its second topic":         {formless, view + topic + second, "[{out } {new rows}]"},
		"another topic":            {formless, view + second, "[{new upsert}]"},
		"a form that is named":     {formless, view + strings.Replace(topic, ")", ", kafka.form = 'upsert')", 1), "[{out upsert}]"},
		"a second one of upserts":  {upserts, view + topic + second, "[{out upsert} {new upsert}]"},
		"rows that lose their key": {upserts, keptSource + "CREATE MATERIALIZED VIEW v AS SELECT n FROM s;" + topic, "keep their forms"},
	} {
		d := runs(c.running)
		d.Replay = true
		f, err := only(OpenAt(t.Context(), d, "x.sql", []byte(c.text), nil))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(lists.Map(headOf(f.Text).Emit.topics(), func(s storedSink) string { return "{" + s.Topic + " " + s.Form + "}" }))
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// Each translation reads the source's schema once, and so the reads count them.
func TestAJobIsTranslatedAndParsedOnce(t *testing.T) {
	const (
		source = "CREATE SOURCE e (k TEXT, n INT) WITH (format = 'avro', schema = 'e.avsc');"
		schema = `{"type": "record", "name": "e", "fields": [{"name": "k", "type": "string"}, {"name": "n", "type": "int"}]}`
		sink   = "; CREATE SINK FROM v WITH (kafka.topic = 'out')"
	)
	for view, form := range map[string]string{
		"AS SELECT k, n FROM e":                      "append",
		"AS SELECT k, sum(n) AS n FROM e GROUP BY k": "upsert",
		"AS SELECT sum(n) AS n FROM e":               "rows",
		"AS SELECT sum(n) AS n FROM e GROUP BY k":    "rows",
		"AS SELECT k, n FROM e QUALIFY row_number() OVER (PARTITION BY k ORDER BY n) < 3": "rows",
		"AS SELECT a.k, b.n FROM e a LEFT JOIN e b ON a.k = b.k":                          "rows",
		"WITH (emit.from = 'owner') AS SELECT k, sum(n) AS n FROM e GROUP BY k":           "rows",
		"WITH (state_ttl = '1h') AS SELECT k, sum(n) AS n FROM e GROUP BY k":              "upsert",
		"WITH (state_ttl = '1h') AS SELECT a.k, b.n FROM e a JOIN e b ON a.k = b.k":       "append",
	} {
		var stored []byte
		for _, step := range []string{"a new job", "a running one"} {
			translations := 0
			read := func(string) ([]byte, error) {
				translations++
				return []byte(schema), nil
			}
			d := Deployment{Running: func(string, bool) ([]byte, error) { return stored, nil }}
			f, err := only(OpenAt(t.Context(), d, "x.sql", []byte(source+"CREATE MATERIALIZED VIEW v "+view+sink), read))
			if err != nil {
				t.Fatalf("%s: %v", view, err)
			}
			if translations != 1 || !bytes.Contains(f.Text, []byte("form: "+form)) {
				t.Errorf("for %s, %s is translated %d times, into\n%s", step, view, translations, f.Translation())
			}
			checked := f.loaded.plan
			if p, err := f.Plan(); err != nil || p != checked {
				t.Errorf("for %s, %s is parsed again, with the error %v", step, view, err)
			}
			stored = f.Text
		}
	}
}
