package retyped

import (
	"regexp"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sqljob"
)

func TestTheDocumentsOfAnEarlierReleasesJobAreKnownFromItsSQL(t *testing.T) {
	const text = `CREATE SOURCE s (k JSONB, doc JSONB, note TEXT, docs JSONB[]) WITH (format = 'json');
		CREATE MATERIALIZED VIEW v (PRIMARY KEY (k)) AS SELECT k, doc, note, docs, jsonb_build_object('a', note) AS built FROM s;
		CREATE SINK FROM v WITH (postgres.target = 'db', postgres.table = 'v');`
	f, err := sqljob.Open("x.sql", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	untyped := regexp.MustCompile(`(?m)^types:( .*\n|\n( +.*\n)+)`).ReplaceAll(f.Translation(), nil)
	earlier := func(version string) []byte {
		source := sourcemap.Of(f.Text)
		source.Version = version
		return source.Attach(untyped, job.MaxFileBytes)
	}
	for name, c := range map[string]struct {
		file []byte
		want []string
	}{
		"version 7":                       {earlier("7"), []string{"built", "doc", "docs"}},
		"version 8":                       {earlier("8"), []string{"built", "doc", "docs", "k"}},
		"today's, without its source map": {f.Translation(), []string{"built", "doc", "docs", "k"}},
	} {
		p, err := job.LoadJob("x.sql", c.file)
		if err != nil {
			t.Fatal(err)
		}
		got := lists.Map(p.JSONMembers(Columns(t.Context(), p), false), func(c sinks.FlatColumn) string { return c.From })
		if slices.Sort(got); !slices.Equal(got, c.want) {
			t.Errorf("%s has the documents %q", name, got)
		}
	}
}
