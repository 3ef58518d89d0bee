package dialect

import (
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// kafkaRecords follows or refuses the options of a Kafka sink that choose the bytes and partitions of records. The sink's form, key
// and formats are translated before. An engine's defaults set nothing: keys follow those that the topic already has.
func (o *options) kafkaRecords() {
	keyed := o.translated("kafka.form") == "upsert" || o.translated("kafka.key") != ""
	if o.isFlink() {
		o.flinkPartitioner(keyed)
		o.flinkEncodings(keyed)
	} else {
		o.risingWaveRecords(keyed)
	}
}

// translated returns the value of one of Watershed's options, or "".
func (o *options) translated(name string) string {
	if i := slices.IndexFunc(o.native, func(option sql.Option) bool { return nameOf(option) == name }); i >= 0 {
		return o.native[i].Value.Text
	}
	return ""
}

const ownPartitioner = "none, or the option watershed.kafka.partitioner with murmur2, crc32 or first"

// Of the partitioners of Kafka's Java client, the first hashes keys. The others spread all records, as it spreads those without a key.
const defaultPartitioner = "org.apache.kafka.clients.producer.internals.DefaultPartitioner"

var spreadingPartitioners = []string{"org.apache.kafka.clients.producer.RoundRobinPartitioner", "org.apache.kafka.clients.producer.UniformStickyPartitioner"}

func (o *options) flinkPartitioner(keyed bool) {
	switch p := o.take("sink.partitioner", "connector.sink-partitioner"); strings.ToLower(p.Text) {
	case "", "default", "round-robin": // both leave the choice to Kafka's client
	case "fixed":
		if n := o.take("sink.parallelism"); n.Text != "" && n.Text != "1" {
			refuse(p, ownPartitioner, "sink.partitioner fixed is supported only with a sink.parallelism of 1")
		}
		o.setFrom("kafka.partitioner", text(p, "first"))
		o.note(p, "replaced: a partition for each of Flink's subtasks by partition 0, as with a parallelism of 1")
	default:
		refuse(p, ownPartitioner, "sink.partitioner %q is not supported", strict.Shorten(p.Text))
	}
	class := o.take("properties.partitioner.class", "connector.properties.partitioner.class")
	if class.Text != "" && class.Text != defaultPartitioner && (keyed || !slices.Contains(spreadingPartitioners, class.Text)) {
		refuse(class, ownPartitioner, "properties.partitioner.class %q is not supported", strict.Shorten(class.Text))
	}
	if ignores := o.take("properties.partitioner.ignore.keys"); keyed && strings.EqualFold(ignores.Text, "true") {
		refuse(ignores, ownPartitioner, "properties.partitioner.ignore.keys is not supported for records with a key")
	}
}

// recordPart names the options for the keys or the values of records.
type recordPart struct {
	flink   []string // the prefixes of Flink's names
	own     string   // and that of Watershed's
	subject string   // what the default subject has after the topic
}

var (
	recordKeys   = recordPart{[]string{"key."}, "kafka.key_", "-key"}
	recordValues = recordPart{[]string{"", "value."}, "kafka.", "-value"}
)

func (p recordPart) names(names ...string) (all []string) {
	for _, prefix := range p.flink {
		for _, name := range names {
			all = append(all, prefix+name)
		}
	}
	return all
}

// encodingOption matches what may change the bytes of records. registryAccess matches those of them that only say how to reach a registry.
var (
	encodingOption = regexp.MustCompile(`^((key|value)\.)?(json\.encode|avro-confluent)\.`)
	registryAccess = regexp.MustCompile(`avro-confluent\.(schema-registry\.)?(url|ssl|basic-auth|bearer-auth|properties)\b`)
)

func (o *options) flinkEncodings(keyed bool) {
	format := o.translated("kafka.format")
	o.flinkEncoding(recordValues, format)
	if own := o.translated("kafka.key_format"); own != "" {
		format = own
	}
	if keyed {
		o.flinkEncoding(recordKeys, format)
	}
	for _, left := range o.left {
		if name := nameOf(left); encodingOption.MatchString(name) && !registryAccess.MatchString(name) {
			refuse(left, "none that may change records; remove it if it does not", "the option %q is not supported in this sink", settingName.FindString(name))
		}
	}
}

func (o *options) flinkEncoding(p recordPart, format string) {
	switch format {
	case "", "json":
		o.flinkJSON(p)
	case "avro":
		o.flinkAvro(p)
	}
}

func (o *options) flinkJSON(p recordPart) {
	var styles []string
	if o.isSet(p.names("json.encode.ignore-null-fields")...) {
		styles = append(styles, "omit_nulls")
	}
	if o.oneOf([]string{"true", "false"}, p.names("json.encode.decimal-as-plain-number")...) == "false" {
		styles = append(styles, "short_decimals")
	}
	if styles != nil {
		o.set(p.own+"json_style", strings.Join(styles, ", "))
	}
	o.take(p.names("json.map-null-key.literal")...)
	mode := o.take(p.names("json.map-null-key.mode")...)
	if mode.Text != "" && !strings.EqualFold(mode.Text, "fail") && slices.ContainsFunc(o.statements, buildsMap) {
		refuse(mode, "FAIL, and COALESCE around keys that may be null", "json.map-null-key.mode %q is not supported beside MAP[...]", strict.Shorten(mode.Text))
	}
}

var mapConstructor = regexp.MustCompile(`(?i)\bmap ?[\[(]`)

// buildsMap reports whether a statement may give a map a null key. The maps of topics have none.
func buildsMap(s sql.Statement) bool {
	_, isView := s.(*sql.CreateView)
	return isView && mapConstructor.MatchString(sql.Format(s))
}

func (o *options) flinkAvro(p recordPart) {
	subject := o.take(p.names("avro-confluent.subject", "avro-confluent.schema-registry.subject")...)
	if subject.Text != "" && subject.Text != o.translated("kafka.topic")+p.subject {
		o.setFrom(p.own+"subject", subject)
	}
	if schema := o.take(p.names("avro-confluent.schema", "avro-confluent.schema-registry.schema")...); schema.Text != "" {
		o.setFrom(p.own+"avro_schema", schema)
	}
}

// librdkafkaPartitioners has Watershed's name for those that it has.
var librdkafkaPartitioners = map[string]string{"consistent": "crc32", "consistent_random": "crc32", "murmur2": "murmur2", "murmur2_random": "murmur2"}

func (o *options) risingWaveRecords(keyed bool) {
	p := o.take("properties.partitioner")
	switch own := librdkafkaPartitioners[p.Text]; {
	case p.Text == "" || (!keyed && strings.HasSuffix(p.Text, "random")):
	case keyed && own != "":
		o.setFrom("kafka.partitioner", text(p, own))
	default:
		refuse(p, ownPartitioner, "properties.partitioner %q is not supported", strict.Shorten(p.Text))
	}
	if s := o.take("schema.registry.name.strategy"); s.Text != "" && !strings.EqualFold(s.Text, "topic_name_strategy") {
		refuse(s, "the options watershed.kafka.subject and watershed.kafka.avro_schema", "schema.registry.name.strategy %q is not supported", strict.Shorten(s.Text))
	}
}
