package region

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sqljob"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/service"
	"github.com/watershed-db/watershed/region/raft/router"
)

func TestSQLWithoutTLSTakesAnyUserAndCountsAsCalls(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 2, func(o *Options) { o.Config.Listen.SQL = "127.0.0.1:0" }, "a")[0]
	c.feed(c.apply(0, toyJob).Job.Generation, 0).send(0, 500, "x", "y")
	n := c.nodes[0].node
	address := n.sql.Addr().String()
	conn, err := pgx.Connect(t.Context(), "postgres://anybody@"+address+"/anything")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	var rows int
	if err := conn.QueryRow(t.Context(), "SELECT count(*) FROM toy").Scan(&rows); rows != 2 || err != nil {
		t.Errorf("%d rows, %v", rows, err)
	}
	if text := c.page(0, "/metrics"); !strings.Contains(text, `method="/watershed.v1.JobService/List"`) ||
		!inUse(text, "sql_connections") {
		t.Error("the connection or its calls are not counted")
	}

	o := n.o
	o.Config.Data, o.Config.Listen.SQL, o.Listeners = t.TempDir(), address, listeners(t)
	if _, err := Open(o); !errors.Is(err, service.ErrPortInUse) || !strings.Contains(err.Error(), "sql port "+address) {
		t.Errorf("a port that is taken: %v", err)
	}
}

func TestAStarGivesOnlyTheColumnsOfAView(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Listen.SQL = "127.0.0.1:0" }, "a")[0]
	conn, err := pgx.Connect(t.Context(), "postgres://anybody@"+c.nodes[0].node.sql.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), "SET only_own_columns = on"); err != nil {
		t.Error(err)
	}
	for _, v := range []struct{ name, query, columns string }{
		{"totals", "count(*) AS n, k FROM s GROUP BY k", "n k"},
		{"copies", "k FROM s", "k"},
		{"sizes", "count(*) AS n FROM s GROUP BY k", "n"},
		{"hours", "count(*) AS n, window_end FROM TUMBLE(s, ts, INTERVAL '1' HOUR) GROUP BY window_end", "n window_end"},
	} {
		const source = "CREATE SOURCE s (k INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');"
		f, err := sqljob.Open("v.sql", []byte(source+"CREATE MATERIALIZED VIEW "+v.name+" AS SELECT "+v.query), nil)
		if err != nil {
			t.Fatal(err)
		}
		c.apply(0, string(f.Text))
		read, err := conn.PgConn().Prepare(t.Context(), "", "SELECT *, revision FROM "+v.name, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(lists.Map(read.Fields, func(f pgconn.FieldDescription) string { return f.Name }), " "); got != v.columns+" revision" {
			t.Errorf("%s has the columns %s", v.name, got)
		}
	}
}

func TestANodeSpeaksOfAJobInTheSQLThatItWasWrittenIn(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Listen.SQL = "127.0.0.1:0" }, "a")[0]
	open := func(text string) *sqljob.File {
		f, err := sqljob.Open("v.sql", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	const text = "CREATE SOURCE s (n INT) WITH (format = 'json');\nCREATE MATERIALIZED VIEW v AS SELECT sum(n) AS total FROM s WHERE n > 0"
	f := open(text)
	c.apply(0, string(f.Translation())) // as an older build sends it
	if c.apply(0, string(f.Text)).GetChanged() {
		t.Error("the SQL alone has changed the job")
	}
	jobs := watershedv1.NewJobServiceClient(c.conn(0))
	shown, err := jobs.Show(t.Context(), &watershedv1.ShowJobRequest{Name: "v"})
	if j := shown.GetJob(); j.GetSql() != text || string(j.GetFile()) != string(f.Translation()) {
		t.Errorf("it shows %v, %v", j, err)
	}
	_, err = jobs.Apply(t.Context(), &watershedv1.ApplyJobRequest{File: open(text + "1").Text})
	if router.Detail(err).GetReason() != "another meaning" || !strings.Contains(err.Error(), "WHERE (v.sql:2:69) changed") {
		t.Errorf("another condition: %v", err)
	}
}
