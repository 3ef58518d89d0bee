package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
)

// sqlSession is a connection to a node's SQL port.
type sqlSession struct {
	*pgx.Conn
	t       testing.TB
	notices string
	onEach  func(notice string) // may be nil
}

func (d *dev) sqlURL(region string) string {
	return "postgres://test@" + d.Regions[region].SQL[0] + "/watershed"
}

func (d *dev) session(region string) *sqlSession {
	d.t.Helper()
	s := &sqlSession{t: d.t}
	config, err := pgx.ParseConfig(d.sqlURL(region))
	noError(d.t, err)
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		s.notices += n.Message + "\n"
		if s.onEach != nil {
			s.onEach(n.Message)
		}
	}
	s.Conn, err = pgx.ConnectConfig(d.t.Context(), config)
	noError(d.t, err)
	d.t.Cleanup(func() { s.Close(context.Background()) })
	return s
}

// try runs a simple query, and returns the rows of its statements, or their tags if they have no columns.
func (s *sqlSession) try(text string) (lines string, err error) {
	results, err := s.PgConn().Exec(s.t.Context(), text).ReadAll()
	for _, r := range results {
		if r.FieldDescriptions == nil && !r.CommandTag.Select() && r.CommandTag.String() != "SHOW" {
			lines += r.CommandTag.String() + "\n"
		}
		for _, row := range r.Rows {
			lines += strings.Join(lists.Map(row, func(b []byte) string { return string(b) }), "|") + "\n"
		}
	}
	return lines, err
}

func (s *sqlSession) run(text string) string {
	s.t.Helper()
	lines, err := s.try(text)
	if err != nil {
		s.t.Fatalf("%s: %v", text, err)
	}
	return lines
}

func (s *sqlSession) gives(text, want string) {
	s.t.Helper()
	if got := s.run(text); got != want {
		s.t.Errorf("%s gives\n%swant\n%s", text, got, want)
	}
}

func (s *sqlSession) awaits(text, want string) {
	s.t.Helper()
	await(s.t, settleWithin, text, func() (bool, string) {
		got, err := s.try(text)
		return got == want, fmt.Sprint(got, err)
	})
}

func (s *sqlSession) fails(text, state string, words ...string) {
	s.t.Helper()
	_, err := s.try(text)
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || e.Code != state {
		s.t.Fatalf("%s: %v; want %s", text, err, state)
	}
	contains(s.t, e.Message+" "+e.Hint, words...)
}

func contains(t testing.TB, text string, words ...string) {
	t.Helper()
	if !lists.All(words, func(w string) bool { return strings.Contains(text, w) }) {
		t.Errorf("want %q in\n%s", words, text)
	}
}

// psql returns what that prints.
func (d *dev) psql(region string, args ...string) string {
	d.t.Helper()
	psql := cmp.Or(os.Getenv("WATERSHED_PSQL"), "psql")
	if _, err := exec.LookPath(psql); err != nil {
		leftout.Skip(d.t, "SQL by psql", err)
	}
	return runClient(d.t, nil, psql, append([]string{"-XAt", d.sqlURL(region)}, args...)...)
}

func startDDL(t *testing.T, flags ...string) *dev {
	return startDev(t, filepath.Join(t.TempDir(), "data"), append(flags, "--sql-ddl", "--nodes", "1", "--shards", "2", "--partitions", "2")...)
}

// produceLines waits until dev has made a topic, and writes lines to it.
func (d *dev) produceLines(topic string, lines ...string) {
	d.t.Helper()
	await(d.t, settleWithin, "topic "+topic, func() (bool, string) {
		r := watershed(d.t, strings.NewReader(strings.Join(lines, "\n")), "produce", topic, "-", "--data", d.dir)
		return r.status == 0, string(r.stderr)
	})
}

// inJob runs a subcommand of job that must succeed, and returns its output.
func (d *dev) inJob(region string, args ...string) string {
	d.t.Helper()
	return string(must(d.t, slices.Concat([]string{"job"}, args, d.endpoint(region), []string{"--output", "table"})...))
}

