package random

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

const (
	// partialAfter is the README's setting.
	partialAfter = 400 * time.Millisecond
	// initPartialAfter and initIdleAfter are those of a deployment from `watershed init`, where the first is the longest wait of `auto`.
	initPartialAfter, initIdleAfter = 3 * time.Second, 30 * time.Second

	idleUnits = 5
	ttlUnits  = 12
	// beyondValues raises a version above the values of all events, so that it leaves none out.
	beyondValues = 1000
	// freezeUnits exceeds the disorder of the inputs. A job stores its records storedTTLs times as long.
	freezeUnits, storedTTLs = 6, 3
	// versionMark begins the comment by which a running job's file tells its version.
	versionMark = "-- version "
)

func (s *spec) sinkTopic() string { return s.name + "-rows" }

func (s *spec) idleAfter() time.Duration {
	if s.ofInit {
		return initIdleAfter
	}
	return idleUnits * s.unit
}

// changesRows reports whether the job's versions have different rows. Appends and frozen rows can't be taken back, so they must not.
func (s *spec) changesRows() bool { return s.form != appends && s.freeze == 0 }

// excludedBy returns the value that a version leaves out.
func (s *spec) excludedBy(version int) string {
	if !s.changesRows() {
		version += beyondValues
	}
	return strconv.Itoa(version)
}

// file returns a version of the job's file.
func (s *spec) file(version int) string {
	statements := lists.Map(s.inputs, s.declareInput)
	if s.writer != nil {
		statements = append(statements, s.declareWritten())
	}
	return s.finish(statements, version)
}

// oracleFile returns a file with the rows of a version that reads only the inputs. It has a writer's query in place of its topic.
func (s *spec) oracleFile(version, writersVersion int) string {
	w, whole := s.writer, *s
	whole.defaultForms, whole.shared = false, false
	if s.freeze > 0 {
		whole.freeze, version = 0, version+beyondValues
	}
	if w == nil {
		return whole.file(version)
	}
	whole.regional = false
	whole.script, whole.ttl, whole.writer, whole.form = w.script, w.ttl, nil, upserts
	statements := slices.Concat(lists.Map(w.inputs, whole.declareInput), w.views, []string{fmt.Sprintf("CREATE VIEW %s AS %s", chained, w.query)})
	for i := range statements {
		statements[i] = strings.ReplaceAll(statements[i], excluded, w.excludedBy(writersVersion))
	}
	return whole.finish(statements, version)
}

// asStored returns the job whose oracle has the rows that queries show of one that freezes.
func (s *spec) asStored() *spec {
	stored := *s
	stored.stored = storedTTLs * s.freeze
	return &stored
}

func (s *spec) finish(declarations []string, version int) string {
	statements := slices.Concat(declarations, s.views, s.nativeResult())
	if s.script {
		settings := []string{fmt.Sprintf("SET 'table.exec.source.idle-timeout' = '%.0f s'", s.idleAfter().Seconds())}
		if s.parallelism > 0 {
			settings = append(settings, fmt.Sprintf("SET 'watershed.parallelism' = '%d'", s.parallelism))
		}
		statements = slices.Concat(settings, declarations, s.views, s.scriptResult())
	}
	text := fmt.Sprintf("%s%d\n%s;\n", versionMark, version, strings.Join(statements, ";\n"))
	return strings.ReplaceAll(text, excluded, s.excludedBy(version))
}

// versionOf returns the version of a running job's file.
func versionOf(file string) (version int, err error) {
	_, rest, _ := strings.Cut(file, versionMark)
	if _, err := fmt.Sscanf(rest, "%d", &version); err != nil {
		return 0, fmt.Errorf("the job's file has no version: %w", err)
	}
	return version, nil
}

func scriptOptions(connector, topic string) string {
	return fmt.Sprintf("'connector' = '%s', 'topic' = '%s', 'properties.bootstrap.servers' = 'kafka:9092'", connector, topic)
}

const (
	fromEarliest  = ", 'scan.startup.mode' = 'earliest-offset'"
	upsertFormats = ", 'key.format' = 'json', 'value.format' = 'json'"
)

func (s *spec) declareInput(input string) string {
	watermark := ", WATERMARK FOR ts AS ts - " + s.interval(1)
	if s.script {
		columns, format := "id BIGINT, k STRING, v BIGINT, millis BIGINT, ts AS TO_TIMESTAMP_LTZ(millis, 3)"+watermark, "json"
		if input == prices {
			columns, format = columns+", PRIMARY KEY (k) NOT ENFORCED", "debezium-json"
		}
		return fmt.Sprintf("CREATE TABLE %s (%s) WITH (%s, 'format' = '%s'%s)", input, columns, scriptOptions("kafka", s.topic(input)), format, fromEarliest)
	}
	columns := "id BIGINT, k TEXT, v BIGINT, ts TIMESTAMP" + watermark
	idleAfter := s.idleAfter()
	if s.freeze > 0 { // the records of a partition that was left out could be too late for sinks
		idleAfter = time.Hour
	}
	options := fmt.Sprintf("topic = '%s', format = 'json', time.unit = 'ms', idle_after = '%s'", s.topic(input), idleAfter)
	if input == prices {
		columns, options = columns+", PRIMARY KEY (k)", options+", envelope = 'debezium'"
	}
	return fmt.Sprintf("CREATE TABLE %s (%s) WITH (%s)", input, columns, options)
}

