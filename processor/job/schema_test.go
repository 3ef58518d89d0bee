package job

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
)

const (
	rideSchema = `{"type":"record","name":"Ride","doc":"A ride.","fields":[{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
		{"name":"city","type":"string"},{"name":"fare","type":"double"},{"name":"n","type":"long"},{"name":"stops","type":{"type":"array","items":"int"}}]}`
	rideJob = `name: rides
sources:
  - topic: rides
    format: avro
    framing: confluent
    schema: ride.avsc
    time: at
    key: [city]
    aggregates: {fares: sum(fare)}
window: {tumbling: 1m}
`
)

var rideFiles = map[string]string{"ride.avsc": rideSchema, "broken.avsc": `{"type":"record"`,
	"p/v1/ride.proto": `syntax = "proto3"; package v1; import "v1/money.proto"; import "gone.proto"; import "google/protobuf/timestamp.proto";
		message Ride {google.protobuf.Timestamp at = 1; string city = 2 [(rules).min = 1]; double fare = 3; Money tip = 4; Gone gone = 5;} message Other {}`,
	"p/v1/money.proto": `syntax = "proto3"; package v1; message Money {int64 cents = 1;}`,
}

// rideWith parses the job, with replacements in it and in its schemas.
func rideWith(replace ...string) (*plan.Plan, error) {
	r := strings.NewReplacer(replace...)
	return LoadJob("job.yaml", Bundle([]byte(r.Replace(rideJob)), func(name string) ([]byte, error) {
		if text, ok := rideFiles[name]; ok {
			return []byte(r.Replace(text)), nil
		}
		return nil, fs.ErrNotExist
	}))
}

var asProtobuf = []string{"format: avro", "format: protobuf", "ride.avsc", "p/v1/ride.proto\n    message: Ride"}

func rideMeaning(t *testing.T, replace ...string) string {
	t.Helper()
	j, err := rideWith(replace...)
	if err != nil {
		t.Fatal(replace, err)
	}
	// A shard has the file and the pins, and nothing else.
	again, err := Load("job", j.File, PinsOf(j))
	if err != nil || again.Meaning() != j.Meaning() {
		t.Fatalf("%q: with its pins: %v", replace, err)
	}
	return fmt.Sprintf("%.8x", j.Meaning())
}

// What the schema says about the fields that the job reads, and nothing else.
func TestOnlyTheSchemaFieldsThatAJobReadsArePartOfItsMeaning(t *testing.T) {
	bare := []string{"framing: confluent", "framing: none"}
	for _, c := range []struct {
		base            []string
		same, different [][2]string
	}{
		{nil, [][2]string{{"A ride.", "Ride."}, {`"n","type":"long"`, `"m","type":"int"`}},
			[][2]string{{`"double"`, `"float"`}, {`"double"`, `"double","default":1`}, {`"double"`, `"double","aliases":["price"]`}, {"millis", "micros"},
				{"confluent", "none"}, {"time: at", "time: at\n    unframed: json"}, {"time: at", "time: at\n    explode: stops"}, {"time: at", "time: $timestamp"}}},
		{bare, [][2]string{{"A ride.", "Ride."}}, [][2]string{{`"n","type":"long"`, `"n","type":"string"`}}},
		{asProtobuf, [][2]string{{"int64 cents", "string cents"}, {"min = 1", "min = 2"}},
			[][2]string{{"fare = 3", "fare = 6"}, {"double fare", "optional double fare"}}},
	} {
		base := rideMeaning(t, c.base...)
		for i, change := range slices.Concat(c.same, c.different) {
			if same := rideMeaning(t, slices.Concat(c.base, change[:])...) == base; same != (i < len(c.same)) {
				t.Errorf("%q, %q: the same meaning: %t", c.base, change, same)
			}
		}
	}
}

func TestMistakesAboutSchemasAreReportedAtTheirPlace(t *testing.T) {
	for want, replace := range map[string][]string{
		`job.yaml:9:29: the schema has no field "fares" (did you mean`: {"sum(fare)", "sum(fares)"},
		`job.yaml:6:13: sources[0].schema: there is no file "no.avsc"`: {"ride.avsc", "no.avsc"},
		`sources[0].schema: broken.avsc: `:                             {"ride.avsc", "broken.avsc"},
		`a text`:                                                       {"sum(fare)", "sum(city)"},
		`stops is an array (explode: stops reads its elements)`:        {"sum(fare)", "sum(stops)"},
		`in the schema n is long, which has no unit`:                   {"time: at", "time: n"},
		`in the schema city is string, not an array`:                   {"time: at", "time: at\n    explode: city"},
		`all elements of a record share one event time`:                {"time: at", "time: {field: stops, unit: s}\n    explode: stops"},
		`envelope: the schema has no field "op"`:                       {"time: at", "time: at\n    envelope: debezium"},
		`records don't name their schema`:                              {"confluent\n    schema: ride.avsc", "none"},
		`sources[0].schema is not supported for a json source`:         {"format: avro", "format: json"},
		`differ between a log and its copies`:                          {"[city]", "[$headers.watershed-origin]"},
		`has the messages v1.Ride, v1.Other: name one of them`:         {"format: avro", "format: protobuf", "ride.avsc", "p/v1/ride.proto"},
		`no file beside the job defines: Gone`:                         append([]string{"sum(fare)", "sum(gone.x)"}, asProtobuf...),
		`tip is v1.Money, with fields such as tip.cents`:               append([]string{"sum(fare)", "sum(tip)"}, asProtobuf...),
		`no source reads schemas`:                                      {"avro\n    framing: confluent\n    schema: ride.avsc", "json", "window:", "schemas: {a: b}\nwindow:"},
	} {
		if _, err := rideWith(replace...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", replace, err, want)
		}
	}
}

// However a job is written, its schemas travel in it.
func TestAJobCarriesItsSchemasHoweverItIsWritten(t *testing.T) {
	want := rideMeaning(t)
	braces := `{"name":"rides","window":{"tumbling":"1m"},"sources":[{"topic":"rides","format":"avro","framing":"confluent","schema":"ride.avsc",
		"time":"at","key":["city"],"aggregates":{"fares":"sum(fare)"}}]}`
	for _, text := range []string{braces, rideJob + "...\n", "schemas: {other: x}\n" + rideJob, " " + strings.ReplaceAll(rideJob, "\n", "\r\n ") + "# end"} {
		if got := rideMeaning(t, rideJob, text, "A ride.", `Zürich 🚕 \\ \"`); got != want {
			t.Errorf("%s: another meaning", text)
		}
	}
}
