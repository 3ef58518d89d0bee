package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// builder writes the statements of a scenario's scripts.
type builder struct {
	scenario         *Scenario
	random           *rand.Rand
	round            int      // how many lower seeds have the same kind
	statements       []string // of the script that is not finished yet
	names            int      // how many were given out
	milliseconds     []int    // those that no event time has yet, in units of millisecondStep
	partitionsGoIdle bool     // within each pause
}

// The connectors and formats of tables.
const (
	jsonOptions     = "'connector' = 'kafka', 'format' = 'json'"
	debeziumOptions = "'connector' = 'kafka', 'format' = 'debezium-json'"
	upsertOptions   = "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'"
	fromEarliest    = ", 'scan.startup.mode' = 'earliest-offset'"
)

// rowColumns are the columns that every relation of events has, so that each step of a query can follow any other.
const rowColumns = "id BIGINT, k STRING, v BIGINT, ts TIMESTAMP(3)"

func pick[T any](b *builder, choices ...T) T {
	return choices[b.random.IntN(len(choices))]
}

func (b *builder) oneIn(n int) bool {
	return b.random.IntN(n) == 0
}

// name returns a new name for a table or a view.
func (b *builder) name(role string) string {
	b.names++
	return fmt.Sprintf("s%d_%s%d", b.scenario.Seed, role, b.names)
}

func (b *builder) set(option, value string) {
	b.statements = append(b.statements, setStatement(option, value))
}

// setIdleTimeout lets partitions go idle in every pause, or in none. Without the setting, Watershed leaves a partition out after 30 seconds
// and Flink never does, so the rows would depend on how long the pauses take.
func (b *builder) setIdleTimeout() {
	timeout := "1 h"
	if b.partitionsGoIdle {
		timeout = "1 s"
	}
	b.statements = slices.Insert(b.statements, 0, setStatement("table.exec.source.idle-timeout", timeout))
}

func setStatement(option, value string) string {
	return fmt.Sprintf("SET '%s' = '%s'", option, value)
}

// createTable declares a table over the topic of the same name.
func (b *builder) createTable(name, columns, options string) {
	b.statements = append(b.statements, fmt.Sprintf("CREATE TABLE %s (%s)\n  WITH (%s, 'topic' = '%[1]s', 'properties.bootstrap.servers' = '%[4]s')",
		name, columns, options, brokerPlaceholder))
}

// view declares a view, and returns its name.
func (b *builder) view(format string, args ...any) string {
	name := b.name("view")
	b.statements = append(b.statements, fmt.Sprintf("CREATE VIEW %s AS\n  %s", name, fmt.Sprintf(format, args...)))
	return name
}

// insert finishes a script, which writes a query's rows to a sink.
func (b *builder) insert(sink Sink, columns, options, query string) {
	b.createTable(sink.Name, columns, options)
	b.setIdleTimeout()
	b.statements = append(b.statements, fmt.Sprintf("INSERT INTO %s\n  %s", sink.Name, query))
	b.scenario.Scripts = append(b.scenario.Scripts, Script{Name: sink.Name, text: strings.Join(b.statements, ";\n") + ";\n"})
	b.scenario.Sinks = append(b.scenario.Sinks, sink)
	b.statements = nil
}

// appendQuery finishes a script with an append-only sink. The columns include k.
func (b *builder) appendQuery(columns, query string, ordered bool) {
	// The two engines spread records without a key differently, so only a sink with keys has several partitions.
	sink := Sink{Topic: Topic{b.name("sink"), 1}, Ordered: ordered}
	options := jsonOptions
	if b.oneIn(2) {
		sink.Partitions = 2
		options += ", 'key.format' = 'json', 'key.fields' = 'k'"
	}
	b.insert(sink, columns, options, query)
}

// appendRows finishes a script that appends the rows of a relation in any order.
func (b *builder) appendRows(relation string) {
	b.appendQuery(rowColumns, "SELECT id, k, v, ts FROM "+relation, false)
}

// appendInOrder finishes a script that appends the rows of a stateless relation.
func (b *builder) appendInOrder(relation string) {
	b.appendQuery(rowColumns, "SELECT id, k, v, ts FROM "+relation, true)
}

// upsert finishes a script with an upsert sink, and returns that sink's name.
func (b *builder) upsert(columns, key, query string) string {
	sink := Sink{Topic: Topic{b.name("sink"), 2}, Upsert: true}
	b.insert(sink, columns+primaryKey(key), upsertOptions, query)
	return sink.Name
}

func primaryKey(columns string) string {
	return fmt.Sprintf(", PRIMARY KEY (%s) NOT ENFORCED", columns)
}

func watermark(delaySeconds int) string {
	return ", WATERMARK FOR ts AS ts - " + seconds(delaySeconds)
}

func seconds(n int) string {
	return fmt.Sprintf("INTERVAL '%d' SECOND", n)
}
