package sqljob

import (
	"bytes"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

const twoStages = `CREATE SOURCE s (k TEXT, n INT, b BIGINT) WITH (format = 'json');
CREATE VIEW p AS SELECT k, sum(n) AS total, max(n) AS most, sum(b) AS wide FROM s WHERE n > 0 GROUP BY k;
CREATE MATERIALIZED VIEW v AS SELECT max(total) AS total, max(most) AS most, max(wide) AS wide FROM p;`

func TestTheSQLTravelsOutsideTheMeaning(t *testing.T) {
	text := twoStages + " -- what ends a comment in YAML: \u0085 \u2028"
	f, with := mustParse(t, "jobs/x.sql", text)
	_, without := mustParse(t, "x.yaml", string(f.Translation()))
	if with.Meaning() != without.Meaning() || without.SourceMap() != nil {
		t.Error("the translation alone is another job, or has a map")
	}
	if m := with.SourceMap(); m.Text() != text || m.File != "x.sql" {
		t.Errorf("the job has %+v", m)
	}
	if edited := bytes.Replace(f.Text, []byte("n > 0"), []byte("n > 1"), 1); sourcemap.Of(edited) != nil {
		t.Error("an edited translation keeps the SQL")
	}
}

func TestSQLThatHasNoRoomIsLeftOutAndItsPlacesStay(t *testing.T) {
	_, j := mustParse(t, "x.sql", twoStages+"--"+strings.Repeat("x", job.MaxFileBytes*7/8))
	if m := j.SourceMap(); m.Text() != "" || m.Name("stages.p.sources[0].where") != "WHERE (x.sql:2:91)" {
		t.Errorf("%d bytes of SQL, and %s", len(m.Text()), m.Name("stages.p.sources[0].where"))
	}
}

func TestChangesAreNamedInSQL(t *testing.T) {
	_, old := mustParse(t, "x.sql", twoStages)
	_, changed := mustParse(t, "x.sql", strings.NewReplacer("n > 0", "n > 1", "max(most)", "min(most)", ", max(wide) AS wide", "").Replace(twoStages))
	got, _ := old.Changes(changed)
	const want = "WHERE (x.sql:2:91), column wide, the list of SELECT, column most (x.sql:3:59)"
	if strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}

func TestChangesHaveNoInventedNames(t *testing.T) {
	const latest = `CREATE SOURCE s (k INT, a INT, b INT) WITH (format = 'json');
CREATE MATERIALIZED VIEW v (PRIMARY KEY (k)) AS SELECT k, a FROM s`
	_, old := mustParse(t, "x.sql", latest)
	_, changed := mustParse(t, "x.sql", strings.Replace(latest, "a FROM", "a, b FROM", 1))
	names, _ := old.Changes(changed)
	if got := strings.Join(names, ", "); strings.Contains(got, "best") || !strings.Contains(got, "column b (") || !strings.Contains(got, "an intermediate result (x.sql:2:") {
		t.Error(got)
	}
}
