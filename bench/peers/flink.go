// Package peers runs Flink SQL beside Watershed, and compares the rows that both write. `bench peers`, `latency` and `sustain` measure with it.
package peers

import (
	"bufio"
	"context"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/flink"
)

//go:embed flink
var files embed.FS

// Setting is a way to configure Flink.
type Setting struct {
	Name    string
	Options []string
	batches bool // it differs from another one only for results that are updated
}

var (
	heap      = []string{"state.backend.type=hashmap"}
	rocksDB   = []string{"state.backend.type=rocksdb", "execution.checkpointing.incremental=true", "taskmanager.memory.managed.size=1g"}
	miniBatch = []string{"table.exec.mini-batch.enabled=true", "table.exec.mini-batch.allow-latency=1s", "table.exec.mini-batch.size=50000",
		"table.exec.deduplicate.mini-batch.compact-changes-enabled=true"}
)

// Settings lists all that are tried.
var Settings = []Setting{
	{"heap", heap, false},
	{"heap-mini-batch", slices.Concat(heap, miniBatch), true},
	{"rocksdb", rocksDB, false},
	{"rocksdb-mini-batch", slices.Concat(rocksDB, miniBatch), true},
}

// Backends returns the settings that only choose a state backend.
func Backends() []Setting {
	return lists.Filter(Settings, func(s Setting) bool { return !s.batches })
}

// Matters reports whether the setting can make a difference to a query.
func (s Setting) Matters(query string) bool {
	_, key := flinkSQL(query)
	return !s.batches || key != nil
}

// flinkSQL returns a query in Flink's dialect, and its primary key if its rows are updated.
func flinkSQL(query string) (sql string, key []string) {
	text, _ := files.ReadFile("flink/queries/" + query + ".sql") // Flink refuses an empty one
	if names, ok := strings.CutPrefix(string(text), "-- key: "); ok {
		names, _, _ = strings.Cut(names, "\n")
		key = strings.Split(names, ", ")
	}
	return string(text), key
}

// FetchFlink has Maven fetch Flink unless that was done before, and returns the folder that has it. It needs Java 25.
func FetchFlink(ctx context.Context) (dir string, err error) {
	java, _ := files.ReadFile("flink/Query.java") // embedded
	return flink.Fetch(ctx, "Query", java)
}

// FlinkJob is a query to run in a JVM of its own.
type FlinkJob struct {
	Flink   string // from FetchFlink
	Dir     string // for its state
	Broker  string
	Query   string
	Topics  []string // that it reads, without Prefix
	Prefix  string
	Sink    string // a topic
	Setting Setting
}

// Flink is a running FlinkJob.
type Flink struct {
	*child.Process
	Columns []string
	Updates bool // its records replace those with the same key
	Log     child.Tail
}

// Start returns when the job runs.
func (j FlinkJob) Start() (*Flink, error) {
	sql, key := flinkSQL(j.Query)
	file := filepath.Join(j.Dir, "query.sql")
	script := strings.Join(lists.Map(j.Topics, func(topic string) string { return j.source(topic, sql) }), "") + sql
	if err := errors.Join(os.MkdirAll(j.Dir, 0o755), os.WriteFile(file, []byte(script), 0o644)); err != nil {
		return nil, err
	}
	f := &Flink{Updates: key != nil}
	cmd := exec.Command("java", slices.Concat(j.options(f.Updates), []string{"-cp", j.Flink + ":" + j.Flink + "/jars/*", "Query", file}, key)...)
	cmd.Stderr = &f.Log
	out, err := cmd.StdoutPipe()
	if err == nil {
		f.Process, err = child.Start(cmd)
	}
	if err != nil {
		return nil, err
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		f.Kill()
		return nil, fmt.Errorf("start Flink: %w: %s", err, &f.Log)
	}
	f.Columns = strings.Fields(line)
	return f, nil
}

