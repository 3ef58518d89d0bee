package postgres

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/jackc/pgx/v5"
	"go.uber.org/goleak"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/sinks"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// database is an empty database, and a node whose target db names it by a file.
type database struct {
	*testing.T
	server  *server.Server
	secret  string
	rejects *emit.Rejects
	log     *strings.Builder
}

func empty(t *testing.T, s *server.Server) *database {
	d := &database{T: t, server: s, secret: filepath.Join(t.TempDir(), "dsn"), log: new(strings.Builder)}
	d.rejects = emit.NewRejects(hclog.New(&hclog.LoggerOptions{Output: d.log}))
	d.query("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
	d.connectAs(s.DSN())
	return d
}

func (d *database) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *database) connectAs(dsn string) { d.must(os.WriteFile(d.secret, []byte(dsn+"\n"), 0o600)) }

func (d *database) opener() emit.Opener {
	return New(sinks.Targets{"db": {"dsn": "file:" + d.secret}}, d.rejects)
}

func (d *database) query(sql string) string {
	d.Helper()
	return d.server.Query(d.T, sql)
}

func (d *database) want(sql, want string) {
	d.Helper()
	if got := d.query(sql); got != want {
		d.Errorf("%s:\n%s\nwant\n%s", sql, got, want)
	}
}

// set changes a setting of the server, and waits until new connections have it.
func (d *database) set(name, value string) {
	d.query(fmt.Sprintf("ALTER SYSTEM SET %s = '%s'", name, value))
	for d.query("SELECT pg_reload_conf()"); d.query("SHOW "+name) != value; {
		clock.Sleep(d.Context(), 10*time.Millisecond)
	}
}

func (d *database) send(spec emit.Spec, rows ...rows.Row) error {
	return emittest.Send(d.T, d.opener(), spec, "cursor", rows...)
}

func (d *database) refused(err error, words ...string) {
	d.Helper()
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) || strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), "secret-") {
			d.Errorf("the error is %v, want one line with %q and no secret", err, w)
		}
	}
}

func (d *database) read(mode string) []emittest.Row {
	retracted := map[string]string{"upsert": "false", "append": "retracted"}[mode]
	conn, err := pgx.Connect(d.Context(), d.server.DSN())
	d.must(err)
	defer conn.Close(d.Context())
	rows, _ := conn.Query(d.Context(), fmt.Sprintf(`SELECT (extract(epoch FROM window_end) * 1000)::bigint, coalesce(k, ''), coalesce(n, 0), coalesce(note, ''),
		epoch, revision, complete AND NOT %s, %[1]s, generation, coalesce(to_jsonb(out) ->> 'shard', ''),
		coalesce(extract(epoch FROM (to_jsonb(out) ->> 'sweep')::timestamptz) * 1000, 0)::bigint FROM out`, retracted))
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[emittest.Row])
	d.must(err)
	return list
}

func TestPostgresKeepsTheSinkContract(t *testing.T) {
	s := server.Serve(t)
	for _, mode := range []string{"upsert", "append"} {
		t.Run(mode, func(t *testing.T) {
			emittest.Run(t, "postgres", emittest.Sink{Shared: true, Current: mode == "upsert", Ranks: true, Unordered: true, New: func(t *testing.T) emittest.Target {
				d := empty(t, s)
				return emittest.Target{Sink: "{postgres: {target: db, table: out, mode: " + mode + "}}", Opener: d.opener, Backup: d.backup,
					Read: func() []emittest.Row { return d.read(mode) }, Misshape: func() { d.query("CREATE TABLE out (k text)") }}
			}})
		})
	}
}

const (
	counts = "key: [k], aggregates: {n: count()}"
	out    = "{postgres: {target: db, table: out}}"
	// own are the columns that every table has.
	own = "window_start timestamptz, window_end timestamptz, revision bigint, complete boolean, epoch bigint, generation text"
)

