package job

import (
	"fmt"
	"strings"
	"testing"
)

func TestASettingThatWouldFreeNothingSaysSo(t *testing.T) {
	const (
		counts = `sources: [{topic: in, format: json, time: ts, key: [k], aggregates: {n: count()}}]`
		global = counts + `, window: {global: true}`
		table  = `select: {n: n}, sources: [{topic: in, format: json, table: true, envelope: debezium, time: {field: $envelope.source.ts_ms, unit: ms}, key: [k]}]`
	)
	for body, want := range map[string]string{
		global + ", ttl: 1h":                                   "",
		global + ", ttl: 10ms":                                 "1s",
		global + ", retention: 1h":                             "retention frees nothing here: a global window never ends",
		global + ", ttl: 1h, retention: forever":               "both ttl and retention",
		counts + ", ttl: 1h, window: {tumbling: 1m}":           "ttl would free nothing: the job's rows have windows",
		counts + ", ttl: 1h, window: {global: true, count: 5}": "without a ttl",
		table + ", ttl: 1h":                                    "ttl would free nothing: a table's rows stay",
		table + ", retention: 1h":                              "",
		table + ", retention: 1h, emit: {from: every-region}":  "deletes are kept while every region sends",
	} {
		j, err := LoadJob("a.yaml", []byte("{name: a, "+body+"}"))
		got := fmt.Sprint(err)
		if err == nil {
			got = strings.Join(j.Review.Warnings, "\n")
		}
		if !strings.Contains(got, want) || (want == "" && (got != "" || !j.Expires())) {
			t.Errorf("%s:\n%s\nwant %q", body, got, want)
		}
	}
	old, err := Load("a.yaml", []byte("{name: a, retention: 1h, "+table+"}"), pinsAt(12))
	if err != nil || old.Expires() || !strings.Contains(fmt.Sprint(old.Review.Warnings), "as it did when it began") {
		t.Errorf("a job of an earlier format: %+v, %v", old, err)
	}
}
