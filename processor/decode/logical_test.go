package decode

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/encode"
)

const knownImports = `import "google/protobuf/struct.proto"; import "google/protobuf/duration.proto"; import "google/type/date.proto";
	import "google/type/timeofday.proto"; import "google/type/decimal.proto"; import "google/type/money.proto"; import "google/type/dayofweek.proto";
	import "confluent/type/decimal.proto"; import "confluent/meta.proto"; `

func debezium(typ, name string) string {
	return a(fmt.Sprintf(`{"type":%q,"connect.name":"io.debezium.time.%s"}`, typ, name))
}

var (
	money    = logical("bytes", `"decimal","precision":12,"scale":2`)
	variable = avroRecord("io.debezium.data.VariableScaleDecimal", avroField("scale", `"int"`), avroField("value", `"bytes"`))
)

var logicalCases = []binaryTrial{
	// Decimals.
	{money, "", `{"a":"9.90"}`, "a", `f9.9`},
	{money, "", `{"a":"-5"}`, "a", `f-5`},
	{money, "", `{"a":"\u0003Þ"}`, "a", `f9.9`},
	{money + `,{"name":"t","type":{"type":"long","logicalType":"timestamp-millis"}}`, "", `{"a":"\u0003Þ","t":"1970-01-01T00:00:01Z"}`, "a t", `f9.9 @1000`},
	{a(`["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]`), "", `{"a":"9.90"}`, "a", `f9.9`},
	{a(`["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]`), "", `{"a":{"bytes":"9.90"}}`, "a", `f9.9`},
	{a(`["string",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]`), "", `{"a":"9.90"}`, "a", `"9.90"`},
	{a(`{"type":"array","items":["null",` + avroRecord("L", logical("fixed", `"decimal","name":"F","size":4,"precision":9,"scale":2`)) + `]}`), "",
		`{"a":[{"a":"9.90"}]}`, "a a..a", `[] f9.9`},
	{logical("bytes", `"big-decimal"`), "", `{"a":"12.345"}`, "a", `f12.345`},
	{logical("bytes", `"big-decimal"`), money, `{"a":-7}`, "a", `-7`},
	{logical("bytes", `"decimal","precision":64,"scale":-2`), "", `{"a":-12800}`, "a", `-12800`},
	{logical("bytes", `"decimal","precision":"9","scale":"2"`), money, `{"a":1.28}`, "a", `f1.28`},
	{logical("fixed", `"decimal","name":"F","size":2,"precision":20,"scale":1`), "", `{"a":"-0.1"}`, "a", `f-0.1`},
	{logical("bytes", `"decimal","precision":9,"scale":"x"`), "", `{"a":"\u0001"}`, "a", `schema 7: field a is a decimal without a usable scale`},
	{a(`{"type":"bytes","connect.name":"org.apache.kafka.connect.data.Decimal","connect.parameters":{"scale":"2"}}`), "", `{"a":9.9}`, "a", `f9.9`},
	{a(`["null",` + variable + `]`), "", `{"a":"-1.005"}`, "a a.scale", `f-1.005 3`},
	{`confluent.type.Decimal a=1 [(confluent.field_meta) = {params: [{key: "scale", value: "2"}]}];`, "", `{"a":{"value":"A94=","scale":2}}`, "a", `f9.9`},
	{`VariableScaleDecimal a=1; message VariableScaleDecimal {int32 scale=1; bytes value=2;}`, "", `{"a":{"value":"BQ==","scale":-1}}`, "a", `50`},
	{`google.type.Decimal a=1; google.type.Decimal b=2;`, "", `{"a":{"value":"2.5e1"},"b":{"value":"x"}}`, "a b", `f25 !`},

	// Floats of 32 bits.
	{a(`"float"`), "", `{"a":0.1}`, "a", `f0.1`},
	{a(`"float"`), a(`"double"`), `{"a":1e11}`, "a", `f100000000000`},
	{`float a=1; google.protobuf.FloatValue b=2; float c=3;`, "", `{"a":9.99,"b":-0.3,"c":"NaN"}`, "a b c", `f9.99 f-0.3 !`},

	// Times keep the unit of the job's schema.
	{debezium("long", "Timestamp"), debezium("long", "MicroTimestamp"), `{"a":7}`, "a", `us:7000`},
	{debezium("long", "NanoTimestamp"), debezium("long", "Timestamp"), `{"a":-1}`, "a", `ms:-1`},
	{debezium("long", "Timestamp"), debezium("long", "NanoTimestamp"), `{"a":9223372036825200000}`, "a", `!`},
	{debezium("long", "MicroTimestamp"), logical("long", `"timestamp-millis"`), `{"a":7000}`, "a", `@7`},
	{debezium("int", "Date"), debezium("long", "Timestamp"), `{"a":2}`, "a", `ms:172800000`},
	{debezium("int", "Date"), logical("int", `"date"`), `{"a":19787}`, "a", `"2024-03-05"`},
	{debezium("int", "Date"), "", `{"a":19787}`, "a", `d:19787`},
	{debezium("int", "Time"), debezium("long", "NanoTime"), `{"a":7}`, "a", `7000000`},
	{debezium("long", "MicroDuration"), debezium("long", "NanoDuration"), `{"a":7}`, "a", `7000`},
	{logical("long", `"local-timestamp-millis"`), logical("long", `"local-timestamp-micros"`), `{"a":7}`, "a", `us:7000`},
	{logical("int", `"time-millis"`), logical("long", `"time-micros"`), `{"a":7}`, "a", `7000`},
	{logical("long", `"timestamp-micros"`), a(`"long"`), `{"a":7000}`, "a", `us:7000`},
	{logical("long", `"time-micros"`), logical("long", `"timestamp-micros"`), `{"a":7}`, "a", `schema 7: field a has the type time-micros, but the job's schema expects timestamp-micros`},
	{logical("fixed", `"duration","name":"D","size":12`), "", `{"a":"\u0001\u0000\u0000\u0000\u0002\u0000\u0000\u0000\u00bc\u000b\u0000\u0000"}`, "a", `"P1M2DT3.004S"`},

	// Types that Confluent's clients don't register.
	{`google.type.Date a=1; google.type.Date b=2; google.type.Date c=3;`, "", `{"a":{"year":2024,"month":2,"day":29},"b":{"month":2,"day":1}}`, "a a.year b c",
		`"2024-02-29" 2024 ! null`},
	{`google.type.TimeOfDay a=1; google.protobuf.Duration b=2;`, "", `{"a":{"hours":1,"nanos":2000000},"b":"-1.5s"}`, "a b b.seconds", `3600002 -1500 -1`},
	{`google.type.Money a=1; google.type.DayOfWeek b=2;`, "", `{"a":{"units":7},"b":"FRIDAY"}`, "a.units a b", `7 ! "FRIDAY"`},
	{`google.protobuf.Struct a=1;`, "", `{"a":{"n":2.5,"s":"x","b":false,"z":null,"o":{"n":1},"l":[1]}}`, "a.n a.s a.b a.z a.o a.o.n a.l a.none a.fields.s.string_value",
		`f2.5 "x" false null ! f1 ! - "x"`},
	{`google.protobuf.Struct a=1;`, "", `{"a":{"l":[{"n":1},{},{"n":"x"}]}}`, "a.l a.l..n", `[] f1 - "x"`},
	{`google.protobuf.ListValue a=1; google.protobuf.Value b=2;`, "", `{"a":[true,2],"b":"x"}`, "a b a.", `[] "x" true f2`},
}

