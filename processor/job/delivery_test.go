package job

import (
	"strings"
	"testing"
)

func TestOptionsOfDeliveryThatCantHoldAreRefused(t *testing.T) {
	const (
		counts = `sources: [{topic: a, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: `
		totals = `stages: {s: {` + counts + `{tumbling: 1m}}}, sources: [{stage: s, key: [k], aggregates: {n: max(n)}}], window: {global: true}`
		timed  = `stages: {s: {` + counts + `{global: true}}}, sources: [{stage: s, time: event, aggregates: {n: max(n)}}], window: {tumbling: 1m}`
		minute = counts + "{tumbling: 1m}"
		hook   = "{webhook: {target: h}}"
	)
	for _, c := range []struct{ body, sinks, want string }{
		{minute, "{kafka: {topic: o, form: append, corrections: reject, early: true}}", "each row's first version"},
		{minute, "{kafka: {topic: o, early: true}}, {kafka: {topic: p}}", "written in one transaction"},
		{minute, "{kafka: {topic: o, early: true, partition_by: shard}}", "no order in time"},
		{minute, "{kafka: {topic: o, early: true}}, " + hook, ""},
		{totals, "{kafka: {topic: o, early: true}}, " + hook, "all read one global stage"},
		{timed, hook, "have no event time"},
	} {
		file := "{name: j, retention: forever, " + c.body + ", emit: {from: every-region, sinks: [" + c.sinks + "]}}"
		_, err := LoadJob("job.yaml", []byte(file))
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s\nsays %v, want %q", file, err, c.want)
		}
	}
}

func TestNoPartitionIsIdleWithinItsWatermarkDelayByDefault(t *testing.T) {
	for source, want := range map[string]int64{
		"out_of_orderness: 5s":                                            30_000,
		"out_of_orderness: 90s":                                           90_000,
		"out_of_orderness: 90s, idle_after: 2s":                           2000,
		"out_of_orderness: 5s, table: true, envelope: debezium, key: [k]": 5000,
	} {
		p := storedAt(t, "{name: a, sources: [{topic: t, format: json, time: at, "+source+"}], select: {n: n}}", nil)
		if got := p.Sources()[0].IdleAfter; got != want {
			t.Errorf("%s: idle after %d ms, want %d", source, got, want)
		}
	}
}
