package e2e

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// subscribedViews has a view for each way in which rows go: by HAVING, a delete, a TTL, retention and a longer session. One ranks, and one is consistent.
const subscribedViews = `CREATE SOURCE sales (shop BIGINT, n BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) WITH (format = 'json');
CREATE SOURCE transfers (payer BIGINT, payee BIGINT, n BIGINT) WITH (format = 'json');
CREATE TABLE shops (id BIGINT PRIMARY KEY, owner BIGINT) WITH (format = 'json', envelope = 'debezium');
CREATE TABLE owners (id BIGINT PRIMARY KEY, owner BIGINT) WITH (format = 'json', envelope = 'debezium');
CREATE MATERIALIZED VIEW totals WITH (parallelism = 2) AS SELECT shop, sum(n) AS total FROM sales WHERE shop >= 0 GROUP BY shop HAVING sum(n) % 5 <> 0;
CREATE MATERIALIZED VIEW owned WITH (parallelism = 2) AS SELECT s.id, o.owner AS boss FROM shops s LEFT JOIN owners o ON o.id = s.owner WHERE s.id >= 0;
CREATE MATERIALIZED VIEW best WITH (parallelism = 2) AS SELECT shop, total FROM (
  SELECT shop, total, row_number() OVER (PARTITION BY shop % 3 ORDER BY total DESC, shop) AS place
  FROM (SELECT shop, sum(n) AS total FROM sales WHERE shop >= 0 GROUP BY shop) AS sums) AS ranked WHERE place <= 2;
CREATE MATERIALIZED VIEW recent WITH (parallelism = 2, ttl = '24s') AS SELECT shop, count(*) AS sales FROM sales WHERE shop >= 0 GROUP BY shop;
CREATE MATERIALIZED VIEW windows WITH (parallelism = 2, retention = '1m', allowed_lateness = '1s') AS
  SELECT shop, count(*) AS sales FROM TUMBLE(sales, ts, INTERVAL '10' SECOND) WHERE shop >= 0 GROUP BY shop, window_start;
CREATE MATERIALIZED VIEW visits WITH (parallelism = 2, retention = '2m', allowed_lateness = '1s') AS
  SELECT shop, count(*) AS sales FROM SESSION(sales, ts, INTERVAL '8' SECOND) WHERE shop >= 0 GROUP BY shop, window_start, window_end;
CREATE MATERIALIZED VIEW balances WITH (parallelism = 2, consistent = true) AS SELECT wallet, sum(delta) AS balance
  FROM (SELECT payee AS wallet, n AS delta FROM transfers UNION ALL SELECT payer, -n FROM transfers) AS entries GROUP BY wallet;`

var subscribed = []string{"totals", "owned", "best", "recent", "windows", "visits", "balances"}

// kept is the last row of each key, as one subscriber has them.
type kept struct {
	name string
	want func() ([]string, error)

	mu    sync.Mutex
	rows  map[string]string
	gone  int // rows that were removed
	ended error
}

func (k *kept) put(key, row string, deleted bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, had := k.rows[key]; deleted && had {
		k.gone++
	}
	k.rows[key] = row
	if deleted {
		delete(k.rows, key)
	}
}

func (k *kept) reset() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.rows = map[string]string{}
}

func (k *kept) state() (rows []string, gone int, ended error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Values(k.rows)), k.gone, k.ended
}

// subscribers follow the views of one region, while records come.
type subscribers struct {
	*dev
	t       *testing.T
	ctx     context.Context
	running sync.WaitGroup
	all     []*kept
	api     *client.Client
	kafka   *kgo.Client
	now     time.Time // of the records
	home    int       // a node that is never killed
}

