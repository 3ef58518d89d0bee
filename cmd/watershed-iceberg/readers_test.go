package main

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/cmd/watershed-iceberg/internal/source"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/s3"
)

// These name a Python with pyiceberg, pyarrow and duckdb, and one with DuckDB's extensions iceberg, avro and httpfs. .ci/tools installs both.
const pyicebergEnv, duckdbEnv = "WATERSHED_PYTHON", "WATERSHED_DUCKDB_PYTHON"

func python(t *testing.T, env string) string {
	t.Helper()
	long.Test(t, "it runs Python")
	if os.Getenv(env) == "" {
		leftout.Skip(t, "readers of Iceberg", env+" is not set")
	}
	return os.Getenv(env)
}

// reader answers a query about the table t with rows of texts.
type reader func(table, query string) ([][]string, error)

// newReader starts testdata/reader.py.
func newReader(t *testing.T, env string, args ...string) reader {
	t.Helper()
	cmd := exec.Command(python(t, env), append([]string{"testdata/reader.py"}, args...)...)
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	said := new(child.Tail)
	cmd.Stderr = said
	p, err := child.Start(cmd)
	must(t, err)
	t.Cleanup(p.Kill)
	answers := json.NewDecoder(out)
	return func(table, query string) ([][]string, error) {
		var answer struct {
			Rows  [][]string
			Error string
		}
		if json.NewEncoder(in).Encode([]string{table, query}) != nil || answers.Decode(&answer) != nil {
			t.Fatalf("%s has ended: %v: %s", args[0], p.Err(), said)
		}
		if answer.Error != "" {
			return nil, fmt.Errorf("%s: %s: %s", args[0], query, answer.Error)
		}
		return answer.Rows, nil
	}
}

var buildWatershed = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("WATERSHED_BINARY"); path != "" {
		return filepath.Abs(path)
	}
	path := filepath.Join(server.dir, "watershed")
	if said, err := exec.Command("go", "build", "-C", root, "-o", path, "./cmd/watershed").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build watershed: %w\n%s", err, said)
	}
	return path, nil
})

// shell runs lines in a folder, with both programs on its path.
type shell struct {
	*testing.T
	dir string
	env []string
}

func newShell(t *testing.T) shell {
	watershed, err := buildWatershed()
	must(t, err)
	self, err := os.Executable()
	must(t, err)
	s, bin := shell{T: t, dir: t.TempDir()}, t.TempDir()
	must(t, os.Symlink(watershed, filepath.Join(bin, "watershed")))
	must(t, os.Symlink(self, filepath.Join(bin, "watershed-iceberg")))
	s.env = append(os.Environ(), programEnv+"=1", "PATH="+bin+":"+filepath.Dir(python(t, pyicebergEnv))+":"+os.Getenv("PATH"))
	return s
}

func (s shell) command(line string) *exec.Cmd {
	cmd := exec.Command("bash", "-c", line)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

func (s shell) try(line string) (string, error) {
	cmd := s.command(line)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", line, err, &stderr)
	}
	return string(out), err
}

func (s shell) run(line string) string {
	s.Helper()
	out, err := s.try(line)
	must(s, err)
	return out
}

func (s shell) save(name, text string) {
	must(s, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644))
}

// dev runs a line that starts a deployment in ./try, and waits for a job.
func (s shell) dev(line, job string) {
	s.Helper()
	p, said := start(s, s.command("exec "+line))
	await(s, func() error {
		if p.Ended() {
			s.Fatalf("%s: %s", line, said)
		}
		_, err := s.try("watershed job show " + job + " --endpoint $(watershed dev endpoint --data ./try)")
		return err
	})
}

func TestTheIcebergPageRunsAsPrinted(t *testing.T) {
	catalog, s := catalogURL(t), newShell(t)
	text, err := os.ReadFile(root + "/docs/guides/iceberg.md")
	must(t, err)
	blocks := func(language string) (all []string) {
		for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
			all = append(all, strings.ReplaceAll(m[1], "http://127.0.0.1:8181", catalog))
		}
		return all
	}
	examples, err := filepath.Abs(root + "/examples")
	must(t, err)
	must(t, os.Symlink(examples, filepath.Join(s.dir, "examples")))
	s.save("rides.sql", blocks("sql")[0])
	s.save("read.py", blocks("python")[0])
	servers := strings.Split(blocks("sh")[0], "\n")
	if servers[0] != "jepsen/iceberg/catalog.sh run 8181 ./warehouse" {
		t.Errorf("the page starts another catalog than the tests: %s", servers[0])
	}
	s.dev(servers[1], "rides")
	produce, repeated, _ := strings.Cut(blocks("sh")[1], "\n")
	s.run(produce)
	for lines, want := range map[string]string{repeated: blocks("text")[0], blocks("sh")[2]: "128\n"} {
		await(t, func() error {
			if out, err := s.try("set -e\n" + lines); out != want {
				return fmt.Errorf("%v: got\n%s\nwant\n%s", err, out, want)
			}
			return nil
		})
	}
}