func TestATextThatMayBeANumberIsNotTakenForADecimalsBytes(t *testing.T) {
	for _, c := range [][2]string{{money, `"9,90"`}, {money, `"A94="`}, {money, `""`}, {money, `"€5"`}, {money, `"9.999"`}, {money, `"1e999"`},
		{logical("fixed", `"decimal","name":"F","size":1,"scale":0`), `128`}, {a(variable), `"N/A"`}} {
		s := schemaOf(t, c[0])
		convert, err := encode.FromJSON(s, s.Types[0])
		if err != nil {
			t.Fatal(err)
		}
		if b, err := convert(nil, []byte(`{"a":`+c[1]+`}`)); err == nil {
			t.Errorf("%s is written as %q", c[1], b)
		}
	}
}

func parsed(t *testing.T, format schema.Format, texts ...string) *schema.Schema {
	t.Helper()
	var files []schema.File
	for i, text := range texts {
		files = append(files, schema.File{Name: fmt.Sprintf("%d.proto", i), Text: text})
	}
	s, err := schema.Parse(format, files)
	if err != nil {
		t.Fatalf("%s: %v", texts, err)
	}
	return s
}

func TestAFlawInAnotherFieldCostsNothing(t *testing.T) {
	beside := func(field string) []string { return []string{avroRecord("R", a(`"int"`), field)} }
	const shared = `{"name":"e","type":{"type":"enum","name":"x.E","symbols":[%s]}}`
	for _, c := range []struct {
		texts  []string
		record string
	}{
		{beside(`{"name":"b","type":"boolean","default":"false"}`), "\x0a\x01"},
		{beside(`{"name":"b","type":["null","long"],"default":"null"}`), "\x0a\x00"},
		{beside(`{"name":"b","type":{"type":"array","items":"int"},"default":["x"]}`), "\x0a\x00"},
		{beside(`{"name":"b","type":` + card + `,"default":{}}`), "\x0a\x02"},
		{beside(`{"name":"b","type":{"type":"enum","name":"E","symbols":["a-b"],"default":"c"},"default":"d"}`), "\x0a\x00"},
		{beside(`{"name":"b","type":{"type":"bytes","logicalType":"decimal"},"order":"up","doc":7}`), "\x0a\x00"},
		{beside(`{"name":"b","type":{"type":"bytes","logicalType":"decimal","precision":1,"scale":3}}`), "\x0a\x00"},
		{beside(`{"name":"b","type":"bytes","logicalType":"decimal","precision":0}`), "\x0a\x00"},
		{beside(`/* a "comment" */ {"name":"b","type":"int","doc":"http://x"} // another` + "\n"), "\x0a\x00"},
		{[]string{avroRecord("x.A", fmt.Sprintf(shared, `"P"`)), avroRecord("x.B", fmt.Sprintf(shared, `"P","Q"`), avroField("f", `"E"`)),
			avroRecord("x.R", a(`"int"`), avroField("b", `"A"`), avroField("c", `"B"`))}, "\x0a\x00\x02\x02"},

		{[]string{`syntax = "proto3"; message R { int32 a = 1; repeated .R.MEntry m = 2; message MEntry { option map_entry = true; string key = 1; int32 value = 2; } }`}, "\x08\x05"},
		{[]string{`edition = "2024"; import option "o.proto"; export message R { int32 a = 1; local enum E { X = 0; } string local = 2; }`}, "\x08\x05"},
		{[]string{`syntax = "proto3"; message R { int32 a = 1; required int32 b = 2 [default = 1]; enum E { X = 1; Y = 1; } far.Away c = 3; }`}, "\x08\x05"},
	} {
		format := map[bool]schema.Format{true: schema.Avro, false: schema.Protobuf}[c.texts[0][0] == '{']
		d, row := binaryOf(t, Schemas{Format: format, Writers: knownIDs{7: {Schema: parsed(t, format, c.texts...)}}}, "a")
		if got := told(d, row, append(schema.AppendHeader(nil, format, 7, []int{0}), c.record...)); got != "5" {
			t.Errorf("%s: got %s", c.texts, got)
		}
	}
}

