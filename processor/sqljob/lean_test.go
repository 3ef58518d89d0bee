package sqljob

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

// leanJoin is a query of testdata/lean.
type leanJoin struct{ way, query string }

func leanJoins(t *testing.T) (all []leanJoin) {
	text := replace(read(t, "testdata/lean"), `(?m)^#.*\n+`, "")
	text = replace(text, `SAME\(p, q\)`, "p.window_start = q.window_start AND p.window_end = q.window_end")
	for entry := range strings.SplitSeq(replace(text, "WINDOW", "window_start, window_end"), "\n\n") {
		way, query, _ := strings.Cut(entry, "\n")
		all = append(all, leanJoin{way, query})
	}
	return all
}

func replace(text, pattern, with string) string {
	return regexp.MustCompile(pattern).ReplaceAllString(text, with)
}

func (l leanJoin) file() string {
	query := replace(l.query, `TUMBLE\((\w)\)`, "TUMBLE($1, ts, INTERVAL '4' SECOND)")
	query = replace(query, `HOP\((\w)\)`, "HOP($1, ts, INTERVAL '2' SECOND, INTERVAL '4' SECOND)")
	return replace(fileOf(query), "AS ts", "AS ts - INTERVAL '2' SECOND")
}

// leanWayOf says how a job's joins store less.
func leanWayOf(j *plan.Plan) string {
	for _, s := range j.Stages {
		for i, in := range s.Inputs {
			switch {
			case in.Distinct != nil:
				return "distinct"
			case s.PeakFilterOf(i) != nil && in.Staged:
				return "peak_rows"
			case s.PeakFilterOf(i) != nil:
				return "peak_records"
			}
		}
	}
	return "none"
}

// writeDisordered writes the files of a and b, with times that go back by up to some seconds. It returns the statements that give
// PostgreSQL the same, and their windows as views.
func writeDisordered(t *testing.T, dir string, seconds int) (script string) {
	random := rand.New(rand.NewPCG(3, 4))
	oneOf := func(values ...string) string { return values[random.IntN(len(values))] }
	for _, name := range []string{"a", "b"} {
		// The third record is exactly at the end of the first one's window, and comes after a higher one of its own window.
		lines := []string{`{"id":-3,"k":1,"ts":3000}`, `{"id":-2,"k":2,"ts":4000}`, `{"id":-1,"k":1,"ts":4000}`}
		for id := range 600 {
			ts := 1000*(10+id/2-random.IntN(seconds)) + []int{-1, 0, 0, 1}[random.IntN(4)]
			lines = append(lines, fmt.Sprintf(`{"id":%d,"k":%s,"x":%s,"t":%s,"ts":%d}`,
				id, oneOf("-2", "-1", "0", "1", "2", "3", "4", "null"), oneOf("0", "1", "2", "3", "null"), oneOf(`"u"`, `"v"`, "null"), ts))
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		script += fmt.Sprintf(`CREATE TABLE %s AS SELECT * FROM json_to_recordset('[%s]') AS r(id int, k int, x int, t text, ts int);
			CREATE VIEW hop_%[1]s AS SELECT *, window_start + 4000 AS window_end
				FROM %[1]s, generate_series(ts / 2000 * 2000 - 2000, ts, 2000) AS window_start;
			CREATE VIEW tumble_%[1]s AS SELECT * FROM hop_%[1]s WHERE window_start %% 4000 = 0;`, name, strings.Join(lines, ","))
	}
	return script
}

func TestLeanJoinsGiveTheRowsThatPostgreSQLGives(t *testing.T) {
	server, dir := postgres.Serve(t), t.TempDir()
	server.Query(t, writeDisordered(t, dir, 2))
	for _, l := range leanJoins(t) {
		query := replace(replace(l.query, `(TUMBLE|HOP)\((\w)\)`, "${1}_$2"), `INTERVAL '(\d+)' SECOND`, "${1}000")
		var theirs []map[string]any
		if err := json.Unmarshal([]byte(server.Query(t, "SELECT jsonb_agg(r)::text FROM ("+query+") r")), &theirs); err != nil {
			t.Fatalf("%s\ngives no rows in PostgreSQL: %v", query, err)
		}
		line := func(row map[string]any) string {
			return fmt.Sprintln(lists.Map(lists.SortedKeys(theirs[0]), func(name string) any { return row[name] }))
		}
		f, j := mustParse(t, "x.sql", l.file())
		got, want := lists.Map(flatRows(t, asOnANode(t, f, j), dir), line), lists.Map(theirs, line)
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%s\ngives\n%s\nwant\n%s", l.query, got, want)
		}
	}
}