func (s *spec) columnList() string {
	return strings.Join(lists.Map(s.columns, func(c column) string { return c.name + " " + c.kind }), ", ")
}

func (s *spec) primaryKey() string { return ", PRIMARY KEY (" + strings.Join(s.key, ", ") + ")" }

// declareWritten declares the topic of the job's writer.
func (s *spec) declareWritten() string {
	w := s.writer
	columns, options := w.columnList(), fmt.Sprintf("topic = '%s', format = 'json'", w.sinkTopic())
	switch {
	case s.script && w.form == upserts:
		columns, options = columns+w.primaryKey()+" NOT ENFORCED", scriptOptions("upsert-kafka", w.sinkTopic())+upsertFormats
	case s.script:
		options = scriptOptions("kafka", w.sinkTopic()) + ", 'format' = 'json'" + fromEarliest
	case w.form == upserts:
		columns, options = columns+w.primaryKey(), options+", envelope = 'upsert'"
	}
	return fmt.Sprintf("CREATE TABLE %s (%s) WITH (%s)", chained, columns, options)
}

func (s *spec) scriptResult() []string {
	columns, options := s.columnList(), scriptOptions("kafka", s.sinkTopic())+", 'format' = 'json'"
	if s.keyed {
		options += ", 'key.format' = 'json', 'key.fields' = 'k'"
	}
	if s.form == upserts {
		columns, options = columns+s.primaryKey()+" NOT ENFORCED", scriptOptions("upsert-kafka", s.sinkTopic())+upsertFormats
	}
	return []string{fmt.Sprintf("CREATE TABLE %s (%s) WITH (%s)", s.name, columns, options), fmt.Sprintf("INSERT INTO %s %s", s.name, s.query)}
}

func (s *spec) nativeResult() []string {
	options := []string{"keep_event_time = true"}
	if !s.ofInit {
		options = append(options, "retention = 'forever'")
	}
	if s.ttl {
		options = []string{fmt.Sprintf("ttl = '%s'", ttlUnits*s.unit)}
	}
	if s.joinTTL { // queries are compared with all rows
		options = []string{fmt.Sprintf("join.ttl = '%s'", s.unit), "retention = '1d'"}
	}
	if s.freeze > 0 {
		options = []string{fmt.Sprintf("join.ttl = '%.0fs'", s.freeze.Seconds())}
	}
	if s.stored > 0 {
		options = []string{fmt.Sprintf("ttl = '%.0fs'", s.stored.Seconds())}
	}
	if s.parallelism > 0 {
		options = append(options, fmt.Sprint("parallelism = ", s.parallelism))
	}
	if s.partial {
		options = append(options, fmt.Sprintf("emit.unreachable.partial = '%s'", partialAfter))
	}
	switch {
	case s.regional:
		options = append(options, "scope = 'region'")
	case s.form == versioned && s.fromOwner:
		options = append(options, "emit.from = 'owner'")
	}
	declared := ""
	if s.form == upserts {
		declared = " (" + strings.TrimPrefix(s.primaryKey(), ", ") + ")"
	}
	statements := []string{fmt.Sprintf("CREATE MATERIALIZED VIEW %s%s WITH (%s) AS %s", s.name, declared, strings.Join(options, ", "), s.query)}
	for _, sink := range s.sinkOptions() {
		statements = append(statements, fmt.Sprintf("CREATE SINK FROM %s WITH (%s)", s.name, sink))
	}
	return statements
}

// sinkOptions returns those of each sink. With defaultForms they leave out what the defaults choose.
func (s *spec) sinkOptions() []string {
	topic := fmt.Sprintf("kafka.topic = '%s'", s.sinkTopic())
	flat := s.defaultForms && !s.regional // by default
	switch {
	case s.form == appends && (!flat || s.partial):
		topic += ", kafka.form = 'append', kafka.corrections = 'reject'"
	case s.form == appends && (!s.stateless || s.keyed):
		topic += ", kafka.form = 'append'"
	case s.form == versioned:
		topic += ", kafka.form = 'rows'"
	case s.form == upserts && !flat:
		topic += ", kafka.form = 'upsert'"
	}
	if s.keyed {
		topic += ", kafka.key = 'k'"
	}
	if !s.shared {
		return []string{topic}
	}
	folder := fmt.Sprintf("files.target = 'lake', files.path = '%s-jsonl', files.format = 'jsonl', files.every = '1s'", s.name) // as outlet.Folder has it
	if !s.defaultForms {
		folder += ", files.from = 'owner'"
	}
	return []string{topic, folder}
}