func TestAFlawedSchemaKeepsItsGoodDefaults(t *testing.T) {
	reader := schemaOf(t, `{"name":"b","type":"int","default":4},{"name":"c","type":"int","default":"4"}`)
	for wanted, want := range map[string]string{"b": "4", "c": "field c is missing, and has no default in the job's schema"} {
		d, row := binaryOf(t, Schemas{Format: schema.Avro, Writer: schemaOf(t, a(`"int"`)).Types[0], Reader: reader.Types[0]}, wanted)
		if got := told(d, row, []byte{0}); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestProtobufIsReadAsJavaReadsIt(t *testing.T) {
	const lacking = `syntax = "proto3"; import "far.proto"; message R { far.In g = 1; }`
	for _, c := range []struct {
		writer, reader []string
		record, want   string
	}{
		{[]string{`syntax = "proto2"; message R { optional group G = 1 { optional int32 a = 2; } }`}, nil, "\x0b\x10\x05\x0c", "5"},
		{[]string{`edition = "2023"; message R { R g = 1 [features.message_encoding = DELIMITED]; int32 a = 2; }`}, nil, "\x0b\x10\x05\x0c\x10\x01", "5"},
		{[]string{`syntax = "proto3"; message R { R g = 1; int32 a = 2; }`, `syntax = "proto3"; import public "0.proto";`}, nil, "\x0a\x02\x10\x05", "5"},
		{[]string{`syntax = "proto3"; message R { repeated E g = 1; message E { option map_entry = true; string key = 1; int32 value = 2; } }`}, nil,
			"\x0a\x05\x0a\x01a\x10\x05", "5"},
		{[]string{lacking}, []string{`syntax = "proto3"; package far; message In { int32 a = 2; }`, lacking}, "\x0a\x02\x10\x05", "5"},
		{[]string{lacking}, nil, "\x0a\x02\x10\x05", "schema 7: field g is far.In, a Protobuf type which neither the registry nor the job's schema defines: add the type's definition to one of them"},
	} {
		s := Schemas{Format: schema.Protobuf, Writers: knownIDs{7: {Schema: parsed(t, schema.Protobuf, c.writer...)}}}
		if c.reader != nil {
			s.Reader = parsed(t, schema.Protobuf, c.reader...).Types[0]
		}
		d, row := binaryOf(t, s, "g.a")
		if got := told(d, row, append(schema.AppendHeader(nil, schema.Protobuf, 7, []int{0}), c.record...)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.writer, got, c.want)
		}
	}
}

func TestAMessageIndexBehindAMapIsResolvedOrReportedAsAmbiguous(t *testing.T) {
	s := schemaOf(t, `map<string, string> m = 1; message X { int32 a = 1; } message Y { int32 a = 2; }`)
	for _, c := range []struct {
		index         int
		message, want string
		doubt         bool
	}{
		{0, "", "3", false}, // as Java counts
		{2, "", "4", false}, // as the others do
		{1, "", "schema 7: the record's Protobuf message type is ambiguous. The message index in the record's header means R.Y or R.X", false},
		{1, "X", "3", true},
		{1, "Y", "4", true},
	} {
		schemas := Schemas{Format: schema.Protobuf, Writers: knownIDs{7: {Schema: s}}}
		if c.message != "" {
			schemas.Reader, _, _ = s.Root(c.message)
		}
		d, row := binaryOf(t, schemas, "a")
		got := told(d, row, append(schema.AppendHeader(nil, schema.Protobuf, 7, []int{0, c.index}), 0x08, 3, 0x10, 4))
		if !strings.HasPrefix(got, c.want) || (row.Remark != nil) != c.doubt {
			t.Errorf("%+v: got %s, %v", c, got, row.Remark)
		}
	}
}

const (
	connectMoney    = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}`
	connectVariable = `"type":"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[{"type":"int32","field":"scale"},{"type":"bytes","field":"value"}]`
)

