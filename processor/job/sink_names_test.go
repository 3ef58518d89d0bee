package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestNamesThatATargetCannotTakeAreRefusedAndStillParse(t *testing.T) {
	for _, c := range [][3]string{
		{"xmin", "{postgres: {target: db, table: t}}", `f.yaml:1:161: emit.sinks[0].postgres can't have a column "xmin"`},
		{"ctid", "{postgres: {target: db, table: t}}", `can't have a column "ctid"`},
		{"XMIN, oid", "{postgres: {target: db, table: t}}", "<nil>"},
		{"xmin", "{files: {target: lake}}", "<nil>"},
		{"k", "{postgres: {target: db, table: s.watershed_cursors}}", "one of Watershed's own"},
		{"k", "{postgres: {target: db, table: pg_temp.t}}", "keeps such schemas for itself"},
		{"user_id, userId", "{kafka: {topic: out, format: protobuf}}", `"user_id" and "userId" both have the JSON name "userId"`},
		{"a.b, a__b", "{kafka: {topic: out, format: protobuf}}", `the JSON name "aB"`},
		{"user_id, userId", "{kafka: {topic: out, format: avro}}", "<nil>"},
		{"windowStart", "{kafka: {topic: out, format: protobuf}}", "<nil>"},
		{"k", "{kafka: {topic: __consumer_offsets}}", "only Kafka itself"},
		{"k", "{kafka: {topic: a.b}}, {webhook: {target: hook, dead_letters: {topic: a_b}}}", "colliding with a.b"},
	} {
		j, err := LoadJob("f.yaml", withSink(c[0], c[1]))
		if err == nil {
			j, err = Load("f.yaml", j.File, PinsOf(j))
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(j.Review.Unfit); !strings.Contains(got, c[2]) {
			t.Errorf("%s to %s: %s, want %s", c[0], c[1], got, c[2])
		}
	}
}
