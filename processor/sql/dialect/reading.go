package dialect

import (
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// reading is how a source's connector reads its topics.
type reading struct {
	topics   []sql.Name   // a captured table has one without a name
	options  []sql.Option // without the topic
	format   string       // json, csv, avro, protobuf or raw
	changes  string       // upsert or debezium; "" for events
	numbered bool         // without a primary key, its rows have their numbers as one
	written  bool         // it has no connector, and INSERT writes it

	reader      recordformat.Reader // of its values; "" if Watershed's own does
	skipsErrors bool                // Flink's JSON gives null for a field that it can't read
	lenientCSV  bool                // Flink's CSV gives null for a field that it can't read
	keepsEmpty  bool                // an empty field of CSV is an empty text
	nullText    string              // what else stands for null there

	idleTimeout *sql.Literal // the table's own; nil without

	keyFormat string
	keyFields []sql.Name // the columns that only the record's key has
	keyPrefix string
	framedKey bool   // it begins with the id of its schema, and its fields are the primary key
	keeps     string // of RisingWave's rows with one primary key: overwrite for the last, else the first

	// impliedGroup is where Flink's default makes the source begin at the offsets of its consumer group; nil otherwise.
	impliedGroup *sql.Literal

	latest *sql.Literal // the option that says to begin at the end; nil without
	since  *sql.Literal // the least timestamp of a record, in milliseconds; nil without
}

const isolationLevel = "properties.isolation.level"

// sourceAdvice has what to do instead of a connector.
func sourceAdvice(connector string) string {
	switch {
	case readsDatabase(connector):
		return "a topic into which Debezium writes the table's changes, and --redirect-sources PREFIX: every region must read the same log"
	case connector == "datagen" || connector == "faker":
		return "the connector kafka; `watershed run --input` and `watershed produce` take records from files"
	}
	return "the connector kafka or upsert-kafka"
}

func (o *options) reading() (r reading) {
	connector := o.connector()
	if o.changesIn != "" && readsDatabase(connector.Text) {
		return o.redirectFrom(connector)
	}
	if o.table.Upstream != nil {
		connector = o.followUpstream()
	}
	if o.table.Upstream != nil && cdcConnectors[connector.Text].kind == "" {
		refuse(o.table.Upstream, sourceAdvice("cdc"), "a table from the log of another database than PostgreSQL or MySQL is not supported")
	}
	switch connector.Text {
	case postgresCDC, mysqlCDC:
		return o.capture(connector)
	case "jdbc":
		return o.jdbcTable()
	case "filesystem":
		return o.flinkFiles()
	case "s3", "s3_v2", "gcs", "posix_fs":
		return o.risingWaveFiles(connector)
	case "kafka", "upsert-kafka":
	case "":
		if o.isWritten() {
			return o.writtenTable()
		}
		refuse(connector, "the connector kafka, and a topic that has its rows; or --redirect-sources PREFIX, for a topic of Debezium", "%s has no connector", strict.Shorten(o.table.Name.Written))
	default:
		refuse(connector, sourceAdvice(connector.Text), "the connector %q is not supported for a source", strict.Shorten(connector.Text))
	}
	r.topics = split(o.topic())
	if o.isFlink() {
		o.flinkFormat(&r, connector.Text == "upsert-kafka")
	} else {
		o.risingWaveFormat(&r)
	}
	if r.changes != "" {
		o.set("envelope", r.changes)
	}
	// Digits that could be base64 would else be mistyped, and so null.
	nullsUpserts := r.changes == "upsert" && (r.skipsErrors || !o.isFlink())
	if r.format == "json" && (r.changes == "debezium" || nullsUpserts) {
		o.set("decimals", "text")
	}
	if r.changes != "" && len(r.topics) > 1 {
		refuse(r.topics[0], "one topic", "a table of changes in several topics is not supported")
	}
	if r.changes == "upsert" {
		o.set("copy", r.topics[0].Text+".copy")
	}
	o.startup(&r)
	if o.has(tableIdleTimeout) {
		r.idleTimeout = o.take(tableIdleTimeout)
	}
	if o.has(isolationLevel) {
		if level := o.take(isolationLevel); !strings.EqualFold(level.Text, "read_committed") {
			o.note(level, "replaced: this isolation level by read_committed. Records of aborted transactions are never read")
		}
	}
	o.refuseEffective(ofSources)
	r.options = o.finish(operational)
	if copied, ok := lists.Find(r.options, func(o sql.Option) bool { return nameOf(o) == "copy" }); ok {
		o.note(r.topics[0], "replaced: this topic, which may be compacted, by a copy that Watershed keeps in %s", strict.Shorten(copied.Value.Text))
	}
	return r
}

func (o *options) flinkFormat(r *reading, upserts bool) {
	formats := []string{"", "json", "avro-confluent", "csv", "raw", "debezium-json", "debezium-avro-confluent", "avro", "protobuf"}
	written := o.oneOf(formats, "format", "value.format", "format.type")
	plain, debezium := strings.CutPrefix(written, "debezium-")
	r.format = strings.TrimSuffix(plain, "-confluent")
	o.setFormat(r.format)
	switch plain {
	case "json":
		isoTimes := o.oneOf([]string{"sql", "iso-8601"}, ofValue(written+".timestamp-format.standard")...) != "sql"
		o.take(ofValue(written + ".schema-include")...)
		r.skipsErrors = o.isSet(ofValue(written + ".ignore-parse-errors")...)
		o.requireFields(r, debezium || upserts)
		if r.skipsErrors {
			o.readAs(r, flinkReader(isoTimes))
		} else {
			o.set("mistyped", "convert")
		}
	case "csv":
		o.flinkCSV(r)
	case "avro", "protobuf":
		o.requireSchema(plain)
	}
	if debezium {
		r.changes = "debezium"
	} else if upserts {
		r.changes = "upsert"
	}

	fields := split(o.take("key.fields"))
	r.keyPrefix = o.take("key.fields-prefix").Text
	if upserts {
		fields = o.table.Key
	}
	// With ALL, Flink has the value's field in each column.
	if o.oneOf([]string{"all", "except_key"}, "value.fields-include") == "except_key" || upserts {
		r.keyFields = fields
		r.keyFormat = strings.TrimSuffix(o.oneOf([]string{"json", "avro-confluent", "raw", "csv"}, "key.format"), "-confluent")
		o.setKeyFormat(r)
	}
	o.take("key.format")
	o.requireDefault("utf-8", "key.raw.charset")
	o.requireDefault("utf-8", ofValue("raw.charset")...)
}

// requireFields follows json.fail-on-missing-field. Flink itself refuses it together with json.ignore-parse-errors.
func (o *options) requireFields(r *reading, changes bool) {
	names := ofValue("json.fail-on-missing-field")
	if changes || r.skipsErrors {
		o.requireDefault("false", names...)
	} else if o.isSet(names...) {
		o.set("read_as.missing", "invalid")
	}
}

func flinkReader(isoTimes bool) recordformat.Reader {
	if isoTimes {
		return recordformat.FlinkISO
	}
	return recordformat.Flink
}

// readAs has JSON read by an engine that gives null for what it can't read.
func (o *options) readAs(r *reading, reader recordformat.Reader) {
	if slices.ContainsFunc(o.left, says(ownPrefix+"mistyped", "null")) {
		o.note(o.take(ownPrefix+"mistyped"), "ignored: %smistyped. A field is null already where %s can't read it", ownPrefix, o.Engine)
	}
	r.reader = reader
	o.set("mistyped", "convert")
	o.set("read_as.value", string(reader))
}

func (o *options) setFormat(format string) {
	switch format {
	case "":
		refuse(o.table.Name, "one such as JSON", "%s has no format", strict.Shorten(o.table.Name.Written))
	case "raw":
		o.set("format", "json")
	default:
		o.set("format", format)
	}
}

// requireSchema checks that the script names a file for records that have no schema of their own.
func (o *options) requireSchema(format string) {
	o.take(append(ofValue("protobuf.message-class-name"), "schema.location")...)
	if !o.has(ownPrefix + "schema") {
		refuse(o.table.Name, "the option 'watershed.schema' = 'FILE', beside the script", "the format %s without a registry needs its schema", format)
	}
}

func (o *options) setKeyFormat(r *reading) {
	if r.keyFormat == "json" && o.isSet("key.json.ignore-parse-errors") {
		o.set("read_as.key", string(flinkReader(o.oneOf([]string{"sql", "iso-8601"}, "key.json.timestamp-format.standard") != "sql")))
	}
	if r.keyFormat == "json" || r.keyFormat == "avro" {
		if r.keyFormat != r.format || r.changes != "upsert" {
			o.set("key_format", r.keyFormat)
		}
		return
	}
	if len(r.keyFields) != 1 {
		refuse(o.table.Name, "one column, or the key.format json", "a key in the format %s has %d columns", r.keyFormat, len(r.keyFields))
	}
	def, _ := lists.Find(o.table.Columns, func(def sql.ColumnDef) bool { return def.Name.Written == r.keyFields[0].Written })
	switch t, _ := scalar.TypeOf(bytesAsText(def.Type)); {
	case t.Kind == sqltype.Int && r.keyFormat == "raw":
		o.requireDefault("big-endian", "key.raw.endianness")
		o.set("key_format", "int")
	case t.Kind == sqltype.Int || (t.Base() == sqltype.Text && r.keyFormat == "raw"):
		o.set("key_format", "text")
	default:
		refuse(r.keyFields[0], "a raw STRING, or an integer", "this key in the format %s is not supported", r.keyFormat)
	}
}

func (o *options) flinkCSV(r *reading) {
	if separator := o.take(ofValue("csv.field-delimiter")...); separator.Text != "" {
		o.setFrom("csv.separator", text(separator, strings.ReplaceAll(separator.Text, `\t`, "\t")))
	}
	hasNull := o.has(ofValue("csv.null-literal")...)
	r.nullText = o.take(ofValue("csv.null-literal")...).Text
	r.keepsEmpty = !hasNull || r.nullText != ""
	if o.isSet(ofValue("csv.ignore-parse-errors")...) {
		r.lenientCSV = true
		o.note(o.table.Name, "replaced: csv.ignore-parse-errors for a line with too few or too many fields. It is counted as invalid, and left out")
	}
	o.requireDefault("false", ofValue("csv.allow-comments")...)
}

func (o *options) risingWaveFormat(r *reading) {
	r.changes = strings.TrimPrefix(o.oneOf([]string{"plain", "upsert", "debezium"}, "FORMAT"), "plain")
	r.format = strings.Replace(o.oneOf([]string{"", "json", "avro", "protobuf", "csv", "bytes"}, "ENCODE"), "bytes", "raw", 1)
	r.keeps = o.oneOf([]string{"overwrite", "ignore", "nothing"}, "ON CONFLICT")
	if o.table.AppendOnly {
		r.keeps = "nothing"
	}
	o.setFormat(r.format)
	registry := o.has("schema.registry")
	switch r.format {
	case "json":
		reader := recordformat.RisingWave
		if r.changes == "debezium" {
			reader = recordformat.RisingWaveDebezium
		}
		o.readAs(r, reader)
		if r.reader != "" && r.changes != "" {
			o.set("read_as.key", string(reader))
		}
		switch mode := o.oneOf([]string{"guess_number_unit", "utc_string", "utc_without_suffix", "milli", "micro"}, "timestamptz.handling.mode"); {
		case r.reader != "" && mode != "guess_number_unit":
			o.set("read_as.instants", mode)
		case mode == "milli":
			o.set("time.unit", "ms")
		case mode == "micro":
			o.set("time.unit", "us")
		}
		if registry {
			o.set("framing", "confluent")
		}
	case "csv":
		o.requireDefault("true", "without_header")
		if separator := o.take("delimiter"); separator.Text != "" {
			o.setFrom("csv.separator", separator)
		}
	case "avro", "protobuf":
		if !registry {
			o.requireSchema(r.format)
		}
	}
	if whole, ok := lists.Find(o.table.Columns, func(def sql.ColumnDef) bool { return def.Metadata != nil && def.Metadata.Text == "key" }); ok {
		r.framedKey = registry && r.changes == "upsert" && !slices.ContainsFunc(o.table.Key, func(n sql.Name) bool { return n.Text == whole.Name.Text })
		if !r.framedKey {
			o.set("key_format", "text")
		}
	}
	if r.changes != "" && r.keeps != "overwrite" {
		refuse(o.table.Name, "ON CONFLICT OVERWRITE", "a table of changes that keeps its first rows is not supported")
	}
}

// startup reads where the connector begins.
func (o *options) startup(r *reading) {
	o.requireDefault("unbounded", "scan.bounded.mode")
	mode := o.take("scan.startup.mode", "connector.startup-mode", "kafka.scan.startup.mode")
	since := o.take("scan.startup.timestamp-millis", "scan.startup.timestamp.millis", "scan.startup.timestamp_millis")
	name := strings.TrimSuffix(strings.ToLower(mode.Text), "-offset")
	switch {
	case name == "timestamp" || (!o.isFlink() && since.Text != ""):
		if _, err := strconv.ParseUint(since.Text, 10, 63); err != nil {
			refuse(since, "milliseconds since 1970", "the startup has no timestamp")
		}
		if r.changes != "" {
			refuse(since, "the earliest offset", "a table of changes is read from its first record")
		}
		r.since = &sql.Literal{Pos: since.Pos, Kind: sql.Number, Text: since.Text}
	case name == "earliest" || (name == "" && (!o.isFlink() || r.changes == "upsert")):
	case (name == "latest" || name == "group-offsets") && r.changes != "":
		o.noteWholeTable(mode)
	case name == "group-offsets" && o.has(groupID...):
		o.startAtGroup(mode)
	case name == "" && r.changes == "" && o.has(groupID...):
		r.impliedGroup = mode
		o.startAtGroup(mode)
	case name == "" || name == "group-offsets":
		o.noteFirstRecord(mode)
	case name == "latest" && r.changes != "":
		o.note(mode, "replaced: the start at the latest offset. A table of changes is read from its first record")
	case name == "latest":
		r.latest = mode
	default:
		refuse(mode, "the earliest or latest offset, or a timestamp: offsets differ between regions", "the startup mode %q is not supported", strict.Shorten(mode.Text))
	}
	o.startAtOffsets(r)
}
