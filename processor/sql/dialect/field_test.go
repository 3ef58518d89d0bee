package dialect_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// Scripts that take the type of v, and an expression.
const (
	lenientFlink   = "CREATE TABLE t (v %s) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'json', 'json.ignore-parse-errors' = 'true'); SELECT %s AS x FROM t"
	risingWaveJSON = "CREATE SOURCE t (v %s) WITH (connector = 'kafka', topic = 't') FORMAT PLAIN ENCODE JSON; SELECT %s AS x FROM t"
)

func TestAFieldGivesTheEnginesValueOrIsInvalid(t *testing.T) {
	const invalid = ""
	type values map[string]string
	for _, c := range []struct {
		script, typ, expr string
		want              values
	}{
		{lenientFlink, "DOUBLE", "v", values{`1.5`: "1.5", `2`: "2", `" +1."`: "1", `"x"`: "null", `true`: "null", `{}`: invalid, `"nan"`: "null",
			`"NaN"`: invalid, `" -Infinity"`: invalid, `"1.5d"`: invalid, `"0x1p3"`: invalid}},
		{lenientFlink, "CHAR(3)", "ARRAY[v = 'a', v = 'a  ', v > 'a']", values{`"a"`: "[true,false,false]", `"a  "`: "[false,true,true]"}},
		{risingWaveJSON, "DOUBLE", "v", values{`"1.5"`: "1.5", `"x"`: "null", `"nan"`: invalid, `"-inf"`: invalid}},
		{risingWaveJSON, "INT", "v", values{`-7`: "-7", `"+7"`: "7", `2.7`: "null", `5.0`: "null", `2147483648`: "null", `true`: "null", `[1]`: "null"}},
		{risingWaveJSON, "INT", "v", values{`1e2`: "null", `" 7"`: "null"}},
		{risingWaveJSON, "INT", "ARRAY[v * v, v - 1, -v, abs(v), v / -1, v::smallint]", values{`3`: "[9,2,-3,3,-3,3]", `-2147483648`: "[null,null,null,null,null,null]"}},
		{risingWaveJSON, "INT[]", "v", values{`[1,"2",null]`: "[1,2,null]", `[1,2.5]`: "null"}},
		{risingWaveJSON, "STRUCT<a INT, b BOOLEAN>", "(v).a", values{`{"a":1,"b":"true"}`: "null", `"{\"A\": 1}"`: "1", `"{"`: "null"}},
		{risingWaveJSON, "DOUBLE[]", "v", values{`["NaN"]`: invalid}},
		{risingWaveJSON, "NUMERIC", "v::varchar", values{`1.50`: "1.5", `"1.50"`: "1.50", `0.30000000000000004`: "0.3", `1e30`: "null", `"NaN"`: invalid}},
		{risingWaveJSON, "NUMERIC", "v / 3 * 3 - 1", values{`1`: "-0.0000000000000000000000000001"}},
		{risingWaveJSON, "DOUBLE", "round(v)::varchar", values{`0.2`: "0", `-0.2`: "-0", `"-0"`: invalid}},
		{risingWaveJSON, "DOUBLE", "round(v)::varchar || (-v < 1)", values{`0`: "0true"}},
		{risingWaveJSON, "DOUBLE", "round(v::numeric, 2)::varchar", values{`-0.001`: "0.00"}},
		{risingWaveJSON, "DOUBLE", "sum(-v)::varchar", values{`0`: "0"}},
		{lenientFlink, "DOUBLE", "v * -1", values{`0`: "0", `-0.0`: "0"}},
		{lenientFlink, "DOUBLE", "CAST(v AS DECIMAL(4, 1))", values{`"NaN"`: invalid}},
		{risingWaveJSON, "TIMESTAMP", "v", values{`"2026-03-01T10:00:00+02:00"`: "10:00:00", `1772359507000001`: "10:05:07.000001Z", `"1772359507"`: "null"}},
		{risingWaveJSON, "TIMESTAMPTZ", "v", values{`"2026-03-01 10:00:00 +02"`: "08:00:00", `"2026-03-01 10:00:00"`: "null", `1772359507`: "10:05:07"}},
		{strings.Replace(risingWaveJSON, ";", " (timestamptz.handling.mode = 'milli');", 1), "TIMESTAMPTZ", "v", values{`1000`: "1970-01-01T00:00:01"}},
		{risingWaveJSON, "BIGINT", "v", values{`9223372036854775807`: "9223372036854775807", `-9223372036854775809`: "null"}},
		{risingWaveJSON, "VARCHAR", "v", values{`"{}"`: "{}", `{}`: "null", `[1]`: "null", `1.50`: "1.5", `true`: "true"}},
		{risingWaveJSON, "TIMESTAMP", "v AT TIME ZONE 'Europe/Zurich'", values{
			`"2026-10-25 01:59:59"`: "2026-10-24T23:59:59", `"2026-10-25 02:30:00.000001"`: "2026-10-25T01:30:00.000001Z",
			`"2026-03-29 01:30:00"`: "2026-03-29T00:30:00", `"2026-03-29 02:30:00"`: "2026-03-29T01:30:00"}},
		{"SET timezone = 'Europe/Zurich';" + risingWaveJSON, "VARCHAR", "v::timestamptz", values{
			`"2026-10-25 02:30:00"`: "2026-10-25T01:30:00", `"2026-10-25T02:30:00+02:00"`: "2026-10-25T00:30:00"}},
	} {
		for value, want := range c.want {
			rows, leftOut := runOn(t, `{"v":`+value+`}`, fmt.Sprintf(c.script, c.typ, c.expr))
			if got := strings.TrimSuffix(strings.TrimPrefix(rows, "(x="), ")"); got != want || (leftOut != "") != (want == invalid) {
				t.Errorf("%s of the %s %s gives %q, want %q; left out: %s", c.expr, c.typ, value, got, want, leftOut)
			}
		}
	}
}

