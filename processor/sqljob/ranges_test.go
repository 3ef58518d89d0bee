package sqljob

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

const (
	pairsByK   = "SELECT a.id, b.id AS other FROM a JOIN b ON a.k = b.k AND "
	rangeQuery = pairsByK + "a.id BETWEEN b.x AND b.id"
)

// rangesOf tells how each of a job's ranges stores its bounds.
func rangesOf(j *plan.Plan) string {
	var all []string
	for _, s := range j.Stages {
		switch join := s.Join(); {
		case join == nil || join.Range == nil:
		case join.Range.Single:
			all = append(all, "single")
		case join.Range.Binned():
			all = append(all, "binned")
		default:
			all = append(all, "sorted")
		}
	}
	return strings.Join(all, " ")
}

func withSorted(sorted bool, query string) string {
	return fileOf(fmt.Sprintf("CREATE MATERIALIZED VIEW v WITH (join.sorted = %t) AS %s", sorted, query))
}

func in2027(query string) string {
	return fileOf("CREATE MATERIALIZED VIEW v WITH (edition = 2027) AS " + query)
}

func TestAJoinWithARangeSortsItsSides(t *testing.T) {
	const pairs = " FROM a JOIN b ON a.k = b.k AND a.x < b.x"
	for _, query := range []string{
		rangeQuery,
		strings.Replace(rangeQuery, "JOIN", "LEFT JOIN", 1),
		"SELECT id FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE a.k = b.k AND b.id > a.id)",
		"SELECT id FROM a WHERE x > (SELECT avg(x) FROM b)",
		"SELECT a.k, max_by(a.id, b.x)" + pairs + " GROUP BY a.k",
		"SELECT sum(id) FROM (SELECT b.id" + pairs + " QUALIFY row_number() OVER (PARTITION BY a.id ORDER BY b.x) = 1)",
		"SELECT a.k, count(*), sum(b.x) FROM a JOIN b ON a.k = b.k AND b.id BETWEEN a.x AND a.id GROUP BY a.k",
		"SELECT k, count(*), max(ts) FROM a WHERE ts > (SELECT max(ts) FROM a) - INTERVAL '10 seconds' GROUP BY k",
		"SELECT a.k, min(b.t::timestamptz(6))" + pairs + " GROUP BY a.k",
		"SELECT a.k, min_by(b.t, b.t::timestamptz(6))" + pairs + " GROUP BY a.k",
	} {
		if f, j := mustParse(t, "x.sql", fileOf(query)); rangesOf(j) == "" {
			t.Errorf("%s\ngives\n%s", query, f.Translation())
		}
	}
}

func TestAGuardedOperandIsNotComputedForEveryRow(t *testing.T) {
	for _, on := range []string{"a.x <> 0 AND b.x < 10 / a.x", "a.x > 0 AND ln(a.x) < b.x", "a.t <> b.t AND a.t::int < b.x"} {
		for _, query := range []string{
			"SELECT a.id FROM a LEFT JOIN b ON a.k = b.k AND " + on,
			"SELECT id FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE a.k = b.k AND " + on + ")",
		} {
			if f, j := mustParse(t, "x.sql", withSorted(true, query)); rangesOf(j) != "" {
				t.Errorf("%s\nhas a range:\n%s", query, f.Translation())
			}
		}
	}
}

