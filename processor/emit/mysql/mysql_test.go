package mysql

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	server "github.com/watershed-db/watershed/jepsen/mysql"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Starting a server takes longer than most tests, so they share one.
func TestMariaDBIsASink(t *testing.T) { testServer(t, server.MariaDB.Serve(t)) }
func TestMySQLIsASink(t *testing.T)   { testServer(t, server.MySQL.Serve(t)) }

func testServer(t *testing.T, s *server.Server) {
	emittest.Run(t, "mysql", emittest.Sink{Shared: true, Current: true, Ranks: true, Unordered: true, Flat: true, New: func(t *testing.T) emittest.Target {
		d := empty(t, s)
		return emittest.Target{
			Sink: toTable, Read: d.read, Backup: d.backup,
			Opener:   func() emit.Opener { return d.opener() },
			Misshape: func() { d.query("CREATE TABLE t (k INT)") },
		}
	}})
	emittest.RunTables(t, func(t *testing.T) emittest.Database {
		d := empty(t, s)
		return emittest.Database{Kind: "mysql", Opener: func() emit.Opener { return d.opener() }, Query: d.query, Rejects: d.rejects,
			Schema: "db", Beside: d.beside,
			Caseless: "VARCHAR(9) COLLATE utf8mb4_general_ci", Serial: "TINYINT AUTO_INCREMENT"}
	})
	for _, test := range []struct {
		name string
		run  func(*database)
	}{
		{"a value is rounded or rejected", exactValues},
		{"a value is rounded as by an INSERT", roundedLikeInserts},
		{"keys of bytes", keysOfBytes},
		{"a rejected row takes its old version along", rejectedRows},
		{"keys that collate alike", collatedKeys},
		{"keys that convert alike", convertedKeys},
		{"tables that don't fit", unfitTables},
		{"a table that is altered under its writer", alteredTable},
		{"AUTO_INCREMENT is used up", usedUpSerial},
		{"long texts with quotes", quotedTexts},
		{"a sweep voids displaced rows", sweptRivals},
		{"foreign keys with few privileges", foreignKeysWithoutCreate},
		{"changes by hand are repaired", changesByHand},
		{"sessions replace each other", mergedSessions},
		{"a sweep of many pages", longSweep},
		{"a write scans no table", noScans},
		{"floats in JSON", floatsInJSON},
		{"a changed job", changedJob},
		{"shards create their tables at once", racedCreation},
		{"shards write at once", concurrentShards},
		{"a silent writer loses its locks", silentWriter},
		{"an old owner leaves the new one alone", oldOwner},
		{"a demoted primary", demotedPrimary},
		{"a replaced writer is killed", replacedWriter},
		{"a hanging write fails, and a slow one does not", hangingWrite},
		{"privileges", fewPrivileges},
		{"a restart, and TLS", restartWithTLS},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(empty(t, s)) })
	}
}

const toTable = "{mysql: {target: db, table: t}}"

// database is an empty database, and a node whose target db names it by a file.
type database struct {
	*testing.T
	server  *server.Server
	secret  string
	rejects *emit.Rejects
	log     strings.Builder
	topic   topic
}

// topic keeps dead letters.
type topic struct {
	letters []log.Message
	down    error
}

func (t *topic) Reject(_ context.Context, letters []log.Message) error {
	if t.down == nil {
		t.letters = append(t.letters, letters...)
	}
	return t.down
}

func (*topic) Close() {}

func empty(t *testing.T, s *server.Server) *database {
	d := &database{T: t, server: s, secret: filepath.Join(t.TempDir(), "dsn")}
	d.rejects = emit.NewRejects(hclog.New(&hclog.LoggerOptions{Output: &d.log}))
	d.query("DROP DATABASE db; CREATE DATABASE db CHARACTER SET utf8mb4")
	d.connectAs(s.DSN("admin"))
	return d
}

func (d *database) beside() (emittest.Database, string) {
	d.query("CREATE DATABASE other CHARACTER SET utf8mb4")
	d.Cleanup(func() {
		_, err := d.server.Rows(context.Background(), "SET foreign_key_checks = 0; DROP DATABASE other")
		d.must(err)
	})
	other := &database{T: d.T, server: d.server, secret: d.secret + ".other", rejects: d.rejects}
	other.connectAs(strings.TrimSuffix(d.server.DSN("admin"), "db") + "other")
	query := func(sql string) string { return d.query(strings.Replace(sql, " FROM ", " FROM other.", 1)) }
	return emittest.Database{Kind: "mysql", Opener: func() emit.Opener { return other.opener() }, Query: query}, "other"
}

func (d *database) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *database) connectAs(dsn string) { d.must(os.WriteFile(d.secret, []byte(dsn), 0o600)) }