func TestPsqlBuildsAProjectThatLastsAndCanBeExported(t *testing.T) {
	t.Parallel()
	d := startDDL(t)
	page, err := os.ReadFile("../../docs/guides/psql.md")
	noError(t, err)
	example := regexp.MustCompile("(?s)```sql\n(.*?)\n(SELECT.*?)```").FindStringSubmatch(string(page))
	d.psql(east, "-c", example[1])
	d.produceLines("clicks", `{"page":"a","ms":1}`, `{"page":"b","ms":"slow"}`)
	contains(t, d.psql(east, "-c", example[2]), "a|1\n", "invalid records of topic clicks are left out: 1", "in us-east",
		"page_views|pages|kafka\n", "drop cascades to materialized view pages", "DROP SOURCE")

	var files []string
	for _, name := range []string{"sources", "views/enriched_orders", "views/daily_revenue", "views/best_sellers", "views/wallets", "sinks"} {
		files = append(files, "-f", filepath.Join(marketProject, name+".sql"))
	}
	d.psql(west, append(files, "-v", "ON_ERROR_STOP=1")...)
	if out := d.inJob(east, "apply", marketProject); strings.Count(out, "unchanged") != 4 {
		t.Errorf("psql -f has made other jobs than the project:\n%s", out)
	}

	d.session(west).run(`CREATE SOURCE lonely (n INT, s TEXT) WITH (format = 'csv'); CREATE FUNCTION twice(x INT) RETURNS INT RETURN 2 * x;
		CREATE VIEW large AS SELECT n FROM lonely WHERE n > 1`)
	for _, region := range d.regions() {
		d.killAll(region)
	}
	for _, region := range d.regions() {
		d.restartAll(region)
	}
	s := d.session(east)
	s.gives("SHOW SOURCES; SHOW VIEWS; SHOW FUNCTIONS", "lonely|lonely\nwallet_entries|wallet_entries\nlarge\nunits_sold\ntwice\n")
	s.gives("SHOW CREATE SOURCE lonely; DESCRIBE lonely", "lonely|CREATE SOURCE lonely (n INT, s TEXT) WITH (format = 'csv');\nn|bigint\ns|text\n")
	d.produceLines("lonely", "1,a", "2,b", "3,c")
	file := filepath.Join(t.TempDir(), "total.sql")
	noError(t, os.WriteFile(file, []byte("CREATE MATERIALIZED VIEW total AS SELECT sum(twice(n)) AS n FROM large"), 0o600))
	d.inJob(west, "apply", file)
	s.awaits("SELECT n FROM total", "10\n")

	// A prepared query follows the view that it reads, and so does a job.
	sum := func() (n int) {
		noError(t, s.QueryRow(t.Context(), "SELECT sum(n) FROM large WHERE n < $1", 9).Scan(&n))
		return n
	}
	before := sum()
	tag, err := s.Exec(t.Context(), "CREATE OR REPLACE VIEW large AS SELECT n FROM lonely WHERE n > 2", pgx.QueryExecModeCacheStatement)
	if after := sum(); err != nil || tag.String() != "CREATE VIEW" || before != 5 || after != 3 {
		t.Errorf("the view gives %d, and after %q %d: %v", before, tag, after, err)
	}
	s.awaits("SELECT n FROM total", "6\n")

	// This sink changes what its view stores, and gets the rows from before it was created.
	d.produceLines("market.public.customers", `{"op":"c","after":{"id":1,"country":"no"}}`)
	d.produceLines("market.public.products", `{"op":"c","after":{"id":1,"title":"t","category":"tea"}}`)
	d.produceLines("market.public.orders", `{"op":"c","after":{"id":1,"buyer":1,"state":"open","placed_on":"2027-01-01"}}`)
	d.produceLines("market.public.order_items", `{"op":"c","after":{"id":7,"order_id":1,"product_id":1,"units":2,"price":1}}`)
	s.awaits("SELECT item_id FROM enriched_orders", "7\n")
	s.run(`CREATE SINK items FROM enriched_orders WITH (kafka.topic = 'items', kafka.form = 'upsert');
		CREATE SOURCE sent (item_id BIGINT, category TEXT) WITH (topic = 'items', format = 'json')`)
	s.awaits("SELECT DISTINCT item_id, category FROM sent", "7|tea\n")

	exported := filepath.Join(t.TempDir(), "shop")
	d.inJob(west, "export", exported)
	if out := d.inJob(east, "apply", exported); strings.Count(out, "unchanged") != 5 {
		t.Errorf("the export changes jobs:\n%s", out)
	}
	watershed(t, nil, append([]string{"job", "export", exported}, d.endpoint(east)...)...).refused(t, 1, "is not empty")
	other := startDev(t, filepath.Join(t.TempDir(), "other"), "--nodes", "1", "--shards", "2", "--regions", east, "--job", exported)
	for _, name := range []string{"enriched_orders", "daily_revenue", "best_sellers", "wallets", "total"} {
		contains(t, s.run("EXPLAIN MATERIALIZED VIEW "+name), strings.TrimSpace(jobFileOf(t, other, name)))
	}
	contains(t, s.run("EXPLAIN SELECT count(*) AS n FROM wallets"), "as a query:", "Scan wallets", "as a materialized view:", "name: query")
	contains(t, s.run("EXPLAIN SELECT * FROM wallets LIMIT 1"), "Sort LIMIT 1", "as a materialized view: rejected: LIMIT or OFFSET without ORDER BY")
	off := other.session(east)
	off.fails("CREATE SOURCE a (n INT) WITH (format = 'json')", "25006", "sql.ddl")
	off.fails("SHOW SOURCES", "0A000", "sql.ddl")
	off.fails("SELECT * FROM lonely", "42P01", "sql.ddl")
}