func TestSortedJoinsKeepTheirValuesAndTheirLayout(t *testing.T) {
	dir := t.TempDir()
	writeRecords(t, dir)
	result := func(file string) (ranges string, rows []string, layout []any) {
		f, j := mustParse(t, "x.sql", file)
		rows = lists.Map(flatRows(t, asOnANode(t, f, j), dir), func(row map[string]any) string {
			return fmt.Sprint(row["id"], row["other"], row["k"])
		})
		slices.Sort(rows)
		return rangesOf(j), rows, []any{j.Last().KeyColumns(), j.Last().ValueColumns(), j.Last().Updating, j.Retention}
	}
	for _, c := range []struct{ usual, forced, query string }{
		{"binned", "binned", rangeQuery},
		{"binned", "binned", pairsByK + "b.id * 0.5 > a.x AND a.t <> b.t AND a.id >= b.id * 0.5"},
		{"binned", "binned", strings.Replace(rangeQuery, "JOIN", "FULL JOIN", 1)},
		{"sorted", "sorted", strings.Replace(pairsByK, "JOIN", "RIGHT JOIN", 1) + "a.t < b.t AND b.x = 1"},
		{"sorted", "sorted", pairsByK + "a.id * 0.1 BETWEEN b.x AND b.id::double precision"},
		{"sorted", "sorted", "SELECT id, ts FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE a.k = b.k AND b.id > a.id)"},
		{"single", "single", "SELECT id FROM a WHERE ts > (SELECT max(ts) FROM a) - INTERVAL '10' SECOND"},
		{"single", "single", "SELECT id, k FROM a WHERE (SELECT avg(x) FROM b WHERE b.k = a.k) <= x"},
		{"single", "single", "SELECT k FROM a GROUP BY k HAVING sum(x) > (SELECT sum(x) FROM a) * 0.15"},
		{"single", "single", "SELECT id FROM (SELECT avg(id) AS mean FROM b) m, c WHERE mean < id"},
		{"single single", "single single", "SELECT id FROM a WHERE id BETWEEN (SELECT max(x) FROM b) AND (SELECT avg(id) FROM b)"},
		{"", "sorted", pairsByK + "a.x < 100 / (b.id + 1)"},
		{"", "sorted", pairsByK + "b.ts > a.ts"},
		{"", "single", "SELECT a.id, a.k FROM a JOIN c ON a.k = c.k AND a.x > c.x"},
		{"", "", "SELECT id FROM a WHERE x > (SELECT count(*) FROM b WHERE b.k = a.k)"},
		{"", "", "SELECT id FROM a WHERE x > (SELECT avg(x) FROM b WHERE b.k = a.k) OR t = 'u'"},
		{"", "", pairsByK + "a.x + b.x > 3"},
	} {
		ranges, want, wantLayout := result(withSorted(false, c.query))
		if ranges != "" || len(want) == 0 {
			t.Errorf("%s\nhas the ranges %q and %d rows without sorting", c.query, ranges, len(want))
		}
		for file, wantRanges := range map[string]string{in2027(c.query): c.usual, withSorted(true, c.query): c.forced} {
			ranges, got, layout := result(file)
			if ranges != wantRanges || !slices.Equal(got, want) || !reflect.DeepEqual(layout, wantLayout) {
				t.Errorf("%s\nhas the ranges %q, %d rows and %+v\nwant %q, %d and %+v", file, ranges, len(got), layout, wantRanges, len(want), wantLayout)
			}
		}
	}
}

func TestABoundMovesThroughTheArithmeticOfEachEngine(t *testing.T) {
	for engine, result := range map[string]string{
		"flink":      "CREATE TABLE v (id BIGINT) WITH ('connector' = 'blackhole'); INSERT INTO v ",
		"risingwave": "CREATE MATERIALIZED VIEW v AS ",
	} {
		const between = "SELECT count(*) AS id FROM orders a JOIN orders b ON a.id = b.id AND a.n BETWEEN b.n - 200 AND b.n * 2"
		if f, j := mustParse(t, "x.sql", read(t, "testdata/"+engine+".sql")+result+between); rangesOf(j) != "binned" {
			t.Errorf("BETWEEN is no range in %s:\n%s", engine, f.Translation())
		}
		for _, bound := range []string{"max(n) - 5", "sum(n) / 50", "avg(n)", "0.5 * avg(CAST(n AS DECIMAL(8, 2)))"} {
			f, j := mustParse(t, "x.sql", read(t, "testdata/"+engine+".sql")+result+"SELECT count(*) AS id FROM orders WHERE n > (SELECT "+bound+" FROM orders)")
			if rangesOf(j) != "single" {
				t.Errorf("%s has no range in %s:\n%s", bound, engine, f.Translation())
			}
		}
	}
}

func TestAKeyWithMillionsOfPairsKeepsTheRowsOfItsRanges(t *testing.T) {
	dir := t.TempDir()
	var lines []byte
	for id := range 2001 {
		lines = fmt.Appendf(lines, `{"id":%d,"k":1,"x":%[1]d,"ts":0}`+"\n", id)
	}
	for _, name := range []string{"a", "b"} {
		if err := os.WriteFile(filepath.Join(dir, name), lines, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, j := mustParse(t, "x.sql", in2027(rangeQuery))
	if got := flatRows(t, j, dir); len(got) != 2001 {
		t.Errorf("it has %d rows", len(got))
	}
}

func TestARunningJoinKeepsItsTopicsWhereTheyAre(t *testing.T) {
	file := fileOf("SELECT id, sum(other) FROM (" + rangeQuery + ") GROUP BY id")
	sorted, inPlace := result{}, result{sorting: sorting{never: true}}
	for name, c := range map[string]struct {
		running []byte
		gets    result
	}{
		"new":      {nil, sorted},
		"sorted":   {translated(t, sorted, file), sorted},
		"in place": {translated(t, inPlace, file), inPlace},
	} {
		for _, text := range []string{file, strings.Replace(file, "b.id AS", "-b.id AS", 1)} {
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

func TestAJobWithoutRoomForMoreStagesDoesNotSort(t *testing.T) {
	query := "SELECT a.id FROM a"
	for i := range plan.MaxStages/2 + 1 {
		query += fmt.Sprintf(" JOIN b b%d ON a.k = b%[1]d.k AND a.x < b%[1]d.x", i)
	}
	if _, j := mustParse(t, "x.sql", in2027(query)); rangesOf(j) != "" {
		t.Errorf("it has the ranges %q", rangesOf(j))
	}
}