// connectCases have the schema of the field a, its value, the wanted fields, and what is read.
var connectCases = [][4]string{
	{connectMoney, `"A94="`, "payload.a", "f9.9"},
	{strings.Replace(connectMoney, "2", "3", 1), `"A94="`, "payload.a", "f0.99"},
	{connectMoney, `9.90`, "payload.a", "f9.9"},
	{connectMoney, `null`, "payload.a", "null"},
	{connectMoney, `"9.90"`, "payload.a", "!"},
	{strings.Replace(connectMoney, "2", "x", 1), `"A94="`, "payload.a", "field payload.a is a decimal without a usable scale"},
	{connectVariable, `{"scale":1,"value":"/w=="}`, "payload.a payload.a.scale", "f-0.1 1"},
	{`"type":"array","items":{` + connectVariable + `}`, `[{"scale":0,"value":"AQ=="},null,{"scale":1,"value":"Ag=="}]`, "payload.a payload.a.", "[] 1 null f0.2"},
	{`"type":"map","keys":{"type":"string"},"values":{` + connectMoney + `}`, `{"k":"AQ=="}`, "payload.a.k", "f0.01"},
	{`"type":"int64","name":"io.debezium.time.MicroTimestamp"`, `7`, "payload.a", "us:7"},
	{`"type":"int32","name":"org.apache.kafka.connect.data.Date"`, `7`, "payload.a", "d:7"},
	{`"type":"double"`, `"NaN"`, "payload.a", "!"},
	{`"type":"bytes"`, `"A94="`, "payload.a payload.b schema.type", `"A94=" - "struct"`},
}

