package column_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/enginetest"
	"github.com/watershed-db/watershed/processor/plan"
)

const oneKey = enginetest.AnyTime + "key: [$partition], "

func TestAFieldMustHaveTheTypeOfItsColumn(t *testing.T) {
	for typ, cases := range map[string]map[string]string{
		"text": {`"a"`: `"a"`, `5`: "!a number (its column is text)", `true`: "!true or false", `{}`: "!an object", `null`: "null"},
		"bool": {`true`: "true", `"true"`: "!a text (its column is bool)", `1`: "!a number"},
		"int": {`5`: "5", `5.0`: "5", `9007199254740993.0`: "9007199254740993", `5.5`: "!a fraction", `"5"`: "!a text (its column is int)",
			`9223372036854775808`: "!beyond 64 bits"},
		"float": {`5`: "5", `0.5`: "0.5", `100000000000000000000000`: "1e+23", `"0.5"`: "!a text", "1" + strings.Repeat("0", 400): "!too large"},
		"decimal(5,2)": {`5`: "5.00", `0.1`: "0.10", `1.005`: "1.01", `-1.005`: "-1.01", `1.00499999999999999999`: "1.00", `25e-1`: "2.50", `"9.9"`: "9.90",
			`-999.994`: "-999.99", `999.995`: "!too large (its column is decimal(5,2))", `-1000`: "!too large", `1e-300`: "0.00", `1e300`: "!too large",
			`"9,90"`: `!"9,90", a text that is no number`, `""`: "!no number", `false`: "!true or false", `[1]`: "!an array"},
		"decimal(2)": {`1234567890123456.78`: "1234567890123456.78", `12345678901234567`: "!too large"},
	} {
		for value, want := range cases {
			r := enginetest.NewTrial(t, oneKey+"format: json, columns: {a.b: "+typ+", unread: int}, aggregates: {x: last(a.b), y: count(other)}")
			if want[0] != '!' {
				want += " null"
			}
			r.Gives(0, `{"a":{"b":`+value+`},"unread":"is not looked at, and is long"}`, want)
			r.Gives(0, `{"other":"any"}`, `null "any"`)
		}
	}
}

func TestColumnsHoldForRecordsWithSchemas(t *testing.T) {
	const source = oneKey + "columns: {d: decimal(1), n: float, s: int}, aggregates: {d: last(d), n: last(n), s: last(s)}, format: "
	for format, schema := range map[string]string{
		"avro":     enginetest.AvroOf(`{"name":"d","type":"double"},{"name":"n","type":"long"},{"name":"s","type":["null","string"]}`),
		"protobuf": `syntax = "proto3"; message R { double d = 1; int64 n = 2; optional string s = 3; }`,
	} {
		r := enginetest.NewTrial(t, source+format, schema)
		r.Gives(1, `{"d":0.25,"n":3,"s":null}`, "0.3 3 null")
		if kind := r.Last.Args[1].Kind(); kind != crdt.KindFloat {
			t.Errorf("%s: a float column gives the kind %d", format, kind)
		}
		r.Gives(1, `{"d":0.25,"n":3,"s":"4"}`, "!a text (its column is int)")
	}
}

func TestADecimalColumnOfCSVIsReadInItsNotation(t *testing.T) {
	r := enginetest.NewTrial(t, oneKey+`format: csv, csv: {separator: ";", decimal: ",", thousands: "."}, columns: {a: decimal(18,2)}, aggregates: {a: last(a)}`)
	for record, want := range map[string]string{"1.234.567.890.123.456,785": "1234567890123456.79", " 7 ": "7.00", "": "null", "0.5": "!no number"} {
		r.Gives(0, record, want)
	}
}

