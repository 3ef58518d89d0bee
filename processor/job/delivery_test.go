package job

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
)

func TestOptionsOfDeliveryThatCantHoldAreRefused(t *testing.T) {
	const (
		counts = `sources: [{topic: a, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: `
		totals = `stages: {s: {` + counts + `{tumbling: 1m}}}, sources: [{stage: s, key: [k], aggregates: {n: max(n)}}], window: {global: true}`
		timed  = `stages: {s: {` + counts + `{global: true}}}, sources: [{stage: s, time: event, aggregates: {n: max(n)}}], window: {tumbling: 1m}`
		minute = counts + "{tumbling: 1m}"
		hook   = "{webhook: {target: h}}"
	)
	for _, c := range []struct {
		body, sinks string
		inForce     uint32
		want        string
	}{
		{minute, "{kafka: {topic: o, form: append, corrections: reject, early: true}}", format.Delivery, "each row's first version"},
		{minute, "{kafka: {topic: o, early: true}}, {kafka: {topic: p}}", format.Delivery, "written in one transaction"},
		{minute, "{kafka: {topic: o, early: true, partition_by: shard}}", format.Delivery, "no order in time"},
		{minute, "{kafka: {topic: o, early: true}}, " + hook, format.Delivery, ""},
		{totals, "{kafka: {topic: o, early: true}}, " + hook, format.Delivery, "all read one global stage"},
		{timed, hook, format.Delivery, "have no event time"},
		{minute, "{kafka: {topic: o, early: true}}", format.Delivery - 1, "watershed upgrade"},
		{counts + "{global: true, every: change}", hook, format.Delivery - 1, "watershed upgrade"},
	} {
		file := "{name: j, retention: forever, " + c.body + ", emit: {from: every-region, sinks: [" + c.sinks + "]}}"
		_, err := ParsePinned("job.yaml", []byte(file), BuiltinsAt(c.inForce))
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s\nsays %v, want %q", file, err, c.want)
		}
	}
}

func TestNoPartitionIsIdleWithinItsWatermarkDelayByDefault(t *testing.T) {
	for source, want := range map[string][2]int64{ // in formats 17 and 18
		"out_of_orderness: 5s":                                            {30_000, 30_000},
		"out_of_orderness: 90s":                                           {30_000, 90_000},
		"out_of_orderness: 90s, idle_after: 2s":                           {2000, 2000},
		"out_of_orderness: 5s, table: true, envelope: debezium, key: [k]": {1000, 5000},
	} {
		file := []byte("{name: a, sources: [{topic: t, format: json, time: at, " + source + "}], select: {n: n}}")
		for i, inForce := range []uint32{17, 18} {
			p, err := Load("a.yaml", file, BuiltinsAt(inForce))
			if err == nil {
				p, err = Load("a.yaml", file, BuiltinsOf(p))
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := p.Sources()[0].IdleAfter; got != want[i] {
				t.Errorf("%s in format %d: idle after %d ms, want %d", source, inForce, got, want[i])
			}
		}
	}
}
