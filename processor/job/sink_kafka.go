package job

import (
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
)

// KafkaKind is the Kind of a KafkaSink, and the name of the outlet that all of them share.
const KafkaKind = "kafka"

// KafkaSink is a topic in the Kafka cluster of the region that sends.
type KafkaSink struct {
	Topic string
	// Format is that of rows. It is zero if the file names none: then they are JSON.
	Format Format `json:",omitempty"`
	// PartitionBy says what chooses a row's partition: "key" or "shard". It is empty if the file names none: then the key does.
	PartitionBy string `json:",omitempty"`
}

// Kind implements Sink.
func (KafkaSink) Kind() string { return KafkaKind }

// Target implements Sink.
func (s KafkaSink) Target() string { return s.Topic }

// Topics returns the topics of the Kafka sinks, in the order of the file.
func (e Emit) Topics() (topics []string) {
	return lists.Map(e.SinksOf(KafkaKind), Sink.Target)
}

// HasSchema reports whether rows are Avro or Protobuf, in Confluent's wire format.
func (s KafkaSink) HasSchema() bool { return s.Format == Avro || s.Format == Protobuf }

// ByShard reports whether each shard writes to the partition of its own number, in time order.
func (s KafkaSink) ByShard() bool { return s.PartitionBy == "shard" }

// TopicsByShard returns those of Topics that need a partition for each shard.
func (e Emit) TopicsByShard() (topics []string) {
	for _, s := range e.Sinks {
		if k, ok := s.(KafkaSink); ok && k.ByShard() {
			topics = append(topics, k.Topic)
		}
	}
	return topics
}

// What a job pins whose Kafka sinks have a format, or a partition_by.
const kafkaFormatPin, kafkaPartitionPin = SinkPin + "kafka.format", SinkPin + "kafka.partition_by"

func (p *parser) kafkaSink(n *yaml.Node, what string) Sink {
	m := p.Fields(n, what, "topic", "format", "partition_by")
	s := KafkaSink{Topic: p.writtenTopic(n, m, what)}
	s.Format = Format(slices.Index(formatNames, p.choice(m["format"], what+".format", "json", "avro", "protobuf")))
	s.PartitionBy = p.choice(m["partition_by"], what+".partition_by", "key", "shard")
	if f := m["format"]; s.HasSchema() {
		p.checkSchemaNames(f.Value, s.Format)
	}
	if s.Topic == "" {
		return nil
	}
	return s
}

var notInSchemaName = regexp.MustCompile(`[^A-Za-z0-9_]`)

// SchemaName returns the name of a row's member in Avro and Protobuf, which allow only letters, digits and _, and no digit at first.
func SchemaName(name string) string {
	if name = notInSchemaName.ReplaceAllString(name, "_"); name == "" || name[0] <= '9' {
		return "_" + name
	}
	return name
}

func (p *parser) checkSchemaNames(at *yaml.Node, format Format) {
	const expected = "names that differ in their letters or digits"
	for _, names := range p.job.schemaMembers() {
		for name, earlier := range alike(names, SchemaName) {
			p.Fail(at, expected, "%q and %q are both %s in a schema", earlier, name, SchemaName(name))
		}
		for name, earlier := range alike(names, protobufJSONName) {
			if format == Protobuf {
				p.unfit(at, expected, "%q and %q both have the JSON name %q in Protobuf, so no consumer could compile the schema", earlier, name, protobufJSONName(name))
			}
		}
	}
}