func TestAFieldUnderDecimalIsReadFromItsDigits(t *testing.T) {
	const long, aggregates = "1234567890123456.78", `aggregates: {a: 'last(decimal(x, 2))', b: 'last(decimal(-(none ?? x) * 2, 2))', plain: last(x)}`
	const want = long + " -2469135780246913.56 1234567890123456.8"
	for source, record := range map[string]string{
		"":                     `{"x":%s}`,
		"explode: x, ":         `{"x":[%s]}`,
		"envelope: debezium, ": `{"op":"c","after":{"x":%s}}`,
	} {
		r := enginetest.NewTrial(t, oneKey+"format: json, "+source+aggregates)
		r.Gives(0, fmt.Sprintf(record, long), want)
		r.Gives(0, fmt.Sprintf(record, "1.50"), "1.50 -3.00 1.5")
		r.Gives(0, fmt.Sprintf(record, `"`+long+`"`), long+` -2469135780246913.56 "`+long+`"`)
	}
	r := enginetest.NewTrial(t, "time: {field: t, unit: s}, key: [k], format: json, aggregates: {a: 'sum(decimal(x * y, 2))'}")
	r.Gives(0, `{"t":1,"k":1,"x":1.15,"y":0.5}`, "0.58") // as floats, the product is below 0.575
	r = enginetest.NewTrial(t, oneKey+"format: json, aggregates: {a: 'sum(decimal(x * 1.15, 0))'}")
	r.Gives(0, `{"x":50}`, "58")
}

func TestDecimalsOfASchemaStayExactInNewJobs(t *testing.T) {
	const source = oneKey + "aggregates: {n: sum(n)}, format: "
	const imports = `syntax = "proto3"; import "confluent/type/decimal.proto"; import "google/type/decimal.proto"; `
	for _, c := range [][2]string{
		{"avro", enginetest.AvroOf(`{"name":"n","type":{"type":"bytes","logicalType":"decimal","precision":38,"scale":2}}`)},
		{"avro", enginetest.AvroOf(`{"name":"n","type":{"type":"fixed","name":"F","size":16,"logicalType":"decimal","precision":38,"scale":2}}`)},
		{"protobuf", imports + `message R { confluent.type.Decimal n = 1; }`},
		{"protobuf", imports + `message R { google.type.Decimal n = 1; }`},
	} {
		r := enginetest.NewTrial(t, source+c[0], c[1])
		for _, n := range []string{"0.11", "-12345678901234567890123456789.01"} {
			if v := r.Take(1, `{"n":`+n+`}`); v.Reason != "" {
				t.Errorf("%s: %+v", c[1], v)
			}
			r.Gives(1, `{"n":"`+n+`"}`, n)
		}
		old := enginetest.NewStoredTrial(t, plan.Stored{FloatDecimals: true}, source+c[0], c[1])
		first, second := old.Take(1, `{"n":0.10}`), old.Take(1, `{"n":0.20}`)
		old.Want("0.30000000000000004")
		if !strings.HasPrefix(first.Reason, "n is a decimal, and this job reads it as the nearest float") || second.Reason != "" {
			t.Errorf("%s: a job with floats for decimals hears %q, then %q", c[1], first.Reason, second.Reason)
		}
	}
}

func TestDebeziumsDecimalsAreExactInEveryMode(t *testing.T) {
	const declared = "columns: {n: decimal(2)}, "
	const fixed = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}`
	const variable = `"type":"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[{"field":"scale","type":"int32"},{"field":"value","type":"bytes"}]`
	for _, c := range []struct{ source, schema, value, want string }{
		{"", fixed, `"AbabS6Yw804="`, "1234567890123456.78"},
		{"", fixed, `1234567890123456.78`, "1234567890123456.78"},
		{"", variable, `{"scale":3,"value":"AbabS6Yw804="}`, "123456789012345.678"},
		{declared, fixed, `"A94="`, "9.90"},
		{declared, "", `{"scale":1,"value":"A94="}`, "99.00"},
		{declared, "", `"9.9"`, "9.90"},
		{declared, "", `9.9`, "9.90"},
		{declared, "", `"A94="`, "!say decimals: base64, or decimals: text"},
		{declared, "", `"1234"`, "!say decimals: base64, or decimals: text"},
		{declared + "decimals: text, ", "", `"1234"`, "1234.00"},
		{declared + "decimals: base64, ", "", `"1234"`, "-26588.24"},
		{declared + "decimals: base64, ", "", `"A94="`, "9.90"},
		{declared + "decimals: base64, ", "", `"9.90"`, "!not in base64"},
	} {
		record := `{"op":"u","before":{"n":` + c.value + `},"after":{"n":` + c.value + `}}`
		if c.schema != "" {
			row := `"type":"struct","fields":[{"field":"n",` + c.schema + `}]`
			record = `{"schema":{"type":"struct","fields":[{"field":"before",` + row + `},{"field":"after",` + row + `}]},"payload":` + record + `}`
		}
		r := enginetest.NewTrial(t, enginetest.Changes+c.source+"format: json, key: [n], aggregates: {now: sum(n), was: sum($envelope.before.n)}")
		if c.want[0] != '!' {
			c.want += " " + c.want
		}
		r.Gives(0, record, c.want)
		if v := r.Take(0, record); v.Outcome == crdt.Counted && v.Reason != "" {
			t.Errorf("%s is doubted: %s", record, v.Reason)
		}
	}
}

