package job

import (
	"fmt"
	"strings"
	"testing"
)

func withColumns(source string) []byte {
	return []byte("name: j\nwindow: {global: true}\nsources: [{topic: t, time: $timestamp, key: [k, d], aggregates: {n: count()}, " + source + "}]")
}

func TestColumnsTypeTheKeyUnlessTheyArePlainOnesOfCSV(t *testing.T) {
	for source, want := range map[string]string{
		"format: json, columns: {k: text, d: decimal(12,2), e: decimal(4, 2)}": "[{k text 0} {d decimal 2}]",
		"format: json, columns: {k: int}":                                      "[{k int 0} {d any 0}]",
		"format: csv, columns: {k: bool, d: decimal(3)}":                       "[{k bool 0} {d decimal 3}]",
		"format: csv, columns: {k: text, d: float}":                            "[{k any 0} {d any 0}]",
	} {
		j, err := LoadJob("j", withColumns(source))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(j.Last().KeyColumns()); got != want {
			t.Errorf("%s: %s, want %s", source, got, want)
		}
	}
}

func TestColumnsMeanTheirTypesAndNotTheirSpelling(t *testing.T) {
	meaning := func(source string) [32]byte {
		j, err := LoadJob("j", withColumns("format: json, "+source))
		if err != nil {
			t.Fatal(err)
		}
		return j.Meaning()
	}
	first := meaning("columns: {k: text, d: decimal(2)}")
	if meaning(`columns: {d: "decimal(18, 2)", k: text}`) != first {
		t.Error("order and spelling change the meaning")
	}
	for _, other := range []string{"decimal(3)}", "decimal(17,2)}", "decimal(2)}, decimals: base64"} {
		if meaning("columns: {k: text, d: "+other) == first {
			t.Errorf("%s means the same", other)
		}
	}
}

func TestWrongColumnsAreRefused(t *testing.T) {
	for source, want := range map[string]string{
		"format: json, columns: {d: decimal}":           "decimal(s) or decimal(p,s)",
		"format: json, columns: {d: decimal(81,2)}":     "at most 38",
		"format: json, columns: {d: decimal(2,3)}":      `is "decimal(2,3)"`,
		"format: json, columns: {d: numeric}":           "bool | decimal(p,s)",
		"format: json, columns: {$key: text}":           "a field of the record's value",
		"format: json, decimals: base64":                "which has no scale",
		"format: csv, decimals: text":                   "is not supported for a csv source",
		"format: avro, schema: s, columns: {k: float} ": "k is a text in the schema, and float in columns",
	} {
		file := withColumns(source)
		if strings.Contains(source, "avro") {
			file = append(file, "\n"+`schemas: {s: '{"type":"record","name":"R","fields":[{"name":"k","type":"string"},{"name":"d","type":"int"}]}'}`...)
		}
		if _, err := LoadJob("j", file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", source, err, want)
		}
	}
}
