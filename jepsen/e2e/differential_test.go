package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/postgres"
)

var (
	randomSeed = flag.Uint64("random.seed", 1, "of the jobs and records that are compared with PostgreSQL")
	randomRun  = flag.Int("random.run", 60, "jobs that are compared over files")
	randomLive = flag.Int("random.live", 8, "jobs that are compared in a deployment; every fourth is replaced")
)

// differential has the same random records in files and in PostgreSQL.
type differential struct {
	randomizer
	t      *testing.T
	server *postgres.Server
	dir    string
}

func newDifferential(t *testing.T) *differential {
	binary(t)
	d := &differential{randomizer{rand.New(rand.NewPCG(*randomSeed, 0))}, t, postgres.Serve(t), t.TempDir()}
	columns := strings.Replace(randomColumns, "TEXT", `TEXT COLLATE "C"`, 1)
	d.server.Query(t, fmt.Sprintf("CREATE TABLE events (%s); CREATE TABLE accounts (%[1]s)", columns))
	return d
}

func (d *differential) write(name, text string) string {
	path := filepath.Join(d.dir, name)
	noError(d.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (d *differential) fileOf(j *randomJob) string { return d.write(j.name+".sql", j.file()) }

// add gives PostgreSQL the records of a day, and returns their files by topic.
func (d *differential) add(day int) map[string]string {
	records, script := d.round(day)
	d.server.Query(d.t, script)
	files := map[string]string{}
	for topic, lines := range records {
		files[topic] = d.write(topic+".jsonl", lines)
	}
	return files
}

func (d *differential) expected(j *randomJob) string {
	return d.canonical(d.server.Query(d.t, j.forPostgreSQL()))
}

// canonical sorts rows of JSON, and writes equal numbers and times alike. It rounds nothing.
func (d *differential) canonical(rows string) string {
	var lines []string
	decoder := json.NewDecoder(strings.NewReader(rows))
	decoder.UseNumber()
	for decoder.More() {
		var row map[string]any
		noError(d.t, decoder.Decode(&row))
		key, _ := row["key"].(map[string]any)
		maps.Copy(row, key)
		var line string
		for name := range strings.FieldsSeq("id k n big d s due x") {
			v := row[name]
			if n, ok := v.(json.Number); ok {
				exact, _ := new(big.Rat).SetString(string(n))
				places, _ := exact.FloatPrec()
				v = exact.FloatString(places)
			} else if at, err := time.Parse("2006-01-02T15:04:05", strings.TrimSuffix(fmt.Sprint(v), "Z")); err == nil {
				v = at.Format(time.RFC3339Nano)
			}
			line += fmt.Sprintf(" %s=%v", name, v)
		}
		lines = append(lines, line+"\n")
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

func TestRandomJobsOverFilesGiveWhatPostgreSQLGives(t *testing.T) {
	t.Parallel()
	d := newDifferential(t)
	files := d.add(0)
	rows := 0
	for range *randomRun {
		j := d.job("random")
		args := []string{"run", "--strict", "--job", d.fileOf(j)}
		for topic, file := range files {
			if j.reads(topic) {
				args = append(args, "--input", topic+"="+file)
			}
		}
		r := watershed(t, nil, args...)
		got, want := d.canonical(string(r.stdout)), d.expected(j)
		if r.status != 0 || got != want {
			t.Errorf("%s\ngives %s\n%sand PostgreSQL\n%s", j.file(), r.stderr, got, want)
		}
		rows += strings.Count(want, "\n")
	}
	if rows < *randomRun {
		t.Errorf("%d jobs have only %d rows", *randomRun, rows)
	}
}

// The second day changes rows that later stages have taken. The third comes after some jobs are replaced.
func TestRandomLiveJobsGiveWhatPostgreSQLGives(t *testing.T) {
	t.Parallel()
	d := newDifferential(t)
	var jobs []*randomJob
	flags := []string{"--regions", east, "--nodes", "1", "--shards", "2", "--partitions", "1"}
	for i := range *randomLive {
		jobs = append(jobs, d.job(fmt.Sprint("random", i)))
		flags = append(flags, "--job", d.write(fmt.Sprintf("first%d.sql", i), jobs[i].file()))
	}
	live := startDev(t, filepath.Join(d.dir, "data"), flags...)
	compareAfter := func(day int) {
		for topic, file := range d.add(day) {
			if slices.ContainsFunc(jobs, func(j *randomJob) bool { return j.reads(topic) }) {
				must(t, "produce", topic, file, "--kafka", live.Regions[east].Kafka[0])
			}
		}
		for _, j := range jobs {
			want := d.expected(j)
			await(t, settleWithin, fmt.Sprintf("the rows of day %d", day), func() (bool, string) {
				r := watershed(t, nil, append([]string{"query", j.name}, live.endpoint(east)...)...)
				got := d.canonical(string(r.stdout))
				return r.status == 0 && got == want, fmt.Sprintf("%s\ngives %s\n%sand PostgreSQL\n%s", j.file(), r.stderr, got, want)
			})
		}
	}
	compareAfter(0)
	compareAfter(1)

	var replaced []*randomJob
	for four := range slices.Chunk(jobs, 4) {
		four[0].least = 5
		replaced = append(replaced, four[0])
	}
	must(t, slices.Concat([]string{"job", "apply", "--replace", "--at", "earliest"}, lists.Map(replaced, d.fileOf), live.endpoint(east))...)
	compareAfter(2)
}
