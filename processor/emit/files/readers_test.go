package files

import (
	"bytes"
	"cmp"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// python runs a program in a folder and checks what it prints. WATERSHED_PYTHON names the interpreter that has the readers.
func python(t *testing.T, dir, program, want string) {
	t.Helper()
	long.Test(t, "it runs Python")
	cmd := exec.CommandContext(t.Context(), cmp.Or(os.Getenv("WATERSHED_PYTHON"), "python3"), "-c", program)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil && os.Getenv("WATERSHED_PYTHON") == "" && (cmd.Process == nil || strings.Contains(stderr.String(), "ModuleNotFoundError")) {
		leftout.Skip(t, "readers of Parquet", "set WATERSHED_PYTHON to a Python with duckdb and pyarrow")
	}
	if got := strings.TrimSpace(string(out)); err != nil || got != want {
		t.Errorf("%v: %s\n%s\nwant\n%s", err, stderr.Bytes(), got, want)
	}
}

func TestOtherProgramsReadEveryType(t *testing.T) {
	l := at(t, t.TempDir())
	const members = `key: [a.b], aggregates: {n: count(), mean: avg(x), any: last(x), flag: "last(x > 1)"}`
	rows := []rows.Row{
		emittest.Typed(0, 1, crdt.Text("é\x00\"\n"), crdt.Int(1<<62), crdt.Float(0.5), crdt.Text("t"), crdt.Bool(true)),
		emittest.Typed(10, 2, crdt.Int(7), crdt.Int(-1), crdt.Int(2), crdt.Float(1.5), crdt.Null()),
		emittest.Typed(0, 3, crdt.Null()),
	}
	global := rows[0]
	rows[2].Hidden, global.Start, global.End = true, crdt.MinTime, crdt.MaxTime
	l.must(emittest.Send(t, l.opener(), emittest.Spec(t, members, "{files: {target: lake, path: global}}"), "1", global))
	for _, format := range []string{"parquet", "jsonl"} {
		spec := emittest.Spec(t, members, "{files: {target: lake, path: "+format+", format: "+format+"}}")
		l.must(emittest.Send(t, l.opener(), spec, "1", rows...))
		o := newOutlet(folder(l.url), spec, l.rejects) // leaves staged files behind
		l.must(cmp.Or(o.open(t.Context()), o.Write(t.Context(), rows), o.stage(t.Context(), false)()))
	}
	python(t, l.url, `
import duckdb, pyarrow.parquet
t = pyarrow.parquet.read_table("parquet").sort_by("revision")
print(*t.column_names)
print(t.schema.field("window_start").type)
for r in t.drop_columns(["window_end", "generation"]).to_pylist():
    print(str(r.pop("window_start")), *map(ascii, r.values()))
print(ascii(duckdb.sql("""SELECT epoch(window_end), "a.b", n, mean, "any", flag, window_day::text FROM 'parquet/**/*.parquet' ORDER BY revision""").fetchall()))
print(duckdb.sql("SELECT count(*), max(n), count(retracted) FROM read_json('jsonl/**/*.jsonl', union_by_name = true)").fetchall())
print(pyarrow.parquet.read_table("global")["window_end"].to_pylist())
`, `window_start window_end a.b n mean any flag revision complete retracted epoch generation window_day window_hour
timestamp[us, tz=UTC]
2024-01-01 23:50:00+00:00 '\xe9\x00"\n' 4611686018427387904 0.5 '"t"' True 1 True False 65537 '2024-01-01' 23
2024-01-02 00:00:00+00:00 '7' -1 2.0 '1.5' None 2 True False 65537 '2024-01-02' 0
2024-01-01 23:50:00+00:00 None None None None None 3 False True 65537 '2024-01-01' 23
[(1704153060.0, '\xe9\x00"\n', 4611686018427387904, 0.5, '"t"', True, '2024-01-01'), (1704153660.0, '7', -1, 2.0, '1.5', None, '2024-01-02'), (1704153060.0, None, None, None, None, None, '2024-01-01')]
[(3, 4611686018427387904, 1)]
[None]`)
}

// The queries of the manual run as they are printed.
func TestTheManualsExamplesReadTheFiles(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/files.md")
	if err != nil {
		t.Fatal(err)
	}
	current := string(regexp.MustCompile("(?s)```sql\n(SELECT.*?)```").FindSubmatch(page)[1])
	dir := t.TempDir()
	l, spec := at(t, dir+"/lake"), emittest.Spec(t, "key: [cell], aggregates: {rides: count()}", "{files: {target: lake, path: rides}}")
	l.must(os.Mkdir(l.url, 0o755))
	gone := count(10, 2)
	gone.Hidden = true
	l.must(emittest.Send(t, l.opener(), spec, "1", count(0, 1), count(10, 1)))
	l.must(emittest.Send(t, l.opener(), spec, "2", count(0, 2), gone))
	python(t, dir, "import duckdb\nprint(duckdb.sql('''"+current+"''').select('rides').fetchall())", "[(2,)]")
	staged := emittest.Staged(t, "", "sinks: [{files: {target: lake, path: top}}]")
	row := func(key string, revision uint64) rows.Row {
		return emittest.Typed(0, revision, crdt.Text(key), crdt.Int(1), crdt.Text(key))
	}
	l.must(emittest.Send(t, l.opener(), staged, "1", row("stale", 6), row("new", 7)))
	l.must(emittest.Send(t, l.opener(), staged, "2", emit.NewSweep(staged.Stage, 0, row("", 0).End, 7)))
	swept := strings.ReplaceAll(string(regexp.MustCompile("(?s)```sql\n(WITH.*?)```").FindSubmatch(page)[1]), `"row"`, "k")
	python(t, dir, "import duckdb\nprint(duckdb.sql('''"+swept+"''').select('k').fetchall())", "[('new',)]")
}
