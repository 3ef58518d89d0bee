package dialect_test

import (
	"strings"
	"testing"
)

const (
	probeSource = `CREATE SOURCE t (zero INT, n INT, big BIGINT, f DOUBLE, r REAL, d NUMERIC, word VARCHAR, half VARCHAR, missing VARCHAR, day VARCHAR,
		ts TIMESTAMP, doc JSONB, empty INT[], tags VARCHAR[], cube INT[][][]) WITH (connector = 'kafka', topic = 't') FORMAT PLAIN ENCODE JSON;`
	probeRecord = `{"zero":0,"n":6,"big":9223372036854775807,"f":1e300,"r":0.1,"d":"1.23456789012345678901234567","word":"né","half":"4.5","day":"2026-02-28",` +
		`"ts":"2026-02-28 07:00:00","doc":{"a":4.5,"b":[1,"x",{"c":2,"d":3}],"e":null,"s":"NaN"},"empty":[],"tags":["a",null,"q"],"cube":[[[1,2],null],[[null,3]]]}`
)

func checkValues(t *testing.T, values [][2]string) {
	t.Helper()
	for _, c := range values {
		t.Run(c[0], func(t *testing.T) {
			if rows, leftOut := runOn(t, probeRecord, probeSource+"SELECT "+c[0]+" AS x FROM t"); rows != "(x="+c[1]+")" {
				t.Errorf("the rows are %s, want %s. %s", rows, c[1], leftOut)
			}
		})
	}
}

func TestRisingWavesInnermostFailureIsNull(t *testing.T) {
	var values [][2]string
	for _, e := range []string{
		"n / zero", "n / 0", "n % zero", "mod(big, zero)", "d / zero", "d % zero", "INTERVAL '1 hour' / zero",
		"big + 1", "big * n", "-(-big - 1)", "abs(-big - 1)", "sqrt(-n)", "sqrt(-d)", "ln(zero)", "exp(f)", "f ^ n",
		"word::int", "half::bigint", "word::numeric", "word::numeric(8, 2)", "word::double", "word::boolean", "word::date", "word::timestamp",
		"(day || ' 07:00:00')::date", "f::bigint", "f::real", "doc::int", "(doc -> 's')::double", "(doc #> '{b,0}')::boolean", "(doc ->> 'b')::int",
		"substr(word, 1, -n)", "overlay(word PLACING 'x' FROM zero)", "to_date(word, 'YYYY-MM-DD')", "to_timestamp(word, 'YYYY-MM-DD')", "make_date(2026, n, 31)",
	} {
		values = append(values, [2]string{e, "null"})
	}
	checkValues(t, append(values, [][2]string{
		{"coalesce(n / zero, 7) + 1", "8"},
		{"count(*) + count(n / zero)", "1"},
		{"coalesce(sum(n) / sum(zero), 7)", "7"},
		{"(' +' || n)::int / n", "1"},
		{"(day::date + 1)::varchar", "2026-03-01"},
		{"day::timestamp < ts", "true"},
		{"(day || ' 07:00')::timestamp = ts", "true"},
		{"(day || ' 09:00:00+02')::timestamptz = ts", "true"},
		{"(day || ' 07:00:00+02')::timestamp = ts", "true"},
		{"(day || 'T07')::timestamp = ts", "true"},
		{"(replace(day, '-', '') || 'T0700')::timestamp = ts", "true"},
		{"replace(day, '-', '')::timestamptz = day::date", "true"},
		{"extract(epoch FROM INTERVAL '1 hour' / n) = 600", "true"},
		{"left('false ', n - 2)::boolean", "false"},
	}...))
}

func TestAValueThatOnlyRisingWaveHasIsNotTakenForNull(t *testing.T) {
	for e, why := range map[string]string{
		"s::double":  "NaN",
		"s::numeric": "NaN",
		"length(repeat(s, n * 1000000))::bigint + 1": "10 MiB",
	} {
		rows, leftOut := runOn(t, probeRecord, probeSource+"SELECT "+e+" AS x FROM (SELECT n, doc ->> 'b' AS b, doc ->> 's' AS s FROM t)")
		if rows != "" || !strings.Contains(leftOut, why) {
			t.Errorf("%s gives %s, and leaves out %s", e, rows, leftOut)
		}
	}
}

func TestRisingWavesFunctionsGiveItsValues(t *testing.T) {
	checkValues(t, [][2]string{
		{`doc ->> 'b' = '[1, "x", {"c": 2, "d": 3}]'`, "true"},
		{"(doc ->> 'b')::jsonb -> 2 ->> 'd'", "3"},
		{"array_length(empty, 1)", "0"},
		{"array_length(cube, n)", "null"},
		{"cardinality(cube)", "4"},
		{"cardinality(ARRAY[ARRAY[n, 1], ARRAY[2]])", "3"},
		{"cardinality(array_agg(tags))", "3"},
		{"array_to_string(cube, '-', '?')", "1-2-?-3"},
		{"array_to_string(ARRAY[n > 0, NULL, n < 0], ' ', 'true')", "t true f"},
		{"array_to_string(ARRAY[ts], ',')", "2026-02-28 07:00:00"},
		{"array_position(tags, missing)", "2"},
		{"array_position(tags, NULL)", "2"},
		{"array_position(tags, tags[3])", "3"},
		{"array_position(empty, NULL)", "null"},
		{"cardinality(array_remove(tags, NULL))", "2"},
		{"array_to_string(array_remove(ARRAY[1, NULL, 2, 1], 1), '-', 'x')", "x-2"},
		{"string_to_array(word, missing)", "[n,é]"},
		{"(string_to_array(day, substr(day, 5, 1)))[2]", "02"},
		{"chr(-n)", ""},
		{`convert_from('\x6e c3a9', 'utf8')`, "né"},
		{`convert_from('a\142'::bytea || '\x63', 'utf8')`, "abc"},
		{`'\x61'::bytea = '\141'`, "true"},
		{"(doc -> 'a')::int", "4"},
		{"(doc -> 'a')::numeric", "4.5"},
		{"'4.5'::jsonb::smallint", "4"},
		{"to_jsonb(r)", "0.10000000149011612"},
		{"to_jsonb(d)", "1.2345678901234567"},
		{"jsonb_typeof(to_jsonb(missing)) = 'null'", "true"},
	})
}

func TestRisingWavesOperatorsSearchJSONAndArrays(t *testing.T) {
	checkValues(t, [][2]string{
		{"ARRAY[doc ? 'e', doc ? 'c', doc ? 'NaN', doc -> 'b' ? 'x', doc -> 'b' ? '1', doc -> 's' ? 'NaN', doc ? missing]", "[true,false,false,true,false,true,null]"},
		{"ARRAY[doc ?| tags, doc ?& tags, doc ?& '{a, b, NULL}', doc ?| ARRAY['q']]", "[true,false,true,false]"},
		{`ARRAY[doc @> '{"b": [{"c": 2.0}, 1]}', doc @> '{"b": 1}', doc -> 'b' @> '1', doc @> '{"z": null}', '{}' <@ doc]`, "[true,false,true,false,true]"},
		{"ARRAY[cube @> ARRAY[3, 1, 1], tags @> tags, empty <@ cube, tags && '{q,z}', cube && empty]", "[true,false,true,true,false]"},
	})
}
