package job

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestTwoJobsThatWriteToOnePlaceAreDetected(t *testing.T) {
	places := map[string]string{"db/t": "h:5432/d", "env:D/t": "h:5432/d", "lake/a/b": "/data", "pond/b": "/data/a"}
	place := func(s sinks.Sink) string { return places[s.Target()] }
	const table = "{postgres: {target: db, table: t}}"
	for _, c := range []struct{ mine, theirs, topic, want string }{
		{table, table, "in", "sure: emit.sinks[0] and job j both write to table t: each replaces"},
		{table, "{postgres: {target: db, table: public.t}}", "in", "sure: "},
		{table, table, "elsewhere", "sure: emit.sinks[0] and job j both write to table t: each replaces"},
		{"{postgres: {target: db, table: t, shared: true}}", table, "elsewhere", ""},
		{"{postgres: {target: db, table: t, shared: true}}", table, "in", "sure: "},
		{"{mysql: {target: db, table: t}}", "{mysql: {target: db, table: t}}", "elsewhere", "sure: "},
		{"{mysql: {target: db, table: t}}", "{mysql: {target: db, table: t, shared: true}}", "elsewhere", ""},
		{"{valkey: {target: c, prefix: p}}", "{valkey: {target: c, prefix: p}}", "elsewhere", "sure: "},
		{"{valkey: {target: c, prefix: p, shared: true}}", "{valkey: {target: c, prefix: p}}", "elsewhere", ""},
		{table, "{postgres: {target: db, table: s.t}}", "in", "maybe: emit.sinks[0] and job j both write to table t, unless"},
		{table, "{postgres: {dsn: 'env:D', table: t}}", "in", "sure: "},
		{table, "{postgres: {dsn: 'env:E', table: t}}", "in", ""},
		{table, "{postgres: {target: db, table: T}}", "in", ""},
		{"{postgres: {target: db, table: r.t}}", "{postgres: {target: db, table: s.t}}", "in", ""},
		{"{postgres: {target: db, table: t, mode: append}}", "{postgres: {target: db, table: t, mode: append}}", "elsewhere", "maybe: "},
		{"{postgres: {target: db, table: t, mode: append}}", "{postgres: {target: db, table: t, mode: append}}", "in", "sure: "},
		{"{files: {target: sea, path: a}}", "{files: {target: sea, path: a}}", "in", "sure: emit.sinks[0] and job j both write to the files of sea/a: they compute"},
		{"{files: {target: sea, path: a}}", "{files: {target: sea, path: a}}", "elsewhere", "maybe: "},
		{"{files: {target: sea, path: a}}", "{files: {target: sea, path: a/b}}", "in", "maybe: emit.sinks[0] and job j both write to the files of sea/a"},
		{"{files: {target: sea, path: a}}", "{files: {target: sea, path: ab}}", "in", ""},
		{"{files: {target: lake, path: a/b}}", "{files: {target: pond, path: b}}", "in", "sure: "},
		{table + ", {kafka: {topic: out}}", "{kafka: {topic: out}}", "in", "sure: emit.sinks[1] and job j both write to topic out"},
		{"{pulsar: {target: b, topic: t}}", "{pulsar: {target: b, topic: t}}", "in", "sure: "},
		{"{pulsar: {target: b, topic: t}}", "{pulsar: {target: b, topic: u}}", "in", ""},
		{"{valkey: {target: c, prefix: p}}", "{valkey: {target: c, prefix: p, keep: windows}}", "in", ""},
		{"{valkey: {target: c, prefix: p}}", "{valkey: {target: c, prefix: p, ttl: 1h}}", "in", "sure: emit.sinks[0] and job j both write to the keys p:*"},
		{"{valkey: {target: c, prefix: p}}", "{valkey: {target: c, prefix: 'p:q'}}", "in", "maybe: "},
		{"{mysql: {target: db, table: t}}", "{mysql: {target: db, table: t}}", "in", "sure: "},
		{"{mysql: {target: db, table: t}}", "{mysql: {target: db, table: u}}", "in", ""},
		{"{valkey: {target: c, prefix: p}}", "{valkey: {target: c, prefix: pq}}", "in", ""},
		{"{webhook: {target: hook}}", "{webhook: {target: hook}}", "elsewhere", ""},
		{"{webhook: {target: hook}}", "{webhook: {target: other}}", "in", ""},
		{"{webhook: {target: hook}}", "{webhook: {target: hook}}", "in", "sure: emit.sinks[0] and job j both write to the webhook hook"},
	} {
		mine, err := LoadJob("j.yaml", withSink("k", c.mine))
		theirs, errToo := LoadJob("j.yaml", bytes.Replace(withSink("k", c.theirs), []byte("topic: in"), []byte("topic: "+c.topic), 1))
		if err != nil || errToo != nil {
			t.Fatal(err, errToo)
		}
		var got string
		for _, o := range mine.Overlaps(theirs, place) {
			got += fmt.Sprint(map[bool]string{true: "sure: ", false: "maybe: "}[o.Replaces], o.Text)
		}
		if !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s beside %s: %q, want %q", c.mine, c.theirs, got, c.want)
		}
	}
}