func TestRisingWavesBytesAreCountedAndPrintedAsBytes(t *testing.T) {
	rows, leftOut := runOn(t, "é\n", `CREATE SOURCE t (b BYTEA) WITH (connector = 'kafka', topic = 't') FORMAT PLAIN ENCODE BYTES;
		SELECT length(b) AS bytes, length(convert_from(b, 'utf8')) AS letters, b::varchar AS s,
			concat('id:', b) AS t, length(coalesce(b, '')) AS u, length(b || b) AS v FROM t`)
	if rows != `(bytes=2 letters=1 s=\\xc3a9 t=id:\\xc3a9 u=2 v=4)` {
		t.Error(rows, leftOut)
	}
}

func TestRisingWaveFindsFieldsInAnyCase(t *testing.T) {
	rows, leftOut := runOn(t, `{"E":1,"e":2,"USERID":3,"S":{"nAME":"x"},"Ts":1772359507000}`, `CREATE SOURCE t (E INT, "E" INT, userId INT, s STRUCT<Name VARCHAR>,
		ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (connector = 'kafka', topic = 't') FORMAT PLAIN ENCODE JSON; SELECT e, "E" AS f, userId, (s).Name, ts FROM t`)
	if rows != "(e=2 f=1 userid=3 name=x ts=10:05:07)" {
		t.Error(rows, leftOut)
	}
}

func TestRisingWaveConvertsLessInDebeziumsChanges(t *testing.T) {
	rows, leftOut := runOn(t, `{"payload":{"op":"c","after":{"ID":1,"n":"7","s":7,"b":1,"j":"{\"a\":2}","d":20513,"ts":1772359507000}}}`,
		`CREATE TABLE t (id INT PRIMARY KEY, n INT, s VARCHAR, b BOOLEAN, j JSONB, d DATE, ts TIMESTAMP) WITH (connector = 'kafka', topic = 't') FORMAT DEBEZIUM ENCODE JSON;
		SELECT id, n, s, b, j ->> 'a' AS a, d::varchar, ts FROM t`)
	if rows != "(id=1 n=null s=null b=true a=2 d=2026-03-01 ts=10:05:07)" || leftOut != "" {
		t.Error(rows, leftOut)
	}
}

