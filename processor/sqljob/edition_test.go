package sqljob

import (
	"testing"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

func TestAnEditionTranslatesAsIfItsDefaultsWereWritten(t *testing.T) {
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
		{"WITH (edition = 'none') " + totals, "", ""},
		{"WITH (emit.from = 'owner') " + totals, "", rows},
		{"AS SELECT k FROM s", "", once},
		{"AS SELECT window_start, k, " + windows, "", upsert},
		{"AS SELECT window_start, k, " + windows + " EMIT ON WINDOW CLOSE", "", once},
		{"AS SELECT k, " + windows, "", once},
		{best, "", rows},
		{"(k BIGINT PRIMARY KEY, n BIGINT) " + best, hook, upsert + hook + ", webhook.from = 'owner'"},
	} {
		var running []byte
		open := func(e edition.Edition, options string) []*File {
			text := source + c.view + "; CREATE SINK FROM v WITH (kafka.topic = 'out'" + options + ");"
			files, err := OpenAt(t.Context(), runs(running).WithEdition(e), "v.sql", []byte(text), nil)
			if err != nil {
				t.Fatal(text, err)
			}
			return files
		}
		got, want := open(edition.Of2027, c.written), open(edition.None, c.meant)
		for i := range want {
			if !sourcemap.Same(got[i].Text, want[i].Text) {
				t.Errorf("%+v gives\n%s\nwant\n%s", c, got[i].Translation(), want[i].Translation())
			}
		}
		running = got[0].Text
		anew, err := Retranslate(t.Context(), &plan.Plan{Name: "v", File: running})
		if again := open(edition.Of2027, c.written)[0]; err != nil || !sourcemap.Same(again.Text, running) || !sourcemap.Same(anew.Text, running) {
			t.Errorf("%+v changes when it is translated again", c)
		}
	}
}
