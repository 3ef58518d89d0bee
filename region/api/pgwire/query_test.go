package pgwire

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"
)

func TestPgxReadsEveryTypeInEveryMode(t *testing.T) {
	p := serve(t)
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		conn, err := p.pgx("max_protocol_version=3.2 default_query_exec_mode=" + mode)
		if err != nil {
			t.Fatal(err)
		}
		nine := time.Date(2026, 3, 5, 10, 0, 0, 250e6, time.FixedZone("", 3600))
		for range 2 {
			var (
				start time.Time
				city  string
				n     int
				fare  pgtype.Numeric
				mean  float64
				busy  bool
				best  []any
				last  any
			)
			err := conn.QueryRow(t.Context(),
				"SELECT * FROM rides WHERE window_start = $1 AND city = $2 AND n = $3 AND fare = $4 AND mean < $5 AND busy = $6",
				nine, "Zürich", 2, 0.3, 0.5, true).Scan(&start, &city, &n, &fare, &mean, &busy, &best, &last)
			digits, _ := fare.Value()
			if got := fmt.Sprintln(start.Equal(nine), city, n, digits, mean, busy, best, last); err != nil || got != "true Zürich 2 0.30 0.15 true [a 1] 7\n" {
				t.Errorf("%s: %s%v", mode, got, err)
			}
		}
		if err := errors.Join(conn.Ping(t.Context()), conn.DeallocateAll(t.Context()), conn.Close(t.Context())); err != nil {
			t.Errorf("%s: %v", mode, err)
		}
	}
}

func TestSimpleQueriesAnswerAsPostgreSQLDoes(t *testing.T) {
	c := serve(t).logIn()
	for _, step := range [][2]string{
		{"SELECT * FROM rides", `[window_start city n fare mean busy best last] (2026-03-05 09:00:00.25+00|Zürich|2|0.30|0.15|t|["a",1]|7) ` +
			`(2026-03-05 10:00:00+00|Oslo|1|||||"7") <SELECT 2> ready:I`},
		{" ; -- nothing", "EmptyQueryResponse ready:I"},
		{"SELECT 1 AS a; SELECT nothing; SELECT 2", "[a] (1) <SELECT 1> ERROR:42703 ready:I"},
		{"SELECT $1", "ERROR:42P02 ready:I"},
		{"SELECT '\xff'", "ERROR:22021 ready:I"},
		{"SELECT n FROM remade", "[n] NoticeResponse (0) <SELECT 1> ready:I"},
		{"SELECT current_user AS u, current_setting('server_version_num') AS v", "[u v] (ana|150000) <SELECT 1> ready:I"},

		{"SET application_name = 'a'; SHOW application_name", "<SET> [application_name] (a) <SHOW> ready:I"},
		{"SET TIME ZONE 'utc'; SET DateStyle TO ISO, DMY; SHOW TIME ZONE", "<SET> <SET> [TimeZone] (UTC) <SHOW> ready:I"},
		{"SET TIME ZONE 'asia/kolkata'; SELECT max(window_start) FROM rides", "<SET> [max] (2026-03-05 15:30:00+05:30) <SELECT 1> ready:I"},
		{"SET TIME ZONE -8; SELECT max(window_start) FROM rides", "<SET> [max] (2026-03-05 02:00:00-08) <SELECT 1> ready:I"},
		{"SET TIME ZONE 'Mars/Olympus'", "ERROR:22023 ready:I"},
		{"SELECT set_config('timezone', 'GMT', false) AS z", "[z] (UTC) <SELECT 1> ready:I"},
		{"SET statement_timeout = 'soon'", "ERROR:22023 ready:I"},
		{"SHOW nothing", "ERROR:42704 ready:I"},
		{"DISCARD ALL; SHOW application_name", "<DISCARD ALL> [application_name] () <SHOW> ready:I"},
		{"DEALLOCATE nothing", "ERROR:26000 ready:I"},

		{"BEGIN READ ONLY", "<BEGIN> ready:T"},
		{"COMMIT; BEGIN", "<COMMIT> <BEGIN> ready:T"},
		{"SELECT * FROM nothing", "ERROR:42P01 ready:E"},
		{"SELECT 1", "ERROR:25P02 ready:E"},
		{"ROLLBACK TO SAVEPOINT a; SAVEPOINT b; RELEASE b", "<ROLLBACK> <SAVEPOINT> <RELEASE> ready:T"},
		{"SELECT (", "ERROR:42601 ready:E"},
		{"COMMIT", "<ROLLBACK> ready:I"},
		{"SAVEPOINT a", "ERROR:25P01 ready:I"},

		{"INSERT INTO rides VALUES (1)", "ERROR:25006 ready:I"},
		{"SELECT 1 AS a; CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM rides", "[a] (1) <SELECT 1> ERROR:25006 ready:I"},
		{"SELECT proname FROM pg_catalog.pg_proc", "[proname] <SELECT 0> ready:I"},
		{"SELECT a.x FROM pg_class a JOIN pg_type b ON true", "ERROR:42703 ready:I"},
		{"SELECT extversion FROM pg_extension WHERE extname = 'timescaledb'", "[extversion] <SELECT 0> ready:I"},
	} {
		c.ask(step[0], step[1])
	}
}