func count(k string, n int64) rows.Row { return emittest.Typed(0, 1, crdt.Text(k), crdt.Int(n)) }

func TestTheSinkCopesWithOddRowsWrongTablesAndServerRefusals(t *testing.T) {
	s := server.Serve(t)
	for name, test := range map[string]func(*database){
		"a value named key": valueNamedKey,
		"names and values":  namesAndValues, "null keys": nullKeys, "wrong shape": wrongShape, "rows that do not fit": misfits,
		"errors that are not a row's": holds, "rights and passwords": rights, "TLS": encrypted, "a job applied again": appliedAgain,
		"all shards at once": allAtOnce, "sessions": sessions, "read-only for a while": readOnlyForAWhile,
		"many tables, and a locked one": manyTables, "compared in the table's types": comparedInTheTablesTypes,
		"a rejected version takes the old one away": rejectedVersions, "a role that may not read": withoutSelect,
	} {
		t.Run(name, func(t *testing.T) { test(empty(t, s)) })
	}
}

func namesAndValues(d *database) {
	d.query(`DROP SCHEMA IF EXISTS "My Schema" CASCADE; CREATE SCHEMA "My Schema"`)
	spec := emittest.Spec(d, `key: ["a \"b\"; $1 --"], aggregates: {order: sum(x), Mean: avg(x), user: last(x), big: "last(x > 1)"}`,
		`{postgres: {target: db, table: 'My Schema.t"; --'}}`)
	d.must(d.send(spec,
		emittest.Typed(0, 1, crdt.Int(7), crdt.Big("92233720368547758070"), crdt.Float(math.MaxFloat64), crdt.Text("7"), crdt.Bool(true)),
		emittest.Typed(1, 2, crdt.Bool(true), crdt.Float(0.1), crdt.Int(2), crdt.Int(7), crdt.Null())))
	d.want(`SELECT * FROM "My Schema"."t""; --" ORDER BY 1`,
		`2024-01-01 23:50:00+00|2024-01-01 23:51:00+00|7|92233720368547758070|1.7976931348623157e+308|"7"|t|1|t|65537|00000000000000000000000000000007-0a1b`+"\n"+
			`2024-01-01 23:51:00+00|2024-01-01 23:52:00+00|true|0.1|2|7||2|t|65537|00000000000000000000000000000007-0a1b`)
	d.want(`SELECT string_agg(regexp_replace(tablename, '_[0-9a-f]{16}', ''), ' ' ORDER BY tablename) FROM pg_tables WHERE schemaname IN ('public', 'My Schema')`,
		`t"; -- watershed_cursors watershed_deferred watershed_keys watershed_rejected`)
}

func nullKeys(d *database) {
	spec := emittest.Spec(d, counts, out)
	rows := []rows.Row{emittest.Typed(0, 1, crdt.Null(), crdt.Int(1)), count("", 1), count("global", 1), count("stays", 1)}
	rows[2].Start, rows[2].End = crdt.MinTime, crdt.MaxTime
	for range 2 {
		d.must(d.send(spec, rows...))
		for i := range rows {
			rows[i].Revision++
		}
	}
	d.want("SELECT count(*), count(k), count(window_end), min(revision) FROM out", "4|3|3|2")
	for i := range 3 {
		rows[i].Hidden = true
	}
	d.must(d.send(spec, rows...))
	d.want("SELECT k FROM out", "stays")
}