// options returns the arguments of the JVM.
func (j FlinkJob) options(updates bool) []string {
	sink := []string{"topic=" + j.Sink, "properties.bootstrap.servers=" + j.Broker, "value.format=json", "value.json.timestamp-format.standard=ISO-8601",
		"sink.delivery-guarantee=exactly-once", "sink.transactional-id-prefix=" + j.Sink, "properties.transaction.timeout.ms=600000",
		"properties.batch.size=262144", "properties.linger.ms=20", "properties.compression.type=snappy"} // as Watershed does
	if updates {
		sink = append(sink, "key.format=json", "sink.buffer-flush.max-rows=100000", "sink.buffer-flush.interval=1s")
	}
	flink := append([]string{"execution.checkpointing.interval=15s"}, j.Setting.Options...)
	return append(jvmArguments(j.Dir, flink), lists.Map(sink, func(o string) string { return "-Dsink." + o })...)
}

// jvmArguments returns the tuning that every Flink gets, followed by more options of its configuration. Flink keeps its files in dir.
func jvmArguments(dir string, options []string) []string {
	flink := append([]string{"parallelism.default=2", "pipeline.object-reuse=true", "execution.checkpointing.dir=file://" + dir,
		"io.tmp.dirs=" + dir, "restart-strategy.type=none", "table.local-time-zone=UTC", "table.exec.sink.upsert-materialize=NONE",
		"rest.bind-address=127.0.0.1"}, options...)
	// The heap has a fixed size, as Flink's own scripts give it: each step of growth would cost a full collection.
	heap := []string{"-Xms4g", "-Xmx4g", "-Xmn1g", "-XX:+UseParallelGC"}
	return slices.Concat(heap, []string{"--add-opens=java.base/java.util=ALL-UNNAMED", "--add-opens=java.base/java.lang=ALL-UNNAMED"},
		lists.Map(flink, func(o string) string { return "-Dflink." + o }))
}

// columns lists the fields of each topic. It leaves out the event time, which source declares.
var columns = map[string][]string{
	"person": {"id BIGINT", "name STRING", "city STRING", "state STRING"},
	"auction": {"id BIGINT", "item_name STRING", "description STRING", "initial_bid BIGINT", "reserve BIGINT", "expires BIGINT", "seller BIGINT",
		"category BIGINT", "extra STRING"},
	"bid":   {"auction BIGINT", "bidder BIGINT", "price BIGINT", "channel STRING", "url STRING", "extra STRING"},
	"label": {"id BIGINT PRIMARY KEY NOT ENFORCED", "label STRING"},
	"rides": {"cell STRING", "fare DOUBLE"},
}

// source returns the statements that declare a topic, with only the fields that a query names. The view has the event time as date_time,
// and as a number in ms.
func (j FlinkJob) source(topic, sql string) string {
	field, format, bound := "date_time", "json", 4
	switch topic {
	case "rides":
		field = "ts"
	case "label":
		format, bound = "debezium-json", 0
	}
	declared, selected := []string{field + " BIGINT", "t AS TO_TIMESTAMP_LTZ(" + field + ", 3)"}, []string{field + " AS ms", "t AS date_time"}
	if strings.Contains(sql, "arrival") {
		declared, selected = []string{"t TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'"}, []string{"t AS arrival"}
	}
	for _, c := range columns[topic] {
		name, _, _ := strings.Cut(c, " ")
		if !regexp.MustCompile(`\b` + name + `\b`).MatchString(sql) {
			continue
		}
		if name == "expires" {
			name = "TO_TIMESTAMP_LTZ(expires, 3) AS expires"
		}
		declared, selected = append(declared, c), append(selected, name)
	}
	return fmt.Sprintf(`CREATE TABLE %s_topic (%s, WATERMARK FOR t AS t - INTERVAL '%d' SECOND) WITH ('connector' = 'kafka', 'format' = '%s',
  'topic' = '%s%[1]s', 'scan.startup.mode' = 'earliest-offset', 'properties.bootstrap.servers' = '%[6]s', 'properties.isolation.level' = 'read_committed',
  'properties.max.poll.records' = '5000');
CREATE VIEW %[1]s AS SELECT %[7]s FROM %[1]s_topic;
`, topic, strings.Join(declared, ", "), bound, format, j.Prefix, j.Broker, strings.Join(selected, ", "))
}