func TestTwoJobsMayShareATopicUnlessRowsAreDoubledOrReplaced(t *testing.T) {
	file := func(source, key, form string) *plan.Plan {
		return mustParse(t, fmt.Sprintf("{name: j, sources: [{topic: %s, format: json, time: ts, key: [%s], aggregates: {n: count()}}], "+
			"window: {tumbling: 1m}, emit: {from: every-region, sinks: [{kafka: {topic: out, form: %s}}]}}", source, key, form))
	}
	for _, c := range []struct {
		mine, theirs *plan.Plan
		harm         string
	}{
		{file("a", "k", "append"), file("b", "k", "append"), ""},
		{file("a", "k", "append"), file("a", "k", "append"), "twice"},
		{file("a", "k", "upsert"), file("b", "k", "upsert"), "replaces"},
		{file("a", "k", "append"), file("b", "k", "upsert"), "replaces"},
		{file("a", "k", "rows"), file("b", "k", "rows"), "replaces"},
		{file("a", "k", "rows"), file("a", "other", "rows"), ""},
	} {
		o := c.mine.Overlaps(c.theirs, func(sinks.Sink) string { return "" })[0]
		if o.Replaces != (c.harm != "") || !strings.Contains(o.Text, c.harm) {
			t.Errorf("%s\nbeside\n%s\n%+v, want %q", c.mine.File, c.theirs.File, o, c.harm)
		}
	}
}

func TestTwoJobsMayShareATableIfAConstantKeepsTheirKeysApart(t *testing.T) {
	file := func(source, channel string) *plan.Plan {
		return mustParse(t, fmt.Sprintf("{name: j, sources: [{topic: %s, format: json, time: ts, key: {channel: %q, k: k}, aggregates: {n: count()}}], "+
			"window: {tumbling: 1m}, emit: {sinks: [{postgres: {target: db, table: t}}]}}", source, channel))
	}
	for channel, apart := range map[string]bool{`"shop"`: true, `"web"`: false, `"Web"`: false, "channel": false} {
		if got := file("a", `"web"`).Overlaps(file("b", channel), func(sinks.Sink) string { return "" }); (got == nil) != apart {
			t.Errorf("beside the channel %s: %+v", channel, got)
		}
	}
}

func TestRegionalJobsShareATopicOnlyInARegionThatRunsBoth(t *testing.T) {
	in := func(regions string) *plan.Plan {
		return mustParse(t, strings.Replace(string(withSink("k", "{kafka: {topic: out}}")), "name: j,", "name: j, scope: region, regions: "+regions+",", 1))
	}
	for regions, want := range map[string]int{"[us]": 0, "[eu, us]": 1} {
		if got := in("[eu]").Overlaps(in(regions), func(sinks.Sink) string { return "" }); len(got) != want {
			t.Errorf("beside a job in %s: %+v", regions, got)
		}
	}
}

func TestANewJobCannotWriteOneTopicTwice(t *testing.T) {
	p, err := LoadJob("j.yaml", withSink("k", "{kafka: {topic: out}}, {kafka: {topic: out}}"))
	if err != nil || !strings.Contains(fmt.Sprint(p.Review.Unfit), "emit.sinks[1] writes to topic out, as an earlier sink does") {
		t.Errorf("%v, %+v", err, p)
	}
}