func TestRisingWavesAveragesHave28Digits(t *testing.T) {
	rows, leftOut := runOn(t, "{\"v\":1}\n{\"v\":2}\n{\"v\":2}", fmt.Sprintf(risingWaveJSON, "INT",
		"avg(v), var_samp(v), left(stddev_pop(v)::varchar, 27), var_samp(v) FILTER (WHERE v > 2) AS none, avg(v) FILTER (WHERE v > 2) AS empty, sum(v / 3.0)"))
	if rows != "(avg=1.6666666666666666666666666667 var_samp=0.3333333333333333333333333335 left=0.4714045207910316829338962 none=null empty=null x=1.6666666666666666666666666667)" {
		t.Error(rows, leftOut)
	}
}

func TestRisingWavesSinkHasBytesInBase64(t *testing.T) {
	rows, leftOut := runOn(t, "abc\né\n", `CREATE SOURCE t (b BYTEA) WITH (connector = 'kafka', topic = 't') FORMAT PLAIN ENCODE BYTES;
		CREATE SINK s AS SELECT b, substr(b, 2) AS rest FROM t WITH (connector = 'kafka', topic = 's') FORMAT PLAIN ENCODE JSON`)
	if rows != "(b=YWJj rest=YmM=)" || !strings.Contains(leftOut, "counts bytes") {
		t.Error(rows, leftOut)
	}
}

func TestMinusZeroInCSVIsInvalidWhereItWouldShow(t *testing.T) {
	rows, leftOut := runOn(t, "id,f\n1,-0.0\n2,0\n3,\n", "CREATE TABLE t (id INT, f DOUBLE) WITH ('connector' = 'kafka', 'topic' = 't', 'format' = 'csv'); SELECT id, CAST(f AS STRING) AS s FROM t")
	if rows != "(id=2 s=0.0) (id=3 s=null)" || !strings.Contains(leftOut, "-0") {
		t.Error(rows, leftOut)
	}
}

func TestALongExpressionReadsFieldsAsAShortOneDoes(t *testing.T) {
	rows, leftOut := runOn(t, `{"v":1}`+"\n"+`{"v":"NaN"}`, fmt.Sprintf(lenientFlink, "DOUBLE", "v"+strings.Repeat(" + v", 59)))
	if rows != "(x=60)" || leftOut == "" {
		t.Error(rows, leftOut)
	}
}

// reportOf returns the report of a script.
func reportOf(t *testing.T, script string) string {
	t.Helper()
	files, _, err := open(script)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(files[0].Warnings, "\n")
}

func TestTheReportNamesTheOptionThatReadsDebeziumsDecimals(t *testing.T) {
	const record = `{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[{"field":"id","type":"int32"},` +
		`{"field":"p","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]}]},"payload":{"op":"c","after":{"id":1,"p":"B88="}}}`
	for option, script := range map[string]string{
		", watershed.decimals = 'base64'": "CREATE TABLE t (id INT PRIMARY KEY, p NUMERIC(9, 2)) WITH (connector = 'kafka', topic = 't'%s) FORMAT DEBEZIUM ENCODE JSON; SELECT p FROM t",
		", 'watershed.decimals' = 'base64'": `CREATE TABLE t (id INT PRIMARY KEY NOT ENFORCED, p DECIMAL(9, 2)) WITH ('connector' = 'kafka', 'topic' = 't',
			'format' = 'debezium-json', 'debezium-json.schema-include' = 'true', 'debezium-json.ignore-parse-errors' = 'true'%s); SELECT p FROM t`,
	} {
		for given, want := range map[string]string{"": "(p=null)", option: "(p=19.99)"} {
			text := fmt.Sprintf(script, given)
			rows, leftOut := runOn(t, record, text)
			if report := reportOf(t, text); rows != want || strings.Contains(report, "watershed.decimals") != (given == "") {
				t.Error(text, rows, leftOut, report)
			}
		}
	}
}

