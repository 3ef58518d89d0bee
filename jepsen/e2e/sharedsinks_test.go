package e2e

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/postgres"
)

// totalsJob has a filter, an aggregate beside total, and further sinks.
const totalsJob = `name: sales
sources:
  - {topic: sales, format: json, time: {field: ts, unit: s}, idle_after: 1h, where: %q, key: [m], aggregates: {total: sum(cents), %s: count()}}
window: {tumbling: 1m}
retention: 1h
side_outputs: {invalid: {topic: broken}}
emit:
  from: owner
  sinks: [{kafka: {topic: totals}}, {postgres: {target: db, table: totals}}, {files: {target: lake, format: jsonl, every: 100ms}}, {webhook: {target: hook}}%s]
`

// ranker is a consumer that knows nothing of switches. It keeps the version of each row with the highest (epoch, revision, complete), and takes
// the rows of another generation for those of another job.
type ranker struct {
	mu   sync.Mutex
	rows map[string]rankedSale
}

type rankedSale struct {
	End                 string `json:"window_end"`
	Key                 struct{ M string }
	Total               int
	Epoch, Revision     uint64
	Complete, Retracted bool
	Generation          string
}

func (r *ranker) take(t *testing.T, value []byte, row rankedSale) {
	if err := json.Unmarshal(value, &row); err != nil {
		t.Errorf("%s: %v", value, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rows == nil {
		r.rows = map[string]rankedSale{}
	}
	id := row.Generation + row.End + row.Key.M
	had := r.rows[id]
	if c := cmp.Or(cmp.Compare(row.Epoch, had.Epoch), cmp.Compare(row.Revision, had.Revision)); c > 0 || c == 0 && row.Complete && !had.Complete {
		r.rows[id] = row
	}
}

func (r *ranker) current() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []string
	for _, row := range r.rows {
		if !row.Retracted {
			list = append(list, fmt.Sprintf("%s|%d", row.Key.M, row.Total))
		}
	}
	slices.Sort(list)
	return strings.Join(list, "\n")
}

// salesDeployment has a sink of each kind.
type salesDeployment struct {
	*deployment
	t    *testing.T
	tr   *traffic
	db   *postgres.Server
	lake string
	hook ranker
}

func startSales(t *testing.T, file string) *salesDeployment {
	s := &salesDeployment{t: t, db: postgres.Serve(t), lake: t.TempDir()}
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			s.hook.take(t, body, rankedSale{})
		}
	}))
	t.Cleanup(endpoint.Close)
	s.deployment = devIn(t, t.TempDir(), "export DSN='"+s.db.DSN()+"'", "--regions", "local", "--nodes", "1", "--shards", "2", "--partitions", "1",
		"--job", writeJob(t, file), "--target", "postgres:db=env:DSN", "--target", "files:lake="+s.lake, "--target", "webhook:hook="+endpoint.URL)
	s.tr = newTraffic(t, s.deployment, nil)
	return s
}

func (s *salesDeployment) produce(topic string, values ...string) {
	s.t.Helper()
	for _, v := range values {
		if err := s.tr.clients["local"].ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Value: []byte(v)}).FirstErr(); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *salesDeployment) awaitSQL(sql, want string) {
	s.t.Helper()
	table := sql[strings.LastIndex(sql, " ")+1:]
	await(s.t, settleWithin, sql+" to give\n"+want, func() (bool, string) {
		if s.db.Query(s.t, "SELECT to_regclass('"+table+"') IS NULL") == "t" {
			return false, "the table is missing"
		}
		got := s.db.Query(s.t, sql+" ORDER BY 1, 2")
		return got == want, got
	})
}

// awaitEverywhere waits until the four sinks have the keys and totals, sorted.
func (s *salesDeployment) awaitEverywhere(want string) {
	s.t.Helper()
	s.awaitSQL("SELECT m, total FROM totals", want)
	await(s.t, settleWithin, "the webhook to have\n"+want, func() (bool, string) { return s.hook.current() == want, s.hook.current() })
	await(s.t, settleWithin, "the files to have\n"+want, func() (bool, string) {
		var files ranker
		names, _ := filepath.Glob(filepath.Join(s.lake, "sales/window_day=*/*/*.jsonl"))
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				s.t.Fatal(err)
			}
			for line := range bytes.Lines(text) {
				files.take(s.t, line, rankedSale{})
			}
		}
		return files.current() == want, files.current()
	})
	var topic ranker
	s.tr.consume("local", settleWithin, "the topic to have\n"+want, func(r *kgo.Record) (bool, string) {
		epoch, _ := strconv.ParseUint(header(r, "epoch"), 10, 64)
		topic.take(s.t, r.Value, rankedSale{Epoch: epoch, Generation: header(r, "generation")})
		return topic.current() == want, topic.current()
	}, "totals")
}

