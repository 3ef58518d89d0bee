package sinks

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/sqltype"
)

// KafkaKind is the Kind of a KafkaSink, and the name of the outlet that all of them share.
const KafkaKind = "kafka"

var kafka = &Kind{
	Name:          KafkaKind,
	parse:         parseKafka,
	Transactional: true,
	Readable:      true,
	BlocksReaders: true,
	Watched:       true,
	SharesOutlet:  true,
	ForFolds:      KafkaKind,

	TakesEachChange: true,
}

// KafkaSink is a topic in the Kafka cluster of the region that sends.
type KafkaSink struct {
	Topic string
	// Format is that of rows. It is zero if the file names none: then they are JSON.
	Format recordformat.Format `json:",omitempty"`
	// PartitionBy says what chooses a row's partition: "key" or "shard". It is empty if the file names none: then the key does.
	PartitionBy string `json:",omitempty"`
	// Flat is nil, unless the file names a form.
	Flat *Flat `json:",omitempty"`
}

// HasHashedKeys reports whether a sink is a flat KafkaSink whose keys don't continue those that its topic already has.
func HasHashedKeys(s Sink) bool {
	topic, is := s.(KafkaSink)
	return is && topic.Flat != nil && !topic.Flat.InheritsKeys()
}

// Kind implements Sink.
func (KafkaSink) Kind() string { return KafkaKind }

// Target implements Sink.
func (s KafkaSink) Target() string { return s.Topic }

// HasSchema reports whether rows are Avro or Protobuf, in Confluent's wire format.
func (s KafkaSink) HasSchema() bool {
	return s.Format == recordformat.Avro || s.Format == recordformat.Protobuf
}

// ByShard reports whether each shard writes to the partition of its own number, in time order.
func (s KafkaSink) ByShard() bool { return s.PartitionBy == "shard" }

func (s KafkaSink) traits() Traits {
	t := Traits{TakesFold: !s.HasSchema(), Ordered: s.ByShard(), NeedsRegistry: s.HasSchema(), Topic: s.Topic}
	if s.Flat != nil {
		t.Flat = s.Flat
		t.TakesFold = false
		t.Once = s.Flat.RejectsCorrections
		t.SkipsUnchanged = s.Flat.Upsert
		t.NeedsRegistry = t.NeedsRegistry || s.Flat.KeyFormat == "avro"
	}
	return t
}

func (s KafkaSink) overlap(sink Sink, _ func(Sink) string) Overlap {
	if other, ok := sink.(KafkaSink); !ok || s.Topic != other.Topic {
		return Overlap{}
	}
	return Overlap{Topic: s.Topic, Text: "topic " + s.Topic + ": only the header job tells their rows apart, and compaction keeps one job's row of a key; give it a topic of its own"}
}

func (s KafkaSink) nameWarnings(j *Job) (list []string) {
	if s.Flat != nil && s.Flat.RejectsCorrections && j.Changes {
		return []string{"topic " + s.Topic + " rejects corrections, and the job's rows change: it gets only the first version of each; " +
			"the form upsert gets all of them"}
	}
	if s.Flat != nil && !s.Flat.Upsert && j.Changes {
		return []string{"topic " + s.Topic + " has the form append, and the job's rows change: it gets each version as one more record, " +
			"and no deletes; the form upsert has keys and tombstones"}
	}
	if s.Format != recordformat.Protobuf {
		return nil
	}
	for _, names := range schemaMembers(j) {
		list = append(list, warnAlike(names, func(name string) string { return strings.ToLower(protobufJSONName(name)) },
			"the Protobuf fields %q and %q differ only in letter case and _, so older compilers refuse the schema")...)
	}
	return list
}

func parseKafka(f Field, j *Job) described {
	m := f.Fields(append([]string{"topic", "format", "partition_by", "form"}, flatTopicFields...)...)
	s := KafkaSink{Topic: m["topic"].Topic()}
	s.Format = recordformat.Format(slices.Index(recordformat.Names, m["format"].Choice("json", "avro", "protobuf")))
	s.PartitionBy = m["partition_by"].Choice("key", "shard")
	s.Flat = parseFlat(m, j, []string{"append", "upsert"}, flatTopicFields...)
	if s.Flat != nil {
		s.parseEncoding(m, j)
		s.parseCorrections(m["corrections"], j)
	} else if s.HasSchema() {
		s.checkSchemaNames(m["format"], j)
	}
	if s.Topic == "" {
		return nil
	}
	return s
}

// flatTopicFields are the fields that need a form.
var flatTopicFields = []string{"columns", "key", "key_format", "omit_key", "timestamp", "times", "key_times", "decimals", "json_columns",
	"partitioner", "json_style", "key_json_style", "subject", "key_subject", "avro_schema", "key_avro_schema", "corrections"}