// sell writes some records to each topic.
func (s *subscribers) sell() {
	s.now = s.now.Add(time.Second)
	var records []*kgo.Record
	add := func(topic, format string, args ...any) {
		records = append(records, &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, format, args...)})
	}
	for range 3 {
		add("sales", `{"shop":%d,"n":%d,"ts":%q}`, rand.N(30), rand.N(20)-9, s.now.Format(time.RFC3339))
		add("transfers", `{"payer":%d,"payee":%d,"n":%d}`, rand.N(20), rand.N(20), rand.N(100))
	}
	for _, table := range []string{"shops", "owners"} {
		change := []string{`{"op":"u","after":%s}`, `{"op":"u","after":%s}`, `{"op":"d","before":%s}`}[rand.N(3)]
		add(table, change, fmt.Sprintf(`{"id":%d,"owner":%d}`, rand.N(12), rand.N(12)))
	}
	if err := s.kafka.ProduceSync(s.t.Context(), records...).FirstErr(); err != nil {
		s.t.Error(err)
	}
}

// add starts a subscriber.
func (s *subscribers) add(name string, want func() ([]string, error), follow func(*kept) error) {
	k := &kept{name: name, want: want, rows: map[string]string{}}
	s.all = append(s.all, k)
	s.running.Go(func() {
		err := follow(k)
		k.mu.Lock()
		defer k.mu.Unlock()
		k.ended = cmp.Or(err, io.EOF)
	})
}

func (s *subscribers) url(node int) string { return "postgres://ana@" + s.Regions[east].SQL[node] }