func connectRecords(c [4]string) [2]string {
	of, payload := `{"type":"struct","fields":[{"field":"a",`+c[0]+`}]}`, `{"a":`+c[1]+`}`
	return [2]string{`{"schema":` + of + `,"payload":` + payload + `}`, ` { "payload" : ` + payload + ` , "schema" : ` + of + ` }`}
}

func connectOf(t testing.TB, wanted string) (*Connect, *Row) {
	t.Helper()
	paths, row := rowOf(wanted)
	d, err := NewConnect(paths)
	if err != nil {
		t.Fatal(err)
	}
	return d, row
}

func TestConnectJSONIsReadByItsSchema(t *testing.T) {
	for _, c := range connectCases {
		d, row := connectOf(t, c[2])
		for _, before := range connectCases {
			for _, record := range connectRecords(c) {
				told(d, row, []byte(connectRecords(before)[0]))
				if got := told(d, row, []byte(record)); got != c[3] {
					t.Fatalf("%s: got %s, want %s", record, got, c[3])
				}
			}
		}
	}
	d, row := connectOf(t, "payload.a")
	for _, record := range []string{`{"payload":{"a":"AQ=="}}`, `{"payload":{"a":"AQ==","schema":1}}`, `{"schema":"x","payload":{"a":"AQ=="}}`, `{"schema":{},"payload":{"a":"AQ=="}}`} {
		if got := told(d, row, []byte(record)); got != `"AQ=="` {
			t.Errorf("%s: got %s", record, got)
		}
	}
}

// FuzzConnect: no record makes the decoder panic, and what it makes of one does not depend on those before.
func FuzzConnect(f *testing.F) {
	const wanted = "payload.a payload.a.k payload.a."
	for _, c := range connectCases {
		for _, record := range connectRecords(c) {
			f.Add([]byte(record))
		}
	}
	used, usedRow := connectOf(f, wanted)
	f.Fuzz(func(t *testing.T, record []byte) {
		d, row := connectOf(t, wanted)
		if fresh, again := told(d, row, record), told(used, usedRow, record); fresh != again {
			t.Fatalf("%q gives %s, and later %s", record, fresh, again)
		}
	})
}
