package sqljob

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

// translated returns the file of the view v, with the choices that r has.
func translated(t *testing.T, r result, text string) []byte {
	t.Helper()
	r.ctx, r.beside = t.Context(), beside
	r.file, r.name = "x.sql", "v"
	r.text, r.kept = text, text
	f, err := r.open()
	if err != nil {
		t.Fatal(err)
	}
	return f.Text
}

// runs returns a deployment that has some stored files. One that is nil stands for no job.
func runs(files ...[]byte) Deployment {
	return Deployment{
		Running: func(name string, _ bool) ([]byte, error) {
			for _, file := range files {
				if headOf(file).Name == name {
					return file, nil
				}
			}
			return nil, nil
		},
		WithSQL: func(text string) (found [][]byte) {
			for _, file := range files {
				if sourcemap.Of(file).Text() == text {
					found = append(found, file)
				}
			}
			return found
		},
	}
}

func outdated(t *testing.T, file []byte) []string {
	t.Helper()
	running, err := job.LoadEither("x.sql", file)
	if err != nil {
		t.Fatal(err)
	}
	return Outdated(t.Context(), running)
}

// storedAs returns what a build would have stored that translates a text as this one translates another.
func storedAs(t *testing.T, text, other string) []byte {
	t.Helper()
	file := translated(t, result{}, other)
	source := sourcemap.Of(file)
	source.SQL = text
	return source.Attach(sourcemap.Strip(file), job.MaxFileBytes)
}

const (
	keptSource = "CREATE SOURCE s (k INT, n INT) WITH (format = 'json');\n"
	keptView   = "CREATE MATERIALIZED VIEW v AS SELECT k, sum(n) AS n FROM s GROUP BY k;\n"
	otherView  = "CREATE MATERIALIZED VIEW w AS SELECT count(*) AS n FROM s;\n"
)

func TestARunningJobKeepsItsFileUntilAnEditConcernsIt(t *testing.T) {
	const text = keptSource + keptView + otherView
	stored := storedAs(t, text, strings.Replace(text, "sum", "max", 1))
	for name, c := range map[string]struct {
		text          string
		replay, keeps bool
	}{
		"the same text":  {text, false, true},
		"a comment":      {"-- sums\n" + text, false, true},
		"the other view": {strings.Replace(text, "count(*)", "min(n)", 1), false, true},
		"its own query":  {strings.Replace(text, "sum(n)", "sum(-n)", 1), false, false},
		"a sink":         {text + "CREATE SINK FROM v WITH (webhook.target = 'hook')", false, false},
		"a replay":       {text, true, false},
	} {
		d := runs(stored)
		d.Replay = c.replay
		files, err := OpenAt(t.Context(), d, "x.sql", []byte(c.text), beside)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		f := files[0]
		if sourcemap.Same(f.Text, stored) != c.keeps || strings.Contains(fmt.Sprint(f.Warnings), "watershed job replay v") != c.keeps {
			t.Errorf("%s: it is applied as\n%s%q", name, f.Translation(), f.Warnings)
		}
		if sourcemap.Of(f.Text).SQL != c.text || (c.keeps && c.text == text && !bytes.Equal(f.Text, stored)) {
			t.Errorf("%s: the job has the SQL %q, or its file has changed", name, sourcemap.Of(f.Text).SQL)
		}
	}
	if got := fmt.Sprint(outdated(t, stored)); !strings.Contains(got, "watershed job replay v") {
		t.Errorf("the running job has the warnings %s", got)
	}
}

func TestSQLThatIsRefusedForNewJobsCanBeAppliedAgain(t *testing.T) {
	const valid = keptSource + keptView
	for _, text := range []string{strings.Replace(valid, "sum(n)", "novelty(n)", 1), valid + "NO LONGER SQL"} {
		stored := storedAs(t, text, valid)
		f, err := only(OpenAt(t.Context(), runs(stored), "x.sql", []byte(text), beside))
		if err != nil || !bytes.Equal(f.Text, stored) || !strings.Contains(fmt.Sprint(f.Warnings), "a new one would be refused") {
			t.Errorf("%s is not kept with a warning: %v", text, err)
		}
		if _, err := OpenAt(t.Context(), runs(stored), "x.sql", []byte(text+" "), beside); err == nil {
			t.Errorf("an edit of %s is accepted", text)
		}
	}
	both := keptSource + strings.Replace(keptView, "sum(n)", "novelty(n)", 1) + otherView
	if _, err := OpenAt(t.Context(), runs(storedAs(t, both, valid)), "x.sql", []byte(both), beside); err == nil {
		t.Error("a view that does not run is left out")
	}
}

func TestAKeptFileGoesOnWritingItsSinksItself(t *testing.T) {
	text := string(withKeys("SELECT shop, n FROM s", "shop"))
	stored := storedAs(t, text, string(withKeys("SELECT shop, max(n) AS n FROM s GROUP BY shop", "shop")))
	for want, d := range map[int]Deployment{1: runs(stored), 2: runs()} {
		if files, err := OpenAt(t.Context(), d, "x.sql", []byte(text), nil); err != nil || len(files) != want {
			t.Errorf("it is applied as %s, want %d jobs: %v", jobsOf(files), want, err)
		}
	}
}

func TestTheStartupModeOfATableIsReplacedWithANote(t *testing.T) {
	for _, mode := range []string{"latest-offset", "group-offsets"} {
		text := `CREATE TABLE c (n INT PRIMARY KEY NOT ENFORCED)
		WITH ('connector' = 'kafka', 'topic' = 'c', 'format' = 'debezium-json', 'properties.group.id' = 'g', 'scan.startup.mode' = '` + mode + `');
		CREATE TABLE v (n INT) WITH ('connector' = 'print'); INSERT INTO v SELECT n FROM c`
		if f, err := Open("x.sql", []byte(text), beside); err != nil || !strings.Contains(fmt.Sprint(f.Warnings), "read whole") {
			t.Errorf("a job with %s has no note, or the error %v", mode, err)
		}
	}
}

func TestARunningJobKeepsTheMembersThatItsColumnsHadInAnEarlierRelease(t *testing.T) {
	const view = "CREATE MATERIALIZED VIEW v (%s) AS SELECT k, sum(n), count(*) FROM s GROUP BY k;"
	text := keptSource + fmt.Sprintf(view, `key, "größe", revision`)
	running, err := job.LoadEither("x.sql", storedAs(t, text, keptSource+fmt.Sprintf(view, "the_key, the_gr__e, the_revision")))
	if err != nil {
		t.Fatal(err)
	}
	edited, err := job.LoadEither("x.sql", translated(t, result{}.like(running), text))
	if err != nil || edited.Meaning() != running.Meaning() {
		t.Errorf("the job would lose its state: %v", err)
	}
}