func (s *subscribers) selected(query string) func() ([]string, error) {
	return func() ([]string, error) {
		text, err := selectText(s.ctx, s.url(s.home), query)
		return slices.Sorted(strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' })), err
	}
}

// byPgx subscribes to a view at a node, and starts anew at the home node if that one dies. A consistent view's sum must be 0 at each cut.
func (s *subscribers) byPgx(view string, node int) {
	var columns *watershedv1.Columns
	await(s.t, settleWithin, "the columns of "+view, func() (bool, string) {
		scan, err := s.api.Scan(s.ctx, &watershedv1.ScanRequest{Selection: &watershedv1.Selection{Job: view}})
		if err == nil {
			columns = scan.Columns()
			scan.Close()
		}
		return err == nil, fmt.Sprint(err)
	})
	key, names := len(columns.GetKey()), slices.Concat(columns.GetKey(), columns.GetValues())
	if !columns.GetGlobal() {
		key, names = key+2, slices.Concat([]string{"window_start", "window_end"}, names, []string{"complete"})
	}
	follow := func(k *kept, node int) error {
		k.reset()
		conn, err := pgx.Connect(s.ctx, s.url(node))
		if err != nil {
			return err
		}
		defer conn.Close(s.ctx)
		rows, _ := conn.Query(s.ctx, "SUBSCRIBE "+view+" WITH (progress)", pgx.QueryResultFormats{pgx.TextFormatCode})
		defer rows.Close()
		for rows.Next() {
			row := lists.Map(rows.RawValues(), func(b []byte) string { return string(b) })
			if row[0] != "progress" {
				k.put(strings.Join(row[1:1+key], "|"), strings.Join(row[1:], "|"), row[0] == "delete")
			} else if view == "balances" {
				s.checkBalanced(k)
			}
		}
		return rows.Err()
	}
	s.add(fmt.Sprintf("pgx of %s at node %d", view, node), s.selected(`SELECT "`+strings.Join(names, `", "`)+`" FROM `+view), func(k *kept) error {
		err := follow(k, node)
		if code := sqlState(err); len(code) == len("42P01") || node == s.home { // the node has answered
			return err
		}
		return follow(k, s.home)
	})
}

func (s *subscribers) checkBalanced(k *kept) {
	rows, _, _ := k.state()
	sum := 0
	for _, row := range rows {
		var wallet, balance int
		if _, err := fmt.Sscanf(row, "%d|%d", &wallet, &balance); err != nil {
			s.t.Error(err)
		}
		sum += balance
	}
	if sum != 0 {
		s.t.Errorf("%s has the sum %d at a progress row: %v", k.name, sum, rows)
	}
}

// byClient subscribes with the Go client, which begins at a node and moves to others by itself.
func (s *subscribers) byClient(view string, node int) {
	nodes := s.Regions[east].GRPC
	c, err := client.New(slices.Concat(nodes[node:], nodes[:node]))
	noError(s.t, err)
	s.t.Cleanup(func() { c.Close() })
	selection := &watershedv1.Selection{Job: view}
	keyOf := func(r *watershedv1.Row) string {
		return fmt.Sprint(r.GetWindowStartMs(), r.GetWindowEndMs(), r.GetKey())
	}
	rowOf := func(r *watershedv1.Row) string { return fmt.Sprint(keyOf(r), r.GetValues(), r.GetComplete()) }
	scanned := func() (rows []string, err error) {
		scan, err := s.api.Scan(s.ctx, &watershedv1.ScanRequest{Selection: selection})
		if err != nil {
			return nil, err
		}
		defer scan.Close()
		for scan.Next() {
			rows = append(rows, rowOf(scan.Row()))
		}
		return slices.Sorted(slices.Values(rows)), scan.Err()
	}
	s.add("the client of "+view, scanned, func(k *kept) error {
		w, err := c.Subscribe(s.ctx, selection, client.SubscribeOptions{})
		if err != nil {
			return err
		}
		for w.Next() {
			k.put(keyOf(w.Row()), rowOf(w.Row()), w.Row().GetRetracted())
		}
		return w.Err()
	})
}

// byLines follows totals by lines of JSON, or of an operation, a shop and a total between tabs.
func (s *subscribers) byLines(name string, open func() (_ io.Reader, end func() error)) {
	s.add(name, s.selected("SELECT shop, total FROM totals"), func(k *kept) error {
		stream, end := open()
		for lines := bufio.NewScanner(stream); lines.Scan(); {
			var row struct {
				Key       *struct{ Shop json.Number }
				Total     json.Number
				Retracted bool
			}
			line := strings.TrimPrefix(lines.Text(), "data: ")
			if fields := strings.Split(line, "\t"); len(fields) == 3 {
				k.put(fields[1], fields[1]+"|"+fields[2], fields[0] == "delete")
			} else if json.Unmarshal([]byte(line), &row) == nil && row.Key != nil {
				k.put(string(row.Key.Shop), string(row.Key.Shop+"|"+row.Total), row.Retracted)
			}
		}
		return end()
	})
}

func (s *subscribers) byProgram(name, program string, args ...string) {
	s.byLines(name, func() (io.Reader, func() error) {
		var stderr strings.Builder
		cmd := exec.CommandContext(s.ctx, program, args...)
		cmd.Env, cmd.Stderr = environment(), &stderr
		stdout, err := cmd.StdoutPipe()
		if err = cmp.Or(err, cmd.Start()); err != nil {
			return strings.NewReader(""), func() error { return err }
		}
		return stdout, func() error { return fmt.Errorf("%w: %s", cmp.Or(cmd.Wait(), io.EOF), &stderr) }
	})
}

func (s *subscribers) byOthers() {
	s.byLines("HTTP", func() (io.Reader, func() error) {
		request, _ := http.NewRequestWithContext(s.ctx, http.MethodGet, "http://"+s.Regions[east].HTTP[s.home]+"/v1/jobs/totals/watch", nil)
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			return strings.NewReader(""), func() error { return err }
		}
		return answer.Body, answer.Body.Close
	})
	s.byProgram("the command", binary(s.t), append([]string{"watch", "totals", "--output", "jsonl"}, s.endpoint(east)...)...)
	if _, err := exec.LookPath("psql"); err == nil { // it buffers what goes into a pipe
		s.byProgram("psql", "stdbuf", "-oL", "psql", "-X", s.url(s.home), "-c", "COPY (SUBSCRIBE totals) TO STDOUT")
	} else {
		leftout.Note(s.t, "SUBSCRIBE by psql", err)
	}
	python := cmp.Or(os.Getenv("WATERSHED_PYTHON"), "python3")
	if exec.Command(python, "-c", "import psycopg").Run() != nil {
		leftout.Note(s.t, "SUBSCRIBE from Python", "set WATERSHED_PYTHON to a Python with psycopg")
		return
	}
	for _, way := range []string{"stream", "cursor"} {
		s.byProgram("psycopg's "+way, python, "testdata/sql/subscribe.py", s.url(s.home), way)
	}
}