// jobFileOf returns the translation of a running job.
func jobFileOf(t *testing.T, d *dev, view string) string {
	c, err := client.New(d.Regions[east].GRPC)
	noError(t, err)
	defer c.Close()
	shown, err := c.ShowJobBriefly(t.Context(), view)
	noError(t, err)
	return string(shown.GetJob().GetFile())
}

func TestSessionsThatChangeTheSameThingsLoseNothing(t *testing.T) {
	t.Parallel()
	d := startDDL(t)
	sessions := []*sqlSession{d.session(east), d.session(west), d.session(east), d.session(west)}
	s := sessions[0]
	atOnce := func(format string) []string {
		states := lists.Concurrently(sessions, func(own *sqlSession) string {
			_, err := own.try(fmt.Sprintf(format, slices.Index(sessions, own)))
			return sqlState(err)
		})
		slices.Sort(states)
		return states
	}
	oneWins := []string{"42P07", "42P07", "42P07", "<nil>"}
	for _, format := range []string{
		"CREATE SOURCE events (k TEXT, n INT, extra%d INT) WITH (format = 'json')",
		"CREATE MATERIALIZED VIEW sums AS SELECT k, sum(n) AS n, count(*) AS c%d FROM events GROUP BY k",
	} {
		if got := atOnce(format); !slices.Equal(got, oneWins) {
			t.Errorf("%s at once: %v", format, got)
		}
	}
	const sinks = "s0|sums|kafka\ns1|sums|kafka\ns2|sums|kafka\ns3|sums|kafka\n"
	if got := atOnce("CREATE SINK s%d FROM sums WITH (kafka.topic = 'out%[1]d')"); slices.ContainsFunc(got, func(state string) bool { return state != "<nil>" }) {
		t.Errorf("four sinks at once: %v", got)
	}
	sessions[1].gives("SHOW SINKS", sinks)
	d.produceLines("events", `{"k":"a","n":1}`, `{"k":"a","n":4}`)
	s.awaits("SELECT k, n FROM sums", "a|5\n")

	// While a view is replaced it takes no sink, which the switch would lose. A cancelled replacement leaves nothing.
	const replacement = "CREATE OR REPLACE MATERIALIZED VIEW sums AS SELECT k, sum(n) AS n, max(n) AS most FROM events GROUP BY k"
	d.order("cut", east, west)
	s.onEach = func(notice string) {
		if strings.Contains(notice, "is computed beside it") {
			sessions[2].fails("CREATE SINK late FROM sums WITH (kafka.topic = 'late')", "55000", "is being replaced")
			noError(t, s.PgConn().CancelRequest(t.Context()))
		}
	}
	s.fails(replacement, "57014")
	contains(t, s.notices, "is deleted, and the view is unchanged")
	s.onEach = nil
	d.order("heal", east, west)
	await(t, settleWithin, "the replacement", func() (bool, string) {
		_, err := s.try(replacement)
		return err == nil, fmt.Sprint(err)
	})
	sessions[3].awaits("SELECT k, n, most FROM sums; SHOW SINKS; SHOW MATERIALIZED VIEWS", "a|5|4\n"+sinks+"sums\n")

	s.fails("BEGIN; DROP SINK s0", "25001", "autocommit")
	s.gives("ROLLBACK; DROP SINK s0, s2; DROP SINK IF EXISTS s0; SHOW SINKS", "ROLLBACK\nDROP SINK\nDROP SINK\ns1|sums|kafka\ns3|sums|kafka\n")
	s.fails("SET default_transaction_read_only = on; DROP SINK s1", "25006")
	s.fails("RESET ALL; DROP SOURCE events", "2BP01", "sink s1", "materialized view sums")
	s.fails("DROP VIEW sums", "42809")
	s.fails("CREATE MATERIALIZED VIEW other AS SELECT nope FROM events", "42703")
	if python := os.Getenv("WATERSHED_PYTHON"); python != "" {
		const program = `import psycopg, sys
with psycopg.connect(sys.argv[1], autocommit=True) as c:
    print(c.execute("CREATE VIEW big AS SELECT n FROM events WHERE n > 1", prepare=True).statusmessage, c.execute("SELECT n FROM big WHERE n > %s", [0]).fetchall())`
		contains(t, runClient(t, nil, python, "-c", program, d.sqlURL(east)), "CREATE VIEW [(4,)]")
	}
	s.gives("DROP SOURCE events CASCADE; SHOW SOURCES; SHOW VIEWS; SHOW SINKS; SHOW TABLES", "DROP SOURCE\n")
}