func wrongShape(d *database) {
	spec := emittest.Spec(d, "key: [k], aggregates: {n: count(), mean: avg(x), lost: count()}", out)
	d.query("CREATE TABLE out (" + own + ", k text, n date, mean boolean, id serial, note text, owner text NOT NULL, UNIQUE (window_start, window_end, k))")
	err := d.send(spec)
	d.refused(err, `"n" is date`, `"mean" is boolean`, `lacks the column "lost" bigint`, `"owner" needs a value`,
		`lacks UNIQUE NULLS NOT DISTINCT ("window_start", "window_end", "k")`)
	if !errors.Is(err, emit.ErrShape) || strings.Contains(err.Error(), `"id"`) || strings.Contains(err.Error(), `"note"`) {
		d.Errorf("the error is %v", err)
	}
	d.want("SELECT tablename FROM pg_tables WHERE schemaname = 'public'", "out")
	d.query(`ALTER TABLE out DROP n, ADD n integer, DROP mean, ADD mean real, ADD lost text, DROP owner, ADD PRIMARY KEY (k, window_end, window_start)`)
	d.must(d.send(spec, emittest.Typed(0, 1, crdt.Text("x"), crdt.Int(1), crdt.Float(0.5), crdt.Int(3))))
	d.want("SELECT id, k, n, mean, lost FROM out", "1|x|1|0.5|3")
	d.refused(d.send(emittest.Spec(d, counts, "{postgres: {target: db, table: out, mode: append}}")), `lacks the column "retracted"`)
	d.refused(d.send(emittest.Spec(d, counts, "{postgres: {target: db, table: nowhere.out}}")), "create the schema")
}

func misfits(d *database) {
	spec := emittest.Spec(d, counts, out)
	d.query("CREATE TABLE out (" + own + ", k varchar(20000), n smallint CHECK (n <> 13), PRIMARY KEY (window_start, window_end, k))")
	var noise strings.Builder // that does not compress
	for noise.Len() < 10_000 {
		fmt.Fprintf(&noise, "%x", rand.Uint64())
	}
	made := []rows.Row{count("nul\x00", 1), count("overflow", 1<<15), count("check", 13), count(noise.String(), 1), count(strings.Repeat("x", 20001), 1),
		emittest.Typed(0, 1, crdt.Null(), crdt.Int(1))}
	for i := range 100 {
		made = append(made, count(fmt.Sprint(i), 1))
	}
	rand.Shuffle(len(made), func(i, j int) { made[i], made[j] = made[j], made[i] })
	o, err := d.opener().Open(d.Context(), spec)
	d.must(err)
	defer o.Close()
	d.must(errors.Join(o.Write(d.Context(), made), o.Commit(d.Context(), "1")))
	d.want("SELECT count(*) FROM out", "100")
	d.want("SELECT string_agg(right(reason, 6), '' ORDER BY right(reason, 6)) FROM watershed_rejected", "22001)22003)22021)23502)23514)54000)")
	d.want(`SELECT job, sink, substr(content, 76, 34) FROM watershed_rejected WHERE reason LIKE '%22021)'`, `test|db/out|"key":{"k":"nul\u0000"},"n":1,"rev`)
	if n := emittest.Rejected(d, d.rejects, spec); n != 6 {
		d.Errorf("%d rows are counted as rejected", n)
	}
	d.query("ALTER TABLE out ALTER n TYPE bigint")
	d.refused(o.Write(d.Context(), []rows.Row{count("wide", 1<<15)}), "was altered")
	d.must(d.send(spec, count("wide", 1<<15)))
	d.want("SELECT n, (SELECT count(*) FROM watershed_rejected) FROM out WHERE k = 'wide'", "32768|6")
}

// holds has errors that would put every row aside if they were taken for a row's.
func holds(d *database) {
	spec := emittest.Spec(d, counts, out)
	d.query("CREATE TABLE out (" + own + ", k text, n bigint, UNIQUE NULLS NOT DISTINCT (window_start, window_end, k)) PARTITION BY RANGE (window_start)")
	d.refused(d.send(spec, count("x", 1)), "no partition")
	d.query(`CREATE TABLE rest PARTITION OF out DEFAULT;
		CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'No space left on device' USING ERRCODE = 'disk_full'; END $$;
		CREATE TRIGGER fill BEFORE INSERT ON out FOR EACH ROW EXECUTE FUNCTION fill()`)
	d.refused(d.send(spec, count("x", 1)), "make room")
	d.query("DROP TRIGGER fill ON out; ALTER DATABASE postgres SET default_transaction_read_only = on")
	d.refused(d.send(spec, count("x", 1)), "read-only", "name the primary")
	d.refused(d.try(spec), "server is read-only")
	d.query("ALTER DATABASE postgres RESET default_transaction_read_only")
	d.want("SELECT count(cursor), (SELECT count(*) FROM watershed_rejected) FROM watershed_cursors", "0|0")
	d.must(d.send(spec, count("x", 1)))
	d.want("SELECT k FROM out", "x")
}