// survive does something while records come, and then waits until every subscriber has the rows of its query.
func (s *subscribers) survive(what string, do func()) {
	s.t.Helper()
	s.t.Log(what)
	sell := func(ctx context.Context, rounds int) {
		for i := 0; i != rounds && clock.Sleep(ctx, 30*time.Millisecond); i++ {
			s.sell()
		}
	}
	stop := clock.Beside(s.ctx, func(ctx context.Context) { sell(ctx, -1) })
	defer stop()
	do()
	stop()
	sell(s.ctx, 100)
	for _, k := range s.all {
		await(s.t, settleWithin, k.name+" after "+what, func() (bool, string) {
			want, err := k.want()
			got, _, ended := k.state()
			if ended != nil {
				s.t.Fatalf("%s has ended with %v", k.name, ended)
			}
			return err == nil && len(want) > 0 && slices.Equal(got, want), fmt.Sprintf("%v\n got %q\nwant %q", err, got, want)
		})
	}
}

func TestSubscribersHaveTheRowsOfTheQueryThroughFailuresAndChanges(t *testing.T) {
	t.Parallel()
	binary(t)
	d := startDev(t, t.TempDir(), "--regions", east, "--nodes", "3", "--shards", "4", "--partitions", "1")
	ctx, cancel := context.WithCancel(t.Context())
	s := &subscribers{dev: d, t: t, ctx: ctx, now: time.Now().Add(-24 * time.Hour)}
	defer s.running.Wait()
	defer cancel()
	s.kafka = newTraffic(t, d.deployment, nil, "sales", "transfers", "shops", "owners").clients[east]
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "views.sql")
		noError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	d.apply(east, file(subscribedViews))
	leader := (&loadedDeployment{deployment: d.deployment, t: t}).leader(east, 0)
	s.home = (leader + 1) % 3
	var err error
	s.api, err = client.New(d.Regions[east].GRPC)
	noError(t, err)
	defer s.api.Close()

	s.survive("nobody subscribes", func() {})
	s.survive("the start", func() {
		for _, view := range subscribed {
			s.byPgx(view, s.home)
			s.byPgx(view, leader)
			s.byClient(view, leader)
		}
		s.byOthers()
	})
	s.survive("a killed leader", func() { d.kill(east, leader) })
	s.survive("its return", func() { d.restart(east, leader) })
	s.survive("a rescale", func() {
		for _, view := range []string{"totals", "windows", "balances"} {
			rescaleTo(t, d.endpoint(east), view, 3)
		}
	})
	s.survive("a change that drops keys", func() {
		changed := strings.NewReplacer(">= 0", ">= 4", "n AS delta", "2 * n AS delta", "-n FROM", "-2 * n FROM", "WITH (parallelism = 2) ", "", "parallelism = 2, ", "")
		d.until(east, "job", "apply", "--replace", "--force", "--timeout", "3m", file(changed.Replace(subscribedViews)))
	})
	for _, k := range s.all {
		if _, gone, _ := k.state(); gone == 0 && !strings.Contains(k.name, "balances") && !strings.Contains(k.name, "best") { // all their keys stay
			t.Errorf("%s has never lost a row", k.name)
		}
	}

	d.until(east, "job", "delete", "best")
	d.until(east, "job", "apply", "--replace", "--timeout", "3m", file(strings.Split(subscribedViews, "\n")[0]+
		"CREATE MATERIALIZED VIEW totals AS SELECT shop, sum(n) AS total, count(*) AS sales FROM sales GROUP BY shop"))
	for _, k := range s.all {
		for begins, code := range map[string]string{"pgx of best": "42P01", "pgx of totals": "0A000"} {
			await(t, settleWithin, k.name+" to end with "+code, func() (bool, string) {
				_, _, ended := k.state()
				return !strings.HasPrefix(k.name, begins) || sqlState(ended) == code, fmt.Sprint(ended)
			})
		}
	}
}