func unfused(t *testing.T, file string) *plan.Plan {
	j, err := job.LoadJob("x.sql", translated(t, result{unfused: true}, file))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// readableStages returns the columns of the stages that a query can name.
func readableStages(j *plan.Plan) map[string]string {
	columns := map[string]string{}
	for _, s := range j.NamedStages() {
		columns[s.Name] = fmt.Sprint(s.KeyColumns(), s.ValueColumns())
	}
	return columns
}

// Many records are late. The rows include their keys, ids and windows.
func TestLeanJoinsKeepTheRowsAndTheLayoutOfPlainOnes(t *testing.T) {
	dir := t.TempDir()
	writeDisordered(t, dir, 7)
	layout := func(j *plan.Plan) []any {
		return []any{j.Last().KeyColumns(), j.Last().ValueColumns(), j.Last().Properties, j.Retention}
	}
	for _, l := range leanJoins(t) {
		f, j := mustParse(t, "x.sql", l.file())
		if got := leanWayOf(j); got != l.way {
			t.Errorf("%s\nhas %s, want %s:\n%s", l.query, got, l.way, f.Translation())
		}
		if l.way == "none" {
			continue
		}
		plain := unfused(t, l.file())
		if got, want := readableStages(j), readableStages(plain); !reflect.DeepEqual(got, want) {
			t.Errorf("%s\nhas the stages\n%+v, want\n%+v", l.query, got, want)
		}
		if got, want := layout(j), layout(plain); !reflect.DeepEqual(got, want) {
			t.Errorf("%s\nhas the layout\n%+v, want\n%+v", l.query, got, want)
		}
		if got, want := flatRows(t, asOnANode(t, f, j), dir), flatRows(t, plain, dir); len(want) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%s\ngives\n%v, want\n%v", l.query, got, want)
		}
	}
}

func TestOnlyANewJobHasItsJoinsFused(t *testing.T) {
	l, _ := lists.Find(leanJoins(t), func(l leanJoin) bool { return l.way == "distinct" })
	fused, plain := result{}, result{unfused: true}
	for name, c := range map[string]struct {
		running []byte
		gets    result
	}{
		"new":         {nil, fused},
		"fused":       {translated(t, fused, l.file()), fused},
		"with stages": {translated(t, plain, l.file()), plain},
	} {
		for _, text := range []string{l.file(), replace(l.file(), `p\.t FROM`, "upper(p.t) AS t FROM")} {
			f, err := only(OpenAt(t.Context(), runs(c.running), "x.sql", []byte(text), beside))
			if err != nil {
				t.Fatal(err)
			}
			if !sourcemap.Same(f.Text, translated(t, c.gets, text)) || outdated(t, f.Text) != nil {
				t.Errorf("%s: it is applied as\n%s%q", name, f.Translation(), outdated(t, f.Text))
			}
		}
	}
}

func TestAReplayKeepsTheStagesWhoseStateItCanCopy(t *testing.T) {
	l, _ := lists.Find(leanJoins(t), func(l leanJoin) bool { return l.way == "distinct" })
	edited := replace(l.file(), `p\.t FROM`, "upper(p.t) AS t FROM")
	for _, v := range []result{{unfused: true}, {}} {
		d := runs(translated(t, v, l.file()))
		d.Replay = true
		f, err := only(OpenAt(t.Context(), d, "x.sql", []byte(edited), beside))
		if err != nil {
			t.Fatal(err)
		}
		if !sourcemap.Same(f.Text, translated(t, v, edited)) {
			t.Errorf("a job with unfused=%t is replayed as\n%s", v.unfused, f.Translation())
		}
	}
}

func TestDistinctJoinsWithoutAKeyOrWithARepeatedColumnKeepTheirRows(t *testing.T) {
	const bounds = "window_start, window_end"
	const partner = " p JOIN (SELECT DISTINCT " + bounds + ", x FROM TUMBLE(b)) q ON p.window_start = q.window_start AND p.window_end = q.window_end"
	dir := t.TempDir()
	writeDisordered(t, dir, 7)
	for _, query := range []string{
		"SELECT p.k, q.x FROM (SELECT DISTINCT " + bounds + ", k FROM TUMBLE(a))" + partner + " AND p.k < q.x",
		"SELECT p.id FROM (SELECT " + bounds + ", k, k AS id FROM TUMBLE(a) GROUP BY " + bounds + ", k)" + partner + " AND p.k = q.x",
	} {
		file := leanJoin{query: query}.file()
		f, j := mustParse(t, "x.sql", file)
		if got, want := flatRows(t, asOnANode(t, f, j), dir), flatRows(t, unfused(t, file), dir); len(want) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%s\ngives\n%v, want\n%v", query, got, want)
		}
	}
}

func TestNEXMarkHasLeanJoins(t *testing.T) {
	for name, want := range map[string]string{"q5": "peak_rows", "q7": "peak_records", "q8": "distinct"} {
		if _, j := mustParse(t, "x.sql", read(t, "../../jepsen/nexmark/queries/"+name+".sql")); leanWayOf(j) != want {
			t.Errorf("%s has %s, want %s", name, leanWayOf(j), want)
		}
	}
}