func TestADecimalMayBeAnEventTime(t *testing.T) {
	r := enginetest.NewTrial(t, "time: {field: t, unit: s}, key: [$partition], format: json, columns: {t: decimal(3)}, aggregates: {n: count()}")
	if v := r.Take(0, `{"t":1700000000.123}`); v.Time != 1700000000123 {
		t.Errorf("%+v", v)
	}
}

func TestMoneyThatIsAddedAsFloatsIsDoubtedOnce(t *testing.T) {
	for _, c := range []struct {
		source, field, values string
		doubted               int // the record, from 1
	}{
		{"aggregates: {s: sum(amount)}", "amount", "3 null 4.0 0.10 0.20", 4},
		{"aggregates: {s: avg(unitPrice * 3)}", "unitPrice", "0.10 0.20", 1},
		{"aggregates: {revenue: sum(v)}", "v", "9.90", 1},
		{"explode: fees, aggregates: {s: sum(fees)}", "fees", "[] [9.90]", 2},
		{"aggregates: {total: sum(temperature)}", "temperature", "21.50", 0},
		{"aggregates: {s: avg(tax_rate)}", "tax_rate", "0.19", 0},
		{"aggregates: {s: sum(amount)}", "amount", "0.12345 0.10", 0},
		{"aggregates: {s: max(amount)}", "amount", "0.10", 0},
		{"aggregates: {s: sum(float(amount))}", "amount", "0.10", 0},
		{"aggregates: {s: 'sum(decimal(amount, 2))'}", "amount", "0.10", 0},
		{"columns: {amount: float}, aggregates: {s: sum(amount)}", "amount", "0.10", 0},
	} {
		r := enginetest.NewTrial(t, oneKey+"format: json, "+c.source)
		for i, value := range strings.Fields(c.values) {
			v := r.Take(0, fmt.Sprintf(`{%q:%s}`, c.field, value))
			if strings.Contains(v.Reason, "write decimal("+c.field+", 2)") != (i+1 == c.doubted) {
				t.Errorf("%s, record %d: %+v", c.source, i+1, v)
			}
		}
	}
}

func BenchmarkWaysToReadAnAmount(b *testing.B) {
	for _, c := range [][2]string{
		{"float", "aggregates: {s: sum(x)}"},
		{"call", "aggregates: {s: 'sum(decimal(x, 2))'}"},
		{"column", "columns: {k: text, x: decimal(2)}, aggregates: {s: sum(x)}"},
	} {
		b.Run(c[0], func(b *testing.B) {
			o := enginetest.NewOperator(b, "name: j\nwindow: {global: true}\nsources: [{topic: t, format: json, time: {field: t, unit: ms}, key: [k], "+c[1]+"}]")
			r := log.Record{Timestamp: log.NoTimestamp, Value: []byte(`{"t":1700000000000,"k":"Bern","x":1234.56,"note":"not read"}`)}
			for ; b.Loop(); r.Offset++ {
				if v, err := o.Judge(&r); err != nil || v.Outcome != crdt.Counted {
					b.Fatal(v, err)
				}
			}
		})
	}
}