// jobs have every kind of window and every type. The verb stands for the sinks.
var jobs = map[string]string{
	"typed": `
sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [a.b], aggregates: {n: count(), net: "sum(decimal(x, 2))", mean: avg(y), up: "last(y > 4)"}}]
window: {tumbling: 1h}
allowed_lateness: 2d
having: n != 2
emit: {sinks: %s}`,
	"visits": `
sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [a.b], aggregates: {n: count()}}]
window: {session: 40m}
allowed_lateness: 2d
emit: {sinks: %s}`,
	"totals": `
sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [a.b], aggregates: {n: count()}}]
window: {global: true, every: 1s}
emit: {sinks: %s}`,
	"staged": `
stages:
  counts:
    sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: {user: a.b}, aggregates: {n: count()}}]
    window: {tumbling: 1h}
sources: [{stage: counts, key: [n], aggregates: {users: count()}}]
window: {tumbling: 1h}
allowed_lateness: 2d
emit: {sinks: %s}`,
}

// events returns records of some hours around midnight, in random order, and then one that closes their windows.
func events(random *rand.Rand, n int) string {
	var b strings.Builder
	for range n {
		fmt.Fprintf(&b, `{"ts":%d,"a":{"b":"é%d"},"x":%.2f,"y":%d}`+"\n", noon.UnixMilli()+(9*60+random.Int64N(6*60))*60_000, random.IntN(5), random.Float64()*20-10, 3*random.IntN(4))
	}
	return b.String() + fmt.Sprintf(`{"ts":%d,"a":{"b":"last"},"x":0,"y":0}`+"\n", noon.AddDate(0, 0, 1).UnixMilli())
}

// equal compares what a reader finds with the CSV of a query, in the columns of that.
func equal(read reader, table, view, queried string) error {
	want, err := csv.NewReader(strings.NewReader(queried)).ReadAll()
	if err != nil || len(want) < 4 {
		return fmt.Errorf("the query has too few rows: %v: %s", err, queried)
	}
	revision := slices.Index(want[0], "revision") // with stages, sinks count it differently
	for i := range want {
		want[i] = slices.Delete(want[i], revision, revision+1)
	}
	got, err := read(table, `SELECT "`+strings.Join(want[0], `", "`)+`" FROM (`+view+")")
	want = want[1:]
	slices.SortFunc(got, slices.Compare)
	slices.SortFunc(want, slices.Compare)
	if err == nil && !slices.EqualFunc(got, want, slices.Equal) {
		err = fmt.Errorf("%s has\n%q\nwant\n%q", table, got, want)
	}
	return err
}

// program runs a command line in this process.
func program(t *testing.T, args ...string) (string, error) {
	var stdout, stderr bytes.Buffer
	if status := execute(t.Context(), args, &stdout, &stderr); status != 0 {
		return "", fmt.Errorf("status %d: %s", status, &stderr)
	}
	return stdout.String(), nil
}