// readOnlyForAWhile has connections that stay read-only when new ones can write again, as after a failover.
func readOnlyForAWhile(d *database) {
	spec, node := emittest.Spec(d, counts, out), d.opener()
	other := spec
	other.Shard++
	idle, err := node.Open(d.Context(), other)
	d.must(err)
	defer idle.Close()
	d.query("ALTER DATABASE postgres SET default_transaction_read_only = on")
	d.query("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE application_name = 'watershed'")
	for range connections + 1 { // the first ones may meet a connection that was ended
		err = emittest.Send(d.T, node, spec, "1", count("x", 1))
	}
	d.query("ALTER DATABASE postgres RESET default_transaction_read_only")
	d.refused(err, "read-only")
	d.must(emittest.Send(d.T, node, spec, "1", count("x", 1)))
}

func (d *database) try(spec emit.Spec) error { return d.opener().(emit.Trier).Try(d.Context(), spec) }

func rights(d *database) {
	spec := emittest.Spec(d, counts, out)
	d.query("DROP ROLE IF EXISTS writer; CREATE ROLE writer LOGIN PASSWORD 'secret-1'; GRANT USAGE ON SCHEMA public TO writer")
	d.connectAs(d.server.As("writer", "secret-1"))
	d.refused(d.send(spec), "permission denied", "CREATE on the schema")
	d.refused(d.try(spec), "lacks CREATE")
	d.connectAs(d.server.DSN())
	d.must(d.send(spec))
	d.connectAs(d.server.As("writer", "secret-1"))
	d.refused(d.try(spec), "lacks SELECT, INSERT, UPDATE on table")
	d.query("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO writer")
	d.must(d.try(spec))
	node := d.opener()
	idle, err := node.Open(d.Context(), spec) // of another shard, say, which keeps the old connections
	d.must(err)
	defer idle.Close()
	d.query("ALTER ROLE writer PASSWORD 'secret-2'")
	d.refused(d.send(spec), "password authentication failed", "correct the secret")
	d.query("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = 'writer'")
	d.connectAs(d.server.As("writer", "secret-2"))
	d.must(emittest.Send(d.T, node, spec, "1", count("x", 1)))
	d.want("SELECT k FROM out", "x")
}

