package sourcemap

import (
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// What several messages advise.
const (
	ViewAndSink      = "CREATE MATERIALIZED VIEW name AS SELECT ..., and CREATE SINK FROM name"
	WatermarkExample = "WATERMARK FOR ts AS ts - INTERVAL '5' SECOND"
)

// These have the fields of a job file that are no options, each with how SQL says it.
var (
	SourceSays = map[string]string{
		"columns": "columns in the parentheses after the source's name", "not_null": "NOT NULL after a column's type",
		"time.field": WatermarkExample, "where": "WHERE in the view", "key": "GROUP BY in the view", "aggregates": "aggregates in the view's SELECT",
		"time.of": "a WATERMARK for a computed column", "explode.of": "UNNEST", "key_fields": "METADATA FROM 'key.FIELD' after a column's type",
		"read_as.types": "columns in the parentheses after the source's name",
		"distinct":      "SELECT DISTINCT", "distinct_stage": "SELECT DISTINCT",
		"clock": "now() in a condition",
		"table": "PRIMARY KEY", "as": "a name after the source in FROM", "stage": "CREATE VIEW", "select": "the list of the SELECT",
	}
	ViewSays = map[string]string{
		"name": "the view's name", "copy_views": "a file of its own for the view that it reads",
		"sources": "CREATE SOURCE", "schemas": "schema = 'FILE' among the source's options",
		"derive": "expressions in the SELECT", "show": "the list of the SELECT", "having": "HAVING", "emit.sinks": "CREATE SINK",
		"nulls": "none: null is always as in SQL", "fold": "a job file in YAML",
		"window.tumbling": "TUMBLE after FROM", "window.hopping": "HOP after FROM", "window.cumulative": "CUMULATE after FROM",
		"window.session": "SESSION after FROM", "window.global": "GROUP BY without a window",
		"stages": "CREATE VIEW, or WITH before SELECT", "select": "the list of the SELECT", "join.type": "LEFT JOIN or FULL JOIN",
		"join.on": "ON", "join.range": "a comparison in the join's ON", "join.between": "BETWEEN in the join's ON", "join.lookup": "FOR SYSTEM_TIME AS OF",
		"over.values": "OVER", "over.order": "ORDER BY after OVER", "over.micros": "TIMESTAMP(6)", "keep_order": "kafka.key among a sink's options",
		"identity": "ROW_NUMBER() = 1", "hide": "the list of the SELECT", "types": "the list of the SELECT", "reads": "FROM", "view": "the name after VIEW",
	}
	PipeSays = map[string]string{
		"name": "the sink's name", "from": "CREATE SOURCE", "select": "the list of the SELECT", "keep": "the list of the SELECT",
		"nulls": "none: null is always as in SQL", "process": "a pipe's file in YAML", "copy": "a pipe's file in YAML", "reads": "FROM",
		"to": "kafka.topic = 'NAME'", "postgres": ViewAndSink, "files": ViewAndSink, "webhook": ViewAndSink, "valkey": ViewAndSink, "pulsar": ViewAndSink, "mysql": ViewAndSink,
	}
)

// clauses has SQL's names for the fields of a job file, and for what else two plans can differ in.
var clauses = map[string]string{
	"where": "WHERE", "having": "HAVING", "join": "JOIN", "join.type": "JOIN", "join.on": "ON", "join.between": "ON",
	"join.lookup": "FOR SYSTEM_TIME", "out_of_orderness": "WATERMARK", "not_null": "NOT NULL", "table": "PRIMARY KEY",
	"over.values": "OVER", "over.order": "ORDER BY", "over.micros": "ORDER BY", "keep_order": "kafka.key", "identity": "the deduplication",
	"stage": "FROM", "as": "FROM", "emit.sinks": "CREATE SINK", "to.topic": "kafka.topic", "window.inherited": "window",
	"$fields": "the source's columns", "key": "the key", "columns": "the source's columns", "select": selectList, "show": selectList,
	"the order of aggregates": selectList, "the order of derive": selectList, "the order of select": selectList,
}

const selectList = "the list of SELECT"

// Either returns the words for the language that the job was written in.
func (m *Map) Either(inYAML, inSQL string) string {
	if m == nil {
		return inYAML
	}
	return inSQL
}

// Explain returns the text of an error, with the settings that it advises as Say has them.
func (m *Map) Explain(err error) string { return strict.Respell(err, m.Say) }

// Say returns a setting as the job's author would write it. In SQL, `csv: {separator: ";"}` is `csv.separator = ';'`.
func (m *Map) Say(s strict.Setting) string {
	var document yaml.Node
	if m == nil || yaml.Unmarshal([]byte(s), &document) != nil {
		return string(s)
	}
	return strings.Join(options("", &document), ", ")
}

// SourceOptionSays is SourceSays with the fields that only the views which read a source may give it.
var SourceOptionSays = func() map[string]string {
	const inView = "it after the name of the MATERIALIZED VIEW"
	says := map[string]string{"ttl": inView, "allowed_lateness": inView, "first_event": "start after the name of the MATERIALIZED VIEW"}
	maps.Copy(says, SourceSays)
	return says
}()

// ByShard returns the option that gives each shard its own partition of a Kafka sink.
func (m *Map) ByShard() string {
	return m.Either("partition_by: shard", "kafka.partition_by = 'shard'")
}

// options returns a value at a path as options of SQL.
func options(path string, n *yaml.Node) (list []string) {
	switch {
	case SourceSays[path] != "":
	case n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			list = append(list, options(strings.TrimPrefix(path+"."+pair[0].Value, "."), pair[1])...)
		}
	case n.Kind != yaml.ScalarNode:
		for _, item := range n.Content {
			list = append(list, options(path, item)...)
		}
	case path == "out_of_orderness":
		return []string{"a WATERMARK delay of INTERVAL '" + n.Value + "'"}
	case n.Tag == "!!int" || n.Tag == "!!bool":
		return []string{path + " = " + n.Value}
	default:
		return []string{path + " = '" + strings.ReplaceAll(n.Value, "'", "''") + "'"}
	}
	return list
}