func TestTheReportAdvisesACastWhereSquaresOverflow(t *testing.T) {
	for arg, want := range map[string]string{"v": "(x=0)", "v::numeric": "(x=35353)"} {
		script := fmt.Sprintf(risingWaveJSON, "INT", "round(stddev("+arg+"))")
		rows, _ := runOn(t, `{"v":50000}`+"\n"+`{"v":3}`, script)
		if report := reportOf(t, script); rows != want || strings.Contains(report, "::numeric") != (arg == "v") {
			t.Error(arg, rows, report)
		}
	}
}

func TestAnAverageInAvroIsRefusedWithAdviceThatWorks(t *testing.T) {
	const advice = "round(avg(n), 2)"
	script := preludes["risingwave"] + `CREATE SINK s AS SELECT id, %s AS a FROM orders GROUP BY id
		WITH (connector = 'kafka', topic = 's', primary_key = 'id') FORMAT UPSERT ENCODE AVRO (schema.registry = 'http://registry')`
	if _, _, err := open(fmt.Sprintf(script, "avg(n)")); !strings.Contains(fmt.Sprint(err), advice) {
		t.Error(err)
	}
	if _, _, err := open(fmt.Sprintf(script, advice)); err != nil {
		t.Error(err)
	}
}

func TestMistypedNullIsIgnoredWhereTheEngineGivesNulls(t *testing.T) {
	script := strings.Replace(fmt.Sprintf(lenientFlink, "DOUBLE", "CAST(v AS STRING)"), "WITH (", "WITH ('watershed.mistyped' = 'null', ", 1)
	if rows, leftOut := runOn(t, `{"v":"x"}`, script); rows != "(x=null)" || !strings.Contains(reportOf(t, script), "ignored: watershed.mistyped") {
		t.Error(rows, leftOut)
	}
	if _, _, err := open(strings.Replace(script, "'true'", "'false'", 1)); !strings.Contains(fmt.Sprint(err), "json.ignore-parse-errors") {
		t.Error(err)
	}
}

func TestOnlyTheEqualityOfAJoinChecksForMinusZero(t *testing.T) {
	for condition, want := range map[string]bool{"-t.v = u.v": true, "t.id = u.id AND -t.v = t.v": false} {
		script, err := dialect.Translate(fmt.Sprintf(lenientFlink, "DOUBLE, id INT", "-t.v") + " JOIN t AS u ON " + condition)
		if err != nil || strings.Contains(script.String(), "checked_product") != want {
			t.Error(script, err)
		}
	}
}

func TestAPrintedFloatFitsIntoEveryKindOfGroup(t *testing.T) {
	const sum = "SUM(CAST(n AS DOUBLE) * id)"
	const negated = "CAST(-CAST(n AS DOUBLE) AS STRING)"
	for _, query := range []string{
		"SELECT CAST(" + sum + " AS STRING) FROM orders GROUP BY HOP(ts, INTERVAL '1' MINUTE, INTERVAL '1' HOUR) HAVING " + sum + " > 0",
		"SELECT CAST(" + sum + " / COUNT(*) AS STRING), SUM(DISTINCT n) FROM orders GROUP BY shopId",
		"SELECT CAST(" + sum + " FILTER (WHERE n > 1) AS STRING) FROM orders JOIN shops USING (shopId) GROUP BY ROLLUP (town)",
		"SELECT CAST(" + sum + " OVER (ORDER BY ts) AS STRING) FROM orders",
		"SELECT " + negated + ", COUNT(*) FROM orders WHERE n > 0 GROUP BY SESSION(ts, INTERVAL '1' MINUTE), " + negated,
		"SELECT DISTINCT " + negated + " FROM orders",
	} {
		if _, _, err := open(preludes["flink"] + query); err != nil {
			t.Error(query, err)
		}
	}
}