func encrypted(d *database) {
	spec := emittest.Spec(d, counts, out)
	donor := httptest.NewTLSServer(nil) // of a certificate for 127.0.0.1
	donor.Close()
	key, err := x509.MarshalPKCS8PrivateKey(donor.TLS.Certificates[0].PrivateKey)
	d.must(err)
	both, err := d.server.Put("server.pem", slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: donor.Certificate().Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	d.must(err)
	trusting := d.server.DSN() + "?sslmode=verify-full&sslrootcert=" + both
	d.connectAs(trusting)
	d.refused(d.send(spec), "refused TLS")
	d.set("ssl_cert_file", both)
	d.set("ssl_key_file", both)
	d.set("ssl", "on")
	defer d.set("ssl", "off")
	d.must(d.send(spec, count("x", 1)))
	d.connectAs(d.server.DSN() + "?sslmode=verify-full")
	d.refused(d.send(spec), "certificate")
}

func appliedAgain(d *database) {
	spec := emittest.Spec(d, counts, out)
	d.must(d.send(spec, emittest.Typed(0, 9, crdt.Text("x"), crdt.Int(9))))
	spec.Tag = "-ffff"
	d.must(d.send(spec, count("x", 1)))
	d.want("SELECT n, right(generation, 5) FROM out", "1|-ffff")
}

// sessions has a later owner that does not know which bounds were sent.
func sessions(d *database) {
	spec := emittest.Spec(d, counts, out)
	var err error
	sessions, err := job.LoadJob("sessions.yaml", []byte(strings.Replace(string(spec.Stage.Plan.File), "tumbling", "session", 1)))
	d.must(err)
	session := func(k string, from, to int, revision uint64, retracted bool) rows.Row {
		row := emittest.Typed(from, revision, crdt.Text(k), crdt.Int(int64(revision)))
		spec.Stage = sessions.Last()
		row.End, row.Hidden = row.Start+int64(to-from)*60_000, retracted
		return row
	}
	const all = "SELECT string_agg(k || to_char(window_start, ' MI-') || to_char(window_end, 'MI'), ', ' ORDER BY k, window_start) FROM out"
	d.must(d.send(spec, session("x", 0, 1, 1, false), session("x", 2, 3, 1, false), session("x", 4, 5, 1, false), session("x", 6, 8, 5, false),
		session("y", 0, 1, 1, false), session("y", 2, 3, 1, false), session("y", 4, 6, 1, false)))
	d.must(d.send(spec, session("x", 0, 1, 3, true), session("x", 2, 3, 3, true), session("x", 0, 3, 3, false), session("x", 6, 9, 4, true)))
	d.want(all, "x 50-53, x 54-55, x 56-58, y 50-51, y 52-53, y 54-56")
	spec.Region, spec.Epoch = "b", 2<<16|2
	d.must(d.send(spec, session("x", 1, 4, 2, false), session("x", 6, 8, 1, false), session("y", 1, 5, 1, true)))
	d.want(all, "x 51-54, x 54-55, x 56-58, y 50-51, y 54-56")
}

func allAtOnce(d *database) {
	const shards = 12
	node, errs := d.opener(), make(chan error)
	for shard := range shards {
		spec := emittest.Spec(d, counts, out)
		spec.Shard = uint32(shard)
		go func() { errs <- emittest.Send(d.T, node, spec, "1", keyed(crdt.Int(int64(shard)), 1)) }()
	}
	for range shards {
		if err := <-errs; err != nil {
			d.Error(err)
		}
	}
	d.want("SELECT count(*) FROM out", fmt.Sprint(shards))
}

// What was committed is there after the server was killed, even if its default is not to wait for the disk.
func TestCommittedRowsSurviveAKilledServer(t *testing.T) {
	d := empty(t, server.Serve(t))
	d.set("synchronous_commit", "off")
	d.set("wal_writer_delay", "10s")
	spec, node := emittest.Spec(t, counts, "{postgres: {target: db, table: out, mode: append}}"), d.opener()
	o, err := node.Open(t.Context(), spec)
	d.must(err)
	defer o.Close()
	d.must(errors.Join(o.Write(t.Context(), []rows.Row{count("x", 1)}), o.Commit(t.Context(), "1"), o.Write(t.Context(), []rows.Row{count("y", 1)})))
	d.server.Kill()
	if err := o.Commit(t.Context(), "2"); err == nil {
		t.Fatal("a commit succeeds without a server")
	}
	o.Close()
	_, err = node.Open(t.Context(), spec)
	d.refused(err, "connection refused")
	d.must(d.server.Run(t.Context()))
	d.want("SELECT k, cursor FROM out, watershed_cursors WHERE region = 'a'", "x|1")
	d.must(emittest.Send(t, node, spec, "2", count("y", 1)))
	d.want("SELECT count(*) FROM out", "2")
}

// A synchronous standby is promoted while a batch is open. The node finds it by the same DSN, and the cursor there tells what is left to send.
func TestAfterAFailoverSendingResumesFromTheStandbysCursor(t *testing.T) {
	d := empty(t, server.Serve(t))
	primary, standby := d.server, d.server.Standby(t)
	d.set("synchronous_standby_names", "standby")
	for d.query("SELECT sync_state FROM pg_stat_replication") != "sync" {
		clock.Sleep(t.Context(), 10*time.Millisecond)
	}
	d.connectAs(strings.Replace(primary.DSN(), primary.Addr(), standby.Addr()+","+primary.Addr(), 1) + "?target_session_attrs=read-write")
	spec, node := emittest.Spec(t, counts, "{postgres: {target: db, table: out, mode: append}}"), d.opener()
	other := spec
	other.Shard++
	idle, err := node.Open(t.Context(), other) // keeps the connections to the old primary in their pool
	d.must(err)
	defer idle.Close()
	o, err := node.Open(t.Context(), spec)
	d.must(err)
	defer o.Close()
	d.must(errors.Join(o.Write(t.Context(), []rows.Row{count("x", 1)}), o.Commit(t.Context(), "1"), o.Write(t.Context(), []rows.Row{count("y", 1)})))
	primary.Kill()
	if err := o.Commit(t.Context(), "2"); err == nil {
		t.Fatal("a commit succeeds without a primary")
	}
	o.Close()
	_, err = node.Open(t.Context(), spec)
	d.refused(err, "read only", "connection refused")
	d.server = standby
	d.want("SELECT pg_promote()", "t")
	o, err = node.Open(t.Context(), spec)
	d.must(err)
	defer o.Close()
	if found, err := o.Cursors(t.Context()); err != nil || !slices.Equal(found, []string{"1"}) {
		t.Fatalf("the cursors are %q, %v", found, err)
	}
	d.must(errors.Join(o.Write(t.Context(), []rows.Row{count("y", 1)}), o.Commit(t.Context(), "2")))
	d.want("SELECT k FROM out ORDER BY k", "x\ny")
}

func TestAJobMayNameOnlyListedSecrets(t *testing.T) {
	listed, other := filepath.Join(t.TempDir(), "listed"), filepath.Join(t.TempDir(), "other")
	const dsn = "postgres://u:secret-1@127.0.0.1:1/d"
	if err := errors.Join(os.WriteFile(listed, []byte(dsn), 0o600), os.WriteFile(other, []byte(dsn), 0o600)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("A_DSN", dsn)
	t.Setenv("A_PASSWORD", "secret-2=x")
	t.Setenv("BROKEN", "postgres://u:secret-3%zz@127.0.0.1:x/d")
	o := New(sinks.Targets{"db": {"dsn": "file:" + listed}}, nil)
	for sink, want := range map[sinks.PostgresSink]string{
		{Database: "db"}: "", {DSN: "env:A_DSN"}: "", {DSN: "file:" + listed}: "",
		{Database: "bd"}: "add it there, or use one of db", {DSN: "file:" + other}: "is not allowed: list it under targets.postgres", {DSN: "env:NOT_SET_AT_ALL"}: "is not set",
		{DSN: "env:A_PASSWORD"}: "does not contain a DSN", {DSN: "env:BROKEN"}: "does not contain a DSN",
	} {
		if err := o.Check(sink); (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret-")) {
			t.Errorf("%+v: %v, want %q", sink, err, want)
		}
	}
}

func valueNamedKey(d *database) {
	spec := emittest.Spec(d, "key: [k], aggregates: {key: count()}", out)
	d.must(d.send(spec, count("a", 1)))
	d.want("SELECT k, key FROM out", "a|1")

	d.query("ALTER TABLE out RENAME key TO the_key") // as an earlier release has created it
	d.must(d.send(spec, count("b", 2)))
	d.want("SELECT k, the_key FROM out ORDER BY k", "a|1\nb|2")
}