// parseEncoding reads how flat rows become records.
func (s KafkaSink) parseEncoding(m map[string]Field, j *Job) {
	f := s.Flat
	f.KeyFormat = cmp.Or(m["key_format"].Choice("json", "avro", "text", "raw"), recordformat.Names[s.Format], "json")
	f.parseTimestamp(m["timestamp"])
	f.OmitKey = m["omit_key"].Flag()
	f.Times = cmp.Or(m["times"].Choice("iso", "sql", "numbers"), "iso")
	f.KeyTimes = cmp.Or(m["key_times"].Choice("iso", "sql", "numbers"), f.Times)
	f.TextDecimals = m["decimals"].Choice("number", "text") == "text"
	s.parseJSONColumns(m["json_columns"], j)
	f.Partitioner = m["partitioner"].Choice(Partitioners...)
	f.inherits = !j.HashedKeys
	if f.Columns != nil {
		f.KeyEncoding = parseEncodingOf(m, "key_", f.KeyFormat, f.Key)
		f.ValueEncoding = parseEncodingOf(m, "", cmp.Or(recordformat.Names[s.Format], "json"), f.Values())
	}
	switch {
	case f.Partitioner != "" && s.ByShard():
		m["partitioner"].Fail("only one of the two", "a partitioner can't go with partition_by: shard")
	case s.Format == recordformat.Protobuf:
		m["format"].Fail("json or avro", "flat rows can't be Protobuf")
	case f.Upsert && !j.EveryRegion:
		m["form"].Fail("every-region as emit.from, or as the sink's from", "upserts can't come from the owner alone: the topics of two regions have no last record in common")
	case f.Upsert && s.ByShard():
		m["partition_by"].Fail("key", "upserts can't be partitioned by shard: a split would move keys")
	case f.Columns == nil || f.KeyFormat == "json" || f.KeyFormat == "avro":
	case len(f.Key) != 1:
		m["key_format"].Fail("a key of one column", "a key of %d columns can't be %s", len(f.Key), f.KeyFormat)
	case f.KeyFormat == "raw" && f.Key[0].Kind != sqltype.Text && f.Key[0].Kind != sqltype.Int:
		m["key_format"].Fail("text, int or bigint", "a raw key can't be %s", f.Key[0].TypeName())
	case f.Key[0].Kind == sqltype.Any:
		m["key_format"].Fail("its type among the sink's columns", `as a text, the key %s could not tell 7 from "7"`, f.Key[0].Name)
	}
	if s.HasSchema() {
		checkAvro(m["form"], f.Values())
	}
	if f.KeyFormat == "avro" && (f.OmitKey || !s.HasSchema()) {
		checkAvro(m["form"], f.Key)
	}
}

// parseJSONColumns reads whether a record's value has its columns of JSON as they are.
func (s KafkaSink) parseJSONColumns(f Field, j *Job) {
	if !f.Given() {
		s.Flat.Documents = !j.TextJSON && !s.HasSchema() && slices.ContainsFunc(s.Flat.Values(), FlatColumn.HasJSON)
		return
	}
	s.Flat.Documents = f.Choice(JSONAsText, JSONAsDocument) == JSONAsDocument
	if s.Flat.Documents && s.HasSchema() {
		f.Fail("text, or the format json", "Avro has no type for documents")
	}
}

// parseCorrections reads what a topic of appends does when a row that it has changes.
func (s KafkaSink) parseCorrections(f Field, j *Job) {
	s.Flat.RejectsCorrections = f.Choice("append", "reject") == "reject"
	switch {
	case !f.Given():
	case s.Flat.Upsert:
		f.FailAtName("the form append beside it", "%s is only for appends: an upsert replaces the row that it corrects", f.Path())
	case s.Flat.RejectsCorrections && !j.EveryRegion:
		f.Fail("every-region as emit.from, or as the sink's from", "a row can't be appended once by the owner alone: the next owner writes to another topic")
	}
}

// checkAvro checks that columns can be the fields of a record in Avro.
func checkAvro(at Field, columns []FlatColumn) {
	for name, earlier := range alike(namesOf(columns), SchemaName) {
		at.Fail("names that differ in their letters or digits", "%q and %q are both %s in a schema", earlier, name, SchemaName(name))
	}
	for _, c := range columns {
		if c.Kind == sqltype.Any || (c.Kind == sqltype.Decimal && c.Digits == 0) {
			at.Fail("a declared one, such as bigint or decimal(12,2), or a decimal with fixed places, such as round(avg(n), 2)", "Avro needs to know the type of the column %q", c.Name)
		}
		checkAvro(at, c.Parts)
	}
}

func (s KafkaSink) checkSchemaNames(f Field, j *Job) {
	const expected = "names that differ in their letters or digits"
	for _, names := range schemaMembers(j) {
		for name, earlier := range alike(names, SchemaName) {
			f.Fail(expected, "%q and %q are both %s in a schema", earlier, name, SchemaName(name))
		}
		for name, earlier := range alike(names, protobufJSONName) {
			if s.Format == recordformat.Protobuf {
				f.Unfit(expected, "%q and %q both have the JSON name %q in Protobuf, so no consumer could compile the schema", earlier, name, protobufJSONName(name))
			}
		}
	}
}

// schemaMembers returns the names in each record of a row's schema: the key's and the row's.
func schemaMembers(j *Job) [][]string { return [][]string{j.Keys, slices.Concat(j.Members, j.Values)} }

var notInSchemaName = regexp.MustCompile(`[^A-Za-z0-9_]`)

// SchemaName returns the name of a row's member in Avro and Protobuf, which allow only letters, digits and _, and no digit at first.
func SchemaName(name string) string {
	if name = notInSchemaName.ReplaceAllString(name, "_"); name == "" || name[0] <= '9' {
		return "_" + name
	}
	return name
}

// protobufJSONName returns the name that Protobuf derives for a member in JSON. Its compilers refuse a message with one of them twice.
func protobufJSONName(name string) string {
	words := strings.Split(SchemaName(name), "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

// OfSideOutput returns the sink that writes rows to the topic of a side output.
func OfSideOutput(topic string) Sink { return KafkaSink{Topic: topic} }
