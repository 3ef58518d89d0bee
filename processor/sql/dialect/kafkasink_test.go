package dialect_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sql/dialect"
)

func TestTheOptionsOfKafkasRecordsAreFollowedOrRefused(t *testing.T) {
	table := func(options string) string {
		return preludes["flink"] + "CREATE TABLE sent (id BIGINT) WITH ('connector' = 'kafka', 'topic' = 'sent', " + options + "); INSERT INTO sent SELECT id FROM orders"
	}
	sink := func(options string) string {
		return preludes["risingwave"] + "CREATE SINK sent AS SELECT id FROM orders WITH (connector = 'kafka', topic = 'sent', primary_key = 'id', " + options + ") FORMAT PLAIN ENCODE JSON"
	}
	const (
		keyed     = "'key.format' = 'json', 'key.fields' = 'id', "
		avro      = "'format' = 'avro-confluent', "
		record    = `{"type": "record", "name": "Order",` + "\n" + `"fields": [{"name": "id", "type": "long"}]}`
		spreading = "'properties.partitioner.class' = 'org.apache.kafka.clients.producer.RoundRobinPartitioner'"
		dropping  = "'json.map-null-key.mode' = 'DROP'"
	)
	ignoredOption := regexp.MustCompile(`ignored: [\w-]+\.`)
	withMap := strings.NewReplacer("(id BIGINT)", "(m MAP<STRING, INT>)", "SELECT id", "SELECT MAP[shopId, n]")
	for _, c := range []struct{ script, follows, refuses string }{
		{script: table("'sink.partitioner' = 'round-robin', 'json.encode.decimal-as-plain-number' = 'true', " + dropping + ", " + spreading), follows: "kafka.times = 'sql', kafka.corrections = 'reject')"},
		{script: table("'sink.partitioner' = 'fixed'"), follows: "kafka.partitioner = 'first'"},
		{script: table("'value.json.encode.ignore-null-fields' = 'true'"), follows: "kafka.json_style = 'omit_nulls'"},
		{script: table(keyed + "'key.json.encode.decimal-as-plain-number' = 'false'"), follows: "kafka.key_json_style = 'short_decimals'"},
		{script: table(avro + "'avro-confluent.subject' = 'shop.Order'"), follows: "kafka.subject = 'shop.Order'"},
		{script: table(avro + "'avro-confluent.schema' = '" + record + "'"), follows: "kafka.avro_schema = "},
		{script: sink("properties.partitioner = 'consistent_random'"), follows: "kafka.partitioner = 'crc32'"},

		{script: table("'sink.partitioner' = 'fixed', 'sink.parallelism' = '3'"), refuses: "sink.parallelism of 1"},
		{script: table("'sink.partitioner' = 'shop.ByTown'"), refuses: `sink.partitioner "shop.ByTown"`},
		{script: table(keyed + spreading), refuses: "properties.partitioner.class"},
		{script: table(keyed + "'properties.partitioner.ignore.keys' = 'true'"), refuses: "ignore.keys"},
		{script: table("'json.encode.novelty' = 'true'"), refuses: "json.encode.novelty"},
		{script: withMap.Replace(table(dropping)), refuses: "map-null-key.mode"},
		{script: table(avro + "'avro-confluent.schema' = '" + strings.Replace(record, "long", "string", 1) + "'"), refuses: "the field id is string, and its column is bigint"},
		{script: sink("properties.partitioner = 'fnv1a'"), refuses: "fnv1a"},
		{script: sink("schema.registry.name.strategy = 'record_name_strategy'"), refuses: "record_name_strategy"},
	} {
		files, _, err := open(c.script)
		if c.refuses != "" {
			if !strings.Contains(fmt.Sprint(err), c.refuses) {
				t.Errorf("the error is %v, want %s", err, c.refuses)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", c.follows, err)
		}
		checkTwins(t, c.script, files)
		if got, _ := dialect.Translate(c.script); !strings.Contains(got.String(), c.follows) || ignoredOption.MatchString(fmt.Sprint(got.Report)) {
			t.Errorf("want %s, and nothing ignored:\n%s%v", c.follows, got, got.Report)
		}
	}
}