func TestAnErrorHasItsPlaceAndAHint(t *testing.T) {
	conn, err := serve(t).pgx("")
	if err != nil {
		t.Fatal(err)
	}
	_, err = conn.Exec(t.Context(), "SELECT 'ü',\n cty FROM rides")
	if e, ok := errors.AsType[*pgconn.PgError](err); !ok || e.Position != 14 || !strings.Contains(e.Hint, "city") {
		t.Errorf("%#v", err)
	}
}

func TestExplainOfAQueryNeedsNoSetting(t *testing.T) {
	conn, err := serve(t).pgx("")
	if err != nil {
		t.Fatal(err)
	}
	rows, _ := conn.Query(t.Context(), "EXPLAIN SELECT n FROM numbers WHERE n > 1")
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if got := strings.Join(lines, "\n"); err != nil || got != "Columns n#2 bigint\nProject n#1 AS n#2\n  Filter n#1 > 1\n    Scan numbers" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestStartupSettingsAreTakenAndReported(t *testing.T) {
	conn, err := serve(t).pgx("application_name=a timezone=Europe/Berlin options='-c statement_timeout=5min'")
	if err != nil {
		t.Fatal(err)
	}
	status := conn.PgConn().ParameterStatus
	if name, zone := status("application_name"), status("TimeZone"); name != "a" || zone != "UTC" {
		t.Errorf("application_name is %q, TimeZone %q", name, zone)
	}
	var timeout string
	_, err = conn.Exec(t.Context(), "SET statement_timeout = 0; RESET ALL; SET application_name TO b")
	err = errors.Join(err, conn.QueryRow(t.Context(), "SHOW statement_timeout", pgx.QueryExecModeExec).Scan(&timeout))
	if err != nil || timeout != "5min" || status("application_name") != "b" {
		t.Errorf("statement_timeout is %q, application_name %q: %v", timeout, status("application_name"), err)
	}
}

func parse(name, text string, oids ...uint32) *pgproto3.Parse {
	return &pgproto3.Parse{Name: name, Query: text, ParameterOIDs: oids}
}

func bind(portal, statement string, args ...string) *pgproto3.Bind {
	m := &pgproto3.Bind{DestinationPortal: portal, PreparedStatement: statement}
	for _, a := range args {
		m.Parameters = append(m.Parameters, []byte(a))
	}
	return m
}

func execute(portal string, rows uint32) *pgproto3.Execute {
	return &pgproto3.Execute{Portal: portal, MaxRows: rows}
}

// round sends messages and a Sync.
func (c *client) round(want string, all ...pgproto3.FrontendMessage) {
	c.t.Helper()
	c.send(append(all, &pgproto3.Sync{})...)
	c.expect(want)
}

func TestStatementsAreDescribedBoundAndClosed(t *testing.T) {
	c := serve(t).logIn()
	c.round("ParseComplete $[23 1184] [city n] ready:I",
		parse("s", "SELECT city, n FROM rides WHERE n = $1 AND window_start < $2", pgtype.Int4OID), &pgproto3.Describe{ObjectType: 'S', Name: "s"})
	mixed := bind("", "s", "\x00\x00\x00\x02", "2026-03-06")
	mixed.ParameterFormatCodes, mixed.ResultFormatCodes = []int16{1, 0}, []int16{0, 1}
	c.round("BindComplete [city n] (Zürich|\x00\x00\x00\x00\x00\x00\x00\x02) <SELECT 1> <SELECT 0> ready:I",
		mixed, &pgproto3.Describe{ObjectType: 'P'}, execute("", 0), execute("", 0))
	c.round("ParseComplete BindComplete (2) <SELECT 1> BindComplete (1) <SELECT 1> ready:I",
		parse("", "SELECT n FROM rides WHERE last = $1"), bind("", "", "7"), execute("", 0), bind("", "", `"7"`), execute("", 0))
	c.round("ERROR:42P05 ready:I", parse("s", ""))
	c.round("ERROR:08P01 ready:I", bind("", "s", "2"))
	c.round("ERROR:22P02 ready:I", bind("", "s", "two", "2026-03-06"))
	c.round("ERROR:42601 ready:I", parse("", "SELECT 1; SELECT 2"))
	c.round("ERROR:0A000 ready:I", parse("", "SELECT $1", pgtype.PointOID))
	c.round("CloseComplete ERROR:26000 ready:I", &pgproto3.Close{ObjectType: 'S', Name: "s"}, bind("", "s"))
	c.round("ParseComplete BindComplete NoData EmptyQueryResponse ready:I",
		parse("", ""), bind("", ""), &pgproto3.Describe{ObjectType: 'P'}, execute("", 0))
}

func TestTheOffsetOfATimeCountsUnlessTheClientCallsItLocal(t *testing.T) {
	c := serve(t).logIn()
	const hour, ten = "SELECT extract(hour FROM $1::timestamp) AS h", "2026-03-05 10:00:00"
	c.round("ParseComplete $[1184] [h] BindComplete (8) <SELECT 1> ready:I",
		parse("s", hour), &pgproto3.Describe{ObjectType: 'S', Name: "s"}, bind("", "s", ten+"+02"), execute("", 0))
	c.round("ParseComplete BindComplete (10) <SELECT 1> ready:I", parse("", hour, pgtype.TimestampOID), bind("", "", ten+"+02"), execute("", 0))

	c.send(&pgproto3.Query{String: "SET TIME ZONE 'Asia/Tokyo'"})
	c.expect("<SET> ready:I")
	c.round("BindComplete (10) <SELECT 1> ready:I", bind("", "s", ten), execute("", 0))
	c.round("ParseComplete BindComplete (10) <SELECT 1> ready:I", parse("", hour), bind("", "", ten+"+02"), execute("", 0))
}

func TestMessagesAfterAnErrorAreSkippedUntilSync(t *testing.T) {
	c := serve(t).logIn()
	c.round("ERROR:42P01 ready:I", parse("", "SELECT * FROM nothing"), parse("s", "BEGIN"), bind("", "s"), execute("", 0))
	c.round("ParseComplete ready:I", parse("s", "BEGIN"))
}

func TestAPortalGivesItsRowsInPartsUntilItsTransactionEnds(t *testing.T) {
	p := serve(t)
	c := p.logIn()
	c.ask("BEGIN", "<BEGIN> ready:T")
	c.round("ParseComplete BindComplete BindComplete (1) (2) PortalSuspended (1) PortalSuspended ready:T",
		parse("", "SELECT n FROM numbers LIMIT 3"), bind("a", ""), bind("b", ""), execute("a", 2), execute("b", 1))
	p.holds(1, 2)
	c.round("(3) <SELECT 1> ready:T", execute("a", 2))
	p.holds(1, 1)
	c.ask("COMMIT", "<COMMIT> ready:I")
	p.holds(1, 0)
	c.round("ERROR:34000 ready:I", execute("b", 1))
}

func TestAStatementFollowsItsRemadeJobIfItsColumnsStay(t *testing.T) {
	p := serve(t)
	c := p.logIn()
	c.round("ParseComplete ParseComplete ready:I", parse("n", "SELECT n FROM remade"), parse("all", "SELECT * FROM remade"))
	p.remade.Add(1)
	for _, name := range []string{"n", "all"} {
		c.round("BindComplete ERROR:0A000 ready:I", bind("", name), execute("", 0))
	}
	c.round("BindComplete NoticeResponse (1) <SELECT 1> ready:I", bind("", "n"), execute("", 0))
	c.round("ERROR:0A000 ready:I", bind("", "all"), execute("", 0))
}

func TestACursorGivesItsRowsInPartsAndHoldsNothingAfterwards(t *testing.T) {
	p := serve(t)
	c := p.logIn()
	c.ask("DECLARE a CURSOR FOR SELECT 1", "ERROR:25P01 ready:I")
	c.ask("BEGIN; DECLARE a CURSOR FOR SELECT n FROM numbers; FETCH 2 FROM a", "<BEGIN> <DECLARE CURSOR> [n] (1) (2) <FETCH 2> ready:T")
	c.ask("MOVE 3 IN a; FETCH a; MOVE BACKWARD ALL IN a; FETCH NEXT a", "<MOVE 3> [n] (6) <FETCH 1> <MOVE 0> [n] (1) <FETCH 1> ready:T")
	c.round("ParseComplete BindComplete <DECLARE CURSOR> ready:T",
		parse("", "DECLARE b CURSOR WITH HOLD FOR SELECT 6 / (3 - n) AS n FROM numbers WHERE n = ANY ($1)"), bind("", "", "{1,2,3}"), execute("", 0))
	c.ask("FETCH b; COMMIT; FETCH a", "[n] (3) <FETCH 1> <COMMIT> ERROR:34000 ready:I")
	p.holds(1, 1)
	c.ask("FETCH ALL b", "[n] (6) ERROR:22012 ready:I")
	c.ask("FETCH ALL b", "ERROR:34000 ready:I")
	c.ask("BEGIN; DECLARE a CURSOR WITH HOLD FOR SELECT 1; ROLLBACK; CLOSE a", "<BEGIN> <DECLARE CURSOR> <ROLLBACK> ERROR:34000 ready:I")
	c.ask("DECLARE a CURSOR WITH HOLD FOR SELECT n FROM stuck; SET statement_timeout = 1", "<DECLARE CURSOR> <SET> ready:I")
	c.ask("FETCH a", "[n] ERROR:57014 ready:I")
	p.holds(1, 0)
}

func TestAClientThatNamesARegionGetsNoOther(t *testing.T) {
	p := serve(t)
	for _, settings := range []string{"options='-c region=us'", "region=us"} {
		_, err := p.pgx(settings)
		if e, ok := errors.AsType[*pgconn.PgError](err); !ok || e.Code != string(cannotConnectNow) {
			t.Errorf("%s: %v", settings, err)
		}
	}
	if _, err := p.pgx("options='-c region=eu'"); err != nil {
		t.Error(err)
	}
	c := p.logIn()
	c.ask("SET region = us", "ERROR:55000 ready:I")
	c.ask("SET region = eu; SHOW region", "<SET> [region] (eu) <SHOW> ready:I")
}
