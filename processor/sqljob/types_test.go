package sqljob

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

const typedViews = `CREATE SOURCE s (id UUID, n INT, big BIGINT, price DECIMAL(10,2), day DATE, opens TIMESTAMP, at TIMESTAMPTZ(3), doc JSONB,
		tags TEXT[], place ROW(city TEXT, "Since When" DATE)) WITH (format = 'json');
	CREATE MATERIALIZED VIEW clean AS SELECT * FROM s WHERE n > 0;`

func viewOfTypes(t *testing.T, query string) (*File, *plan.Plan) {
	t.Helper()
	files, err := OpenAll("x.sql", []byte(typedViews+"CREATE MATERIALIZED VIEW v AS "+query), nil)
	if err != nil {
		t.Fatal(err)
	}
	f, err := Pick(files, "v")
	if err != nil {
		t.Fatal(err)
	}
	p, err := job.LoadJob("v.yaml", f.Translation())
	if err != nil {
		t.Fatal(err)
	}
	return f, p
}

func notationsOf(p *plan.Plan) string {
	return strings.Join(lists.Map(p.OwnColumns(), func(name string) string { return name + " " + p.Types.Rows[name].Notation() }), ", ")
}

func TestAJobWithoutItsSourceMapHasItsTypesAndItsViews(t *testing.T) {
	for query, want := range map[string]string{
		"SELECT * FROM clean": "id uuid, n int, big bigint, price decimal(38,2), day date, opens timestamp, at timestamptz(3), doc jsonb, " +
			`tags array<text>, place row<city text, "Since When" date>`,
		"SELECT sum(n) AS small, day, sum(big) AS large, max(opens) AS opens FROM clean GROUP BY day":           "small bigint, day date, large decimal, opens timestamp",
		"SELECT window_start, count(*) AS n FROM TUMBLE(clean, opens, INTERVAL '1' HOUR) GROUP BY window_start": "window_start timestamp(3), n bigint",
		"SELECT doc -> 'a' AS a, to_json(n) AS b, at - at AS c, NULL AS d FROM clean":                           "a jsonb, b json, c interval, d text",
	} {
		if _, p := viewOfTypes(t, query); notationsOf(p) != want || !slices.Equal(p.Reads, []string{"clean"}) {
			t.Errorf("%s has the columns %s, and reads %q", query, notationsOf(p), p.Reads)
		}
	}
}

// withoutTypes returns a translation as earlier releases have written it.
func withoutTypes(translation []byte) []byte {
	return regexp.MustCompile(`(?m)^(reads: .*\n| *types:( .*\n|\n( +\S+: \S.*\n)+))`).ReplaceAll(translation, nil)
}

func TestAFileOfAnEarlierReleaseHasItsTypesInItsSourceMap(t *testing.T) {
	const query = "SELECT doc, opens, day FROM clean"
	f, _ := viewOfTypes(t, query)
	source := sourcemap.Of(f.Text)
	source.Former = sourcemap.Former{
		Columns: []string{"doc", "opens", "day"}, Dates: []string{"day"}, Documents: []string{"doc"}, Reads: []string{"clean"}, Version: "8",
	}
	stored := source.Attach(withoutTypes(f.Translation()), job.MaxFileBytes)
	deployed := Deployment{Running: func(name string, _ bool) ([]byte, error) { return map[string][]byte{"v": stored}[name], nil }}

	for _, comment := range []string{"", "-- edited\n"} {
		files, err := OpenAt(t.Context(), deployed, "x.sql", []byte(comment+typedViews+"CREATE MATERIALIZED VIEW v AS "+query), nil)
		if err != nil {
			t.Fatal(err)
		}
		kept, _ := Pick(files, "v")
		if !sourcemap.Same(kept.Text, stored) || len(kept.Warnings) != 1 || !strings.Contains(kept.Warnings[0], "differs in the type of opens (") {
			t.Errorf("after %q the job changes, or has the warnings %q", comment, kept.Warnings)
		}
		p, err := kept.Plan()
		if err != nil {
			t.Fatal(err)
		}
		types := p.Types.Rows
		if !types["day"].IsDate() || !types["doc"].IsJSON() || len(types) != 2 || !slices.Equal(p.OwnColumns(), source.Columns) || !slices.Equal(p.Reads, source.Reads) {
			t.Errorf("after %q the job has types for %q, the columns %q, and reads %q", comment, slices.Collect(maps.Keys(types)), p.OwnColumns(), p.Reads)
		}
	}
}

func TestWhetherAJobCopiesItsViewsIsInItsFile(t *testing.T) {
	const view, reader = viewSources + "CREATE MATERIALIZED VIEW a AS SELECT k, n FROM e;\n", "CREATE MATERIALIZED VIEW v AS SELECT k FROM a"
	heading := func(kind sourcemap.Kind) string { return sourcemap.Part{File: "a", From: 1, Kind: kind}.Heading() }
	linked := heading(sourcemap.Deployed) + view + heading(sourcemap.Own) + reader
	copying, single := translated(t, result{}, linked), translated(t, result{}, view+reader)
	source := sourcemap.Of(copying)
	source.Reads = []string{"a"}
	earlier := source.Attach(bytes.Replace(withoutTypes(sourcemap.Strip(copying)), []byte("copy_views: true\n"), nil, 1), job.MaxFileBytes)
	for name, c := range map[string]struct {
		file   []byte
		copies bool
	}{
		"over a deployed view":    {sourcemap.Strip(copying), true},
		"in one file":             {single, false},
		"from an earlier release": {earlier, true},
	} {
		if p, err := job.LoadJob("x.sql", c.file); err != nil || p.CopiesViews != c.copies {
			t.Errorf("a job %s gives the error %v, or does not begin as it should:\n%s", name, err, c.file)
		}
	}
	if files, err := OpenAt(t.Context(), runs(single), "x.sql", []byte(linked), nil); err != nil || !sourcemap.Same(files[0].Text, single) {
		t.Errorf("a running job changes when its SQL moves to a file of its own, or gives the error %v", err)
	}
}
