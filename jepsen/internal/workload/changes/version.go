package changes

import (
	"fmt"
	"slices"
	"strings"
)

// shape is the kind of a job's query.
type shape string

const (
	totals    shape = "totals"    // lifetime sums by key
	table     shape = "table"     // the current rows of a CDC topic
	stateless shape = "stateless" // a filter, with an append topic
)

// job also names the topic that the job reads.
func (s shape) job() string { return "changes-" + string(s) }

// view is the job's name in SQL.
func (s shape) view() string { return "changes_" + string(s) }

func (s shape) sinkTopic() string { return s.job() + "-rows" }

// edit is how a version differs from the one that it replaces. Each also changes the filter.
type edit string

const (
	dropColumn edit = "drop a column" // the new state follows from the stored one
	addColumn  edit = "add a column"  // needs the history
	keepState  edit = "add a column with --keep-state"
)

// maxVersions bounds the load, since replaced generations go on reading. Records have a field for each version to add.
const maxVersions = 14

// version is one file of a job.
type version struct {
	number int
	edit   edit
	fields []string // that it sums or selects, each as a column of the same name
}

var firstVersion = version{number: 1, fields: []string{field(1), field(0)}}

func field(number int) string { return fmt.Sprint("f", number) }

// next returns a later version. It never adds or drops the last column, so that stored values have to move.
func (v version) next(number int, e edit) version {
	fields := v.fields
	if e != dropColumn {
		fields = slices.Concat([]string{field(number)}, fields)
	} else if len(fields) > 1 {
		dropped := number % (len(fields) - 1)
		fields = slices.Concat(fields[:dropped], fields[dropped+1:])
	}
	return version{number, e, fields}
}

// takes is the filter of a version's file. In a job with state it only narrows, whichever earlier version is replaced.
func (s shape) takes(v version, key int64) bool {
	if s == stateless {
		return key%4 != int64(v.number%4)
	}
	return key >= int64(v.number)
}

// header begins each file, so that a running generation tells its version.
const header = "-- version %d\n"

func (s shape) file(v version) []byte {
	declared := "id BIGINT, k BIGINT"
	for number := range maxVersions + 1 {
		declared += ", " + field(number) + " BIGINT"
	}
	var options, query string
	view, sink := "(PRIMARY KEY (k))", "kafka.form = 'upsert'"
	switch s {
	case totals:
		var sums string
		for _, name := range v.fields {
			sums += fmt.Sprintf("sum(%s) AS %[1]s, ", name)
		}
		query = fmt.Sprintf("SELECT k, %scount(*) AS n FROM records WHERE k >= %d GROUP BY k", sums, v.number)
	case table:
		declared += ", PRIMARY KEY (k)"
		options = ", envelope = 'debezium'"
		query = fmt.Sprintf("SELECT k, %s FROM records WHERE k >= %d", strings.Join(v.fields, ", "), v.number)
	case stateless:
		declared += ", ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '1' SECOND"
		options = ", time.unit = 'ms'"
		view, sink = "WITH (retention = 'forever')", "kafka.form = 'append', kafka.corrections = 'reject'"
		query = fmt.Sprintf("SELECT id, %d AS n FROM records WHERE k %% 4 <> %d", v.number, v.number%4)
	}
	b := fmt.Appendf(nil, header, v.number)
	b = fmt.Appendf(b, "CREATE TABLE records (%s) WITH (topic = '%s', format = 'json'%s);\n", declared, s.job(), options)
	b = fmt.Appendf(b, "CREATE MATERIALIZED VIEW %s %s AS %s;\n", s.view(), view, query)
	return fmt.Appendf(b, "CREATE SINK FROM %s WITH (kafka.topic = '%s', %s);\n", s.view(), s.sinkTopic(), sink)
}
