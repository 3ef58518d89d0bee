// Package debezium runs Debezium's connectors for PostgreSQL and MySQL in a standalone Kafka Connect worker, for tests. Maven fetches them.
package debezium

import (
	_ "embed"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/mysql"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/jepsen/postgres"
)

//go:embed pom.xml
var pom string

// Whatever shapes a change event has its default.
const (
	workerSettings = `bootstrap.servers=%s
listeners=http://%s
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
offset.storage.file.filename=offsets
plugin.discovery=service_load
`
	postgresSettings = `name=cdc
connector.class=io.debezium.connector.postgresql.PostgresConnector
plugin.name=pgoutput
publication.autocreate.mode=filtered
database.hostname=%s
database.port=%s
database.user=postgres
database.password=%s
database.dbname=postgres
topic.prefix=%s
table.include.list=%s
`
	mysqlSettings = `name=cdc
connector.class=io.debezium.connector.mysql.MySqlConnector
database.hostname=%s
database.port=%s
database.user=admin
database.password=%s
database.server.id=2
topic.prefix=%s
table.include.list=%s
include.schema.changes=false
schema.history.internal=io.debezium.storage.file.history.FileSchemaHistory
schema.history.internal.file.filename=history
`
)

// Serve writes a snapshot of some tables, and then their changes, to the topics PREFIX.SCHEMA.TABLE until the test ends. tables has
// their qualified names, with commas between them. It restarts the database, to turn on logical decoding. settings are further lines
// for the connector.
func Serve(t testing.TB, db *postgres.Server, broker, prefix, tables string, settings ...string) *Worker {
	t.Helper()
	db.Query(t, "ALTER SYSTEM SET wal_level = logical")
	db.Kill()
	if err := db.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	host, dbPort, _ := net.SplitHostPort(db.Addr())
	return connect(t, broker, fmt.Sprintf(postgresSettings, host, dbPort, postgres.Password, prefix, tables)+strings.Join(settings, "\n"))
}

// ServeMySQL is Serve for MySQL, whose binary log is on by default. The topics are PREFIX.DATABASE.TABLE.
func ServeMySQL(t testing.TB, db *mysql.Server, broker, prefix, tables string, settings ...string) *Worker {
	t.Helper()
	host, dbPort, _ := net.SplitHostPort(db.Addr())
	return connect(t, broker, fmt.Sprintf(mysqlSettings, host, dbPort, mysql.Password, prefix, tables)+strings.Join(settings, "\n"))
}

// Worker is Kafka Connect with one connector.
type Worker struct {
	t        testing.TB
	dir      string
	settings string
	output   child.Tail
	process  *child.Process
}

// connect runs a connector until the test ends.
func connect(t testing.TB, broker, settings string) *Worker {
	t.Helper()
	rest, err := port.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	w := &Worker{t: t, dir: t.TempDir(), settings: fmt.Sprintf(workerSettings, broker, port.Address(rest))}
	w.write("pom.xml", pom)
	w.write("connector.properties", settings)
	fetch := exec.CommandContext(t.Context(), "mvn", "-q", "-B", "dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory=libs")
	fetch.Dir = w.dir
	if out, err := fetch.CombinedOutput(); err != nil {
		t.Fatalf("fetch Debezium: %v: %s", err, out)
	}
	w.start(storeOffsetsEvery)
	t.Cleanup(func() {
		w.process.Kill()
		if t.Failed() {
			t.Logf("Kafka Connect said:\n%s", &w.output)
		}
	})
	return w
}

const storeOffsetsEvery = 5 * time.Second

// Crash kills the worker, and starts it again. It repeats the changes since it last stored its offsets.
func (w *Worker) Crash() {
	w.t.Helper()
	w.process.Kill()
	w.start(storeOffsetsEvery)
}

// Restart stops the worker cleanly, and starts it again. It then stores no offsets, so a Crash repeats all later changes.
func (w *Worker) Restart() {
	w.t.Helper()
	if !w.process.Stop(time.Minute) {
		w.t.Fatal("Kafka Connect does not stop")
	}
	w.start(24 * time.Hour)
}

func (w *Worker) write(name, text string) {
	w.t.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

func (w *Worker) start(storeOffsets time.Duration) {
	w.t.Helper()
	w.write("worker.properties", fmt.Sprintf("%soffset.flush.interval.ms=%d\n", w.settings, storeOffsets.Milliseconds()))
	cmd := exec.Command("java", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", "libs/*",
		"org.apache.kafka.connect.cli.ConnectStandalone", "worker.properties", "connector.properties")
	cmd.Dir, cmd.Stdout, cmd.Stderr = w.dir, &w.output, &w.output
	process, err := child.Start(cmd)
	if err != nil {
		w.t.Fatal(err)
	}
	w.process = process
}