func TestAPasswordInPsqlReachesNothing(t *testing.T) {
	t.Parallel()
	const password = "hunter2pw"
	d := startDDL(t, "--regions", east)
	s := d.session(east)
	s.run("CREATE SOURCE events (k TEXT /* password = '" + password + "' */) WITH (format = 'json');" +
		"CREATE MATERIALIZED VIEW counts AS SELECT k, count(*) AS n FROM events GROUP BY k;" +
		"CREATE SINK kept FROM counts WITH ( -- sasl.password = '" + password + "'\n kafka.topic = 'out')")
	var script string
	for _, options := range []string{
		"postgres.dsn = 'postgres://ana:%s@db/shop', postgres.table = 't'",
		"postgres.target = 'host=db password=%s', postgres.table = 't'",
		"postgres.target = 'db', postgres.password = '%s', postgres.table = 't'",
		"postgres.password '%s'",
		"kafka.topic = 'https://ana:%s@db'",
		"connector = 'jdbc', jdbc.url = 'jdbc:postgresql://db/shop?user=ana&password=%s'",
		"connector = 'kafka', properties.sasl.password = '%s') FORMAT PLAIN ENCODE JSON (a = 1",
	} {
		for _, statement := range []string{"CREATE SINK s FROM counts", "EXPLAIN CREATE SINK s FROM counts", "CREATE SINK s FROM nothing", "CREATE SOURCE s (n INT)"} {
			script += statement + " WITH (" + fmt.Sprintf(options, password) + ");\n"
		}
	}
	file := filepath.Join(t.TempDir(), "script.sql")
	noError(t, os.WriteFile(file, []byte(script), 0o600))
	seen := d.psql(east, "-f", file)
	if n := strings.Count(seen, "ERROR"); n != strings.Count(script, "\n") {
		t.Errorf("only %d statements have failed:\n%s", n, seen)
	}
	seen += s.notices + s.run("SHOW CREATE SINK kept; SHOW CREATE SOURCE events; SHOW CREATE MATERIALIZED VIEW counts; EXPLAIN MATERIALIZED VIEW counts")
	seen += d.inJob(east, "show", "counts") + d.inJob(east, "export", filepath.Join(d.dir, "export"))
	d.stop()
	noError(t, filepath.WalkDir(d.dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(name)
		if strings.Contains(string(text), password) {
			t.Errorf("%s has the password", name)
		}
		if filepath.Base(name) == "node.log" {
			contains(t, string(text), "method=JobService/Apply", "name=counts", "method=CatalogService/Declare")
		}
		return err
	}))
	if contains(t, seen, "REDACTED"); strings.Contains(seen, password) {
		t.Errorf("a client sees the password:\n%s", seen)
	}
}
