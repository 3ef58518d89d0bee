// Package script writes the Flink SQL that the benchmarks give to both Flink and Watershed, and reads the rows of its sinks.
package script

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// EventTime declares a watermark just behind the newest record, so that records with equal times are not late.
var EventTime = EventTimeWithin(1)

// EventTimeWithin declares a watermark that is less than a second behind the newest record.
func EventTimeWithin(millis int) string {
	return fmt.Sprintf("ms BIGINT, ts AS TO_TIMESTAMP_LTZ(ms, 3), WATERMARK FOR ts AS ts - INTERVAL '0.%03d' SECOND", millis)
}

// Topics says where the tables of a script are. The topic of a table has its name after Prefix.
type Topics struct {
	Broker, Prefix string
}

// Source declares a table that is read from its beginning.
func (t Topics) Source(name, columns, format string) string {
	return t.declare(name, columns, Option("connector", "kafka"), Option("format", format), Option("scan.startup.mode", "earliest-offset"),
		Option("properties.isolation.level", "read_committed"), Option("properties.max.poll.records", "5000"))
}

// Sink declares a table of upserts by key, or an append-only one if key is "".
func (t Topics) Sink(name, columns, key, guarantee string, more ...string) string {
	options := append([]string{Option("value.format", "json"), Option("sink.delivery-guarantee", guarantee),
		Option("sink.transactional-id-prefix", t.Prefix+name), Option("properties.transaction.timeout.ms", "600000")}, more...)
	if key == "" {
		return t.declare(name, columns, append(options, Option("connector", "kafka"))...)
	}
	columns = fmt.Sprintf("%s, PRIMARY KEY (%s) NOT ENFORCED", columns, key)
	return t.declare(name, columns, append(options, Option("connector", "upsert-kafka"), Option("key.format", "json"))...)
}

func (t Topics) declare(name, columns string, options ...string) string {
	options = slices.Concat(options, []string{Option("topic", t.Prefix+name), Option("properties.bootstrap.servers", t.Broker)})
	return fmt.Sprintf("CREATE TABLE %s (%s) WITH (\n  %s\n);\n", name, columns, strings.Join(options, ",\n  "))
}

// Option returns an option of a table, or of SET.
func Option(name, value string) string { return fmt.Sprintf("'%s' = '%s'", name, value) }

// Integer returns a column of a row in JSON. Decoding whole rows would take CPU time from the engine.
func Integer(row []byte, column string) (int, error) {
	_, rest, _ := bytes.Cut(row, []byte(`"`+column+`":`))
	end := max(bytes.IndexAny(rest, ",}"), 0)
	n, err := strconv.Atoi(string(rest[:end]))
	if err != nil {
		return 0, fmt.Errorf("the row %.200s has no number in %s", row, column)
	}
	return n, nil
}