// Late records correct and retract rows that are in the tables. In between the node is killed, so that its files have new writers.
func TestPyIcebergAndDuckDBReadWhatAQueryReturns(t *testing.T) {
	catalog, s := catalogURL(t), newShell(t)
	_, store := s3.Serve(t)
	readers := []reader{newReader(t, pyicebergEnv, "pyiceberg", catalog, store.URL()), newReader(t, duckdbEnv, "duckdb", catalog, store.URL())}
	line := fmt.Sprintf("watershed dev --data ./try --regions local --nodes 1 --shards 2 --partitions 1 --target files:lake=./lake --target 'files:bucket=%s' --archive '%s'",
		store.Place("lake"), store.Place("archive"))
	for name, text := range jobs {
		s.save(name+".yaml", "name: "+name+fmt.Sprintf(text, "[{files: {target: lake, every: 100ms}}, {files: {target: bucket, every: 100ms}}]"))
		line += " --job " + name + ".yaml"
	}
	s.save("json.yaml", "name: json"+fmt.Sprintf(strings.Replace(jobs["totals"], "count()", "max(y)", 1), "[{files: {target: lake, every: 100ms}}]"))
	s.dev(line+" --job json.yaml", "json")
	commit := func(flag, at, table string) error {
		location := ""
		if strings.HasPrefix(at, "s3://") {
			location = "s3://" + s3.Bucket + "/tables/" + table
		}
		_, err := program(t, "commit", "--once", flag, at, "--catalog", catalog, "--table", table, "--location", location)
		return err
	}
	random, produced := rand.New(rand.NewPCG(1, 2)), ""
	for round := range 2 {
		if round > 0 {
			s.run("watershed dev kill local-1 --data ./try && watershed dev restart local-1 --data ./try")
		}
		records := events(random, 30)
		s.save("events.jsonl", records)
		s.run("watershed produce events events.jsonl --data ./try")
		produced += records
		for name := range jobs {
			const endpoint = " --output csv --endpoint $(watershed dev endpoint --data ./try)"
			query := "watershed query " + name + " --closed" + endpoint
			if name == "totals" {
				query = "watershed query totals" + endpoint
			}
			await(t, func() error {
				if shown, err := s.try("watershed job show " + name + strings.Replace(endpoint, "csv", "json", 1)); !regexp.MustCompile(fmt.Sprintf(`"offset": ?"?%d\b`, 31*(round+1))).MatchString(shown) {
					return fmt.Errorf("the job has not read all records: %v: %s", err, shown)
				}
				return nil
			})
			for table, at := range map[string]string{"folder." + name: s.dir + "/lake/" + name, "bucket." + name: store.Place("lake/" + name)} {
				await(t, func() error {
					if err := commit("--files", at, table); err != nil {
						return err
					}
					view, err := program(t, "view", "--table", "t", "--files", at)
					must(t, err)
					queried, err := s.try(query)
					for _, read := range readers {
						if err == nil {
							err = equal(read, table, view, queried)
						}
					}
					return err
				})
			}
		}
	}
	for _, read := range readers {
		await(t, func() error {
			must(t, commit("--files", s.dir+"/lake/typed", "folder.typed"))
			facts, err := read("folder.typed", `SELECT bool_or(retracted), bool_or(net < 0), count(*) = count(DISTINCT (window_start, "a.b", epoch, revision, complete)) FROM t`)
			if err == nil && !slices.Equal(facts[0], []string{"true", "true", "true"}) {
				err = fmt.Errorf("there are retractions, there are negative sums, no version is there twice: %v", facts)
			}
			return err
		})
		for _, filter := range []string{"net < 0", "net > 0", "window_start >= '2026-06-02 01:00:00+00'"} { // DuckDB skips files by their bounds
			counts, err := read("bucket.typed", fmt.Sprintf("SELECT (SELECT count(*) FROM t WHERE %s), count_if(%[1]s) FROM t", filter))
			if err != nil || counts[0][0] != counts[0][1] {
				t.Errorf("%s: %v, %v", filter, counts, err)
			}
		}
		await(t, func() error {
			if err := commit("--archive", store.Place("archive"), "bucket.archive"); err != nil {
				return err
			}
			rows, err := read("bucket.archive", `SELECT string_agg(decode("value") || chr(10), '' ORDER BY "offset") FROM t
				WHERE region = 'local' AND topic = 'events' AND "partition" = 0 AND len(headers) = 0 AND "timestamp" BETWEEN '2020-01-01' AND now()`)
			if err == nil && rows[0][0] != produced {
				err = fmt.Errorf("the archive's table has %s", rows)
			}
			return err
		})
	}
	await(t, func() error {
		if err := commit("--files", s.dir+"/lake/json", "folder.json"); err == nil || !strings.Contains(err.Error(), `the column "n" is of type json`) {
			return fmt.Errorf("a column of JSON: %v", err)
		}
		return nil
	})
}

// Only a takeover makes such rows. Times are numbers here.
func TestTheViewDropsWhatSweepsAndLaterSessionsVoid(t *testing.T) {
	read := newReader(t, pyicebergEnv, "pyiceberg")
	for layout, rows := range map[string]string{
		`"stages": true`: `(0, 10, 'stale', 9, 1, 'g1', false, null), (0, 10, 'kept', 1, 2, 'g1', false, null), (10, 10, null, 1, 2, 'g1', true, 0)`,
		`"sessions": true`: `(0, 10, 'kept', 9, 1, 'g1', false, null), (5, 20, 'kept', 1, 2, 'g1', false, null),
			(0, 10, 'within', 1, 1, 'g1', false, null), (0, 30, 'within', 1, 2, 'g1', true, null)`,
		`"stages": false`: `(0, 10, 'kept', 1, 1, 'g2', false, null), (0, 10, 'kept', 9, 9, 'g1', true, null)`,
	} {
		var l source.Layout
		must(t, json.Unmarshal([]byte(`{"columns": [{"name": "a \"k\""}], "keys": 1, `+layout+`}`), &l))
		got, err := read("", `WITH t AS (SELECT *, true AS complete, '0/1' AS shard FROM (VALUES `+rows+`)
			v(window_start, window_end, "a ""k""", revision, epoch, generation, retracted, sweep)) `+view(l, "t"))
		if err != nil || len(got) != 1 || got[0][2] != "kept" || got[0][3] != "1" {
			t.Errorf("%s: %q, %v", layout, got, err)
		}
	}
}