func (d *database) opener() *Opener {
	return New(sinks.Targets{"db": {"dsn": "file:" + d.secret}}, &d.topic, d.rejects)
}

func (d *database) open(spec emit.Spec) *outlet {
	d.Helper()
	o, err := d.opener().Open(d.Context(), spec)
	d.must(err)
	d.Cleanup(o.Close)
	return o.(*outlet)
}

func (d *database) send(spec emit.Spec, rows ...rows.Row) error {
	return emittest.Send(d.T, d.opener(), spec, "cursor", rows...)
}

func (d *database) compare(spec emit.Spec, want emittest.Verdicts, rows ...rows.Row) {
	d.Helper()
	emittest.Compare(d.T, d.opener(), spec, want, rows...)
}

func (d *database) query(statements string) string {
	d.Helper()
	return strings.ReplaceAll(d.server.Query(d.T, statements), "\n", " ")
}

func (d *database) want(query, want string) {
	d.Helper()
	if got := d.query(query); got != want {
		d.Errorf("%s:\n%.500s\nwant\n%s", query, got, want)
	}
}

func (d *database) wantRows(want string) {
	d.Helper()
	d.want("SELECT k, n FROM t ORDER BY k", want)
}

// wantLetters checks the keys of the dead letters since its last call.
func (d *database) wantLetters(keys ...string) {
	d.Helper()
	got := join(d.topic.letters, " ", func(m log.Message) string { return string(m.Key) })
	if want := join(keys, " ", func(k string) string { return `{"k":"` + k + `"}` }); got != want {
		d.Errorf("the dead letters are %s, want %s", got, want)
	}
	d.topic.letters = nil
}

func (d *database) refused(err error, words string) {
	d.Helper()
	if err == nil || !strings.Contains(err.Error(), words) || strings.Contains(err.Error(), server.Password) {
		d.Errorf("the error is %v, want %q and no secret", err, words)
	}
}

// read returns the rows of the contract's table, each with the rank of its version.
func (d *database) read() (all []emittest.Row) {
	decode := func(query string) []emittest.Row {
		rows, err := d.server.Rows(d.Context(), query)
		d.must(err)
		return lists.Map(rows, func(cells []string) (r emittest.Row) {
			for _, object := range cells {
				d.must(json.Unmarshal([]byte(object), &r))
			}
			return r
		})
	}
	versions := map[emittest.Row]emittest.Row{}
	for _, v := range decode(`SELECT row_key, IF(complete, '{"Complete":true}', '{}'),
		JSON_OBJECT('End', window_end, 'Epoch', epoch, 'Revision', revision, 'Generation', generation, 'Shard', shard) FROM watershed_versions`) {
		versions[emittest.Row{End: v.End, K: v.K}] = v
	}
	for _, r := range decode("SELECT JSON_OBJECT('End', TIMESTAMPDIFF(SECOND, '1970-01-01', window_end) * 1000, 'K', k, 'N', n), JSON_OBJECT('Note', note) FROM t") {
		v := versions[emittest.Row{End: r.End, K: r.K}]
		v.N, v.Note = r.N, r.Note
		all = append(all, v)
	}
	if len(all) != len(versions) {
		d.Errorf("there are %d versions of %d rows", len(versions), len(all))
	}
	return all
}

func (d *database) backup() (restore func()) {
	d.query("CREATE TABLE saved AS SELECT * FROM watershed_cursors")
	return func() { d.query("REPLACE INTO watershed_cursors SELECT * FROM saved") }
}

// global returns the spec of a job without windows, which has the key k.
func (d *database) global(aggregates string) emit.Spec {
	return d.windowed("global: true, every: 1s", aggregates)
}

func (d *database) windowed(window, aggregates string) emit.Spec {
	j, err := job.LoadJob("test.yaml", fmt.Appendf(nil,
		"{name: test, sources: [{topic: events, format: json, time: ts, key: {k: string(k)}, aggregates: {%s}}], window: {%s}, emit: {sinks: [%s]}}",
		aggregates, window, toTable))
	d.must(err)
	return emit.Spec{Deployment: "test", Region: "a", Stage: j.Last(), Generation: crdt.GenerationID{15: 7}, Epoch: 1, Sinks: j.Emit.Sinks}
}

const counts = "n: count()"

func globalRow(k string, revision uint64, values ...crdt.Value) rows.Row {
	row := emittest.Typed(0, revision, crdt.Text(k), values...)
	row.Start, row.End = crdt.MinTime, crdt.MaxTime
	return row
}

func count(k string, n int64) rows.Row { return globalRow(k, uint64(n), crdt.Int(n)) }

func retracted(row rows.Row) rows.Row {
	row.Hidden = true
	return row
}