func TestACorrectionAndItsUndoReachEveryKindOfSink(t *testing.T) {
	t.Parallel()
	binary(t)
	const before, after = "a|150\nb|7\nc|1", "a|100\nc|1\nd|2000"
	s := startSales(t, fmt.Sprintf(totalsJob, "cents < 1000", "n", ""))
	sale := func(second int, m string, cents int, test bool) string {
		return fmt.Sprintf(`{"ts":%d,"m":%q,"cents":%d,"test":%t}`, 1_767_225_600+second, m, cents, test)
	}
	s.produce("sales", sale(0, "a", 100, false), sale(1, "a", 50, true), sale(2, "b", 7, true), "early", sale(60, "c", 1, false), sale(61, "d", 2000, false),
		sale(300, "open", 0, false))
	s.awaitEverywhere(before)

	next := fmt.Sprintf(totalsJob, "!test", "added", ", {postgres: {target: db, table: backfill}}")
	misfit := writeJob(t, strings.Replace(next, "sum(cents)", "last(cents)", 1))
	r := watershed(t, nil, slices.Concat([]string{"job", "apply", misfit, "--replace"}, s.endpoint("local"))...)
	if r.status == 0 || !bytes.Contains(r.stderr, []byte(`its column "total" is numeric`)) {
		t.Errorf("a file that does not fit the table: status %d: %s%s", r.status, r.stdout, r.stderr)
	}
	must(t, slices.Concat([]string{"job", "apply", writeJob(t, next), "--replace", "--at", "earliest"}, s.endpoint("local"))...)
	s.awaitEverywhere(after)
	s.awaitSQL("SELECT m, n, added FROM totals", "a||1\nc||1\nd||1")
	s.awaitSQL("SELECT m, total FROM backfill", after)

	s.produce("sales", "later")
	var broken []string
	s.tr.consume("local", settleWithin, "the invalid records", func(r *kgo.Record) (bool, string) {
		broken = append(broken, string(r.Value)+" "+header(r, "generation"))
		return len(broken) >= 3, fmt.Sprint(broken)
	}, "broken")
	later := regexp.MustCompile(`^later [0-9a-f]{32}$`)
	if broken[0] != "early " || !later.MatchString(broken[1]) || !later.MatchString(broken[2]) || broken[1] == broken[2] {
		t.Errorf("the side output has %q, want the early record once, and the later one from each generation", broken)
	}

	s.until("local", "job", "switch", "sales", "--undo")
	s.awaitEverywhere(before)
	s.awaitSQL("SELECT m, n, added FROM totals", "a|2|\nb|1|\nc|1|")
}

// The new file means the same as the old one, so together they must give the rows of a fold that was never switched.
func TestASwitchedFoldGivesEachRowOnce(t *testing.T) {
	t.Parallel()
	binary(t)
	m := startMixing(t, "]", []string{east, west}, "--nodes", "1", "--witness", "witness")
	replace := []string{"job", "apply", writeJob(t, strings.Replace(fmt.Sprintf(mixesJob, "]"), "n > 0", "n >= 1", 1)), "--replace"}
	m.round(0, east, west)
	m.shown(east, 20*mixRound)
	if r := watershed(t, nil, slices.Concat(replace, m.endpoint(east))...); r.status == 0 || !bytes.Contains(r.stderr, []byte("--yes")) {
		t.Errorf("a fold is replayed without --yes: status %d: %s", r.status, r.stderr)
	}
	m.round(1, east, west)
	m.until(east, append(replace, "--yes")...)
	m.round(2, east, west)
	m.until(west, "owner", "flip", "--to", west, "--all")
	await(t, settleWithin, "the old generation to finish", func() (bool, string) {
		r := watershed(t, nil, slices.Concat([]string{"job", "show", "mixes-v1", "--output", "jsonl"}, m.endpoint(west))...)
		return bytes.Contains(r.stdout, []byte(`"folded_to":"1970-01-01T00:00:18`)) && bytes.Contains(r.stdout, []byte(`"unsent":0,`)), string(r.stdout)
	})
	m.until(west, "job", "pause", "mixes-v1")
	for i := 3; i < mixRounds; i++ {
		m.round(i, east, west)
	}
	m.shown(east, mixEnd)
	m.shown(west, mixEnd)
	got, _ := m.sent(east, west)
	want, _ := mixedByHand(m.logs[east], m.logs[west])
	sameLines(t, "both topics", got, want)
}
