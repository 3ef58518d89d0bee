package coordinator

import (
	"cmp"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
)

func TestAReaderIsToldHowToCountAnotherJobsRowsOnce(t *testing.T) {
	parse := func(file string, stored ...plan.Stored) *plan.Plan {
		p, err := job.Begin("job.yaml", []byte(file), cmp.Or(stored...))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	load := func(topic, rest string, stored ...plan.Stored) *plan.Plan {
		return parse("{name: of-"+topic+", sources: [{topic: "+topic+", format: json, time: ts, key: [k], aggregates: {n: count()}}], window: {tumbling: 1m}"+rest+"}", stored...)
	}
	filter := parse(`{name: filter, sources: [{topic: in, format: json, time: ts}], select: {k: k},
  emit: {from: every-region, sinks: [{kafka: {topic: filtered, form: append}}]}}`)
	pipe := func(from, to, rest string) *plan.Plan {
		p, err := job.LoadPipe("pipe.yaml", []byte("{name: to-"+to+", from: {topic: "+from+", format: json}, select: {k: k}, to: {topic: "+to+"}"+rest+"}"))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	pipes := []*plan.Plan{
		pipe("filtered", "piped", ""),
		pipe("piped", "one", ", scope: region, regions: [a]"),
		pipe("piped", "two", ", scope: region, regions: [a, b]"),
		pipe("two", "behind-two", ""),
		pipe("other", "events", ", scope: region, regions: [a, b]"),
	}
	writer := load("in", ", emit: {from: every-region, sinks: [{kafka: {topic: log, form: append}}, {kafka: {topic: last, form: upsert}}, {kafka: {topic: ranked, form: rows}}]}")
	table := func(topic, rest string, stored ...plan.Stored) *plan.Plan {
		return parse("{name: table, sources: [{topic: "+topic+", format: json, table: true, envelope: upsert, key: [k]}], select: {n: n}"+rest+"}", stored...)
	}
	expiring := parse(`{name: recent, sources: [{topic: in, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: {global: true, every: 1s},
  ttl: 1d, emit: {sinks: [{kafka: {topic: recent, form: upsert}}]}}`)
	for _, c := range []struct {
		reader  *plan.Plan
		regions int
		want    string
	}{
		{load("log", ""), 1, ""},
		{load("log", "", plan.Stored{UniqueRows: true}), 2, ""},
		{load("log", ""), 2, "watershed job switch of-log --to REPLAY"},
		{load("log", ", emit: {sinks: [{kafka: {topic: out, form: append}}]}"), 2, "a source with unique"},
		{load("filtered", ", emit: {sinks: [{kafka: {topic: out, form: append}}]}"), 2, "each row of job filter only from topic filtered"},
		{load("piped", ""), 2, "each row of job filter only from topic piped"},
		{load("one", ""), 2, ""},
		{load("two", ""), 2, "pipe to-two forwards all rows of job filter in each of a, b"},
		{load("behind-two", ""), 2, "pipe to-two forwards all rows of job filter in each of a, b"},
		{load("two", ", scope: region"), 2, ""},
		{load("events", ""), 2, ""},
		{load("other", ""), 2, ""},
		{load("last", ""), 2, "envelope: upsert"},
		{load("ranked", ""), 2, "envelope: rows"},
		{table("last", ""), 2, ""},
		{table("last", "", plan.Stored{UnrankedUpserts: true}), 2, "watershed job replay table"},
		{table("recent", ""), 2, "With scope: region"},
		{table("recent", ""), 1, ""},
		{table("recent", ", scope: region"), 2, ""},
	} {
		w := writers{jobs: append([]*plan.Plan{writer, filter, expiring}, pipes...), regions: c.regions}
		got := strings.Join(append(w.formWarnings(c.reader), w.duplicateWarnings(c.reader)...), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s in %d regions: %q, want %q", c.reader.Name, c.regions, got, c.want)
		}
	}
}

func TestAWitnessHasWrittenNoDuplicates(t *testing.T) {
	f := newFixture(t)
	f.c.o.Members = []crdt.RegionID{"a", "b"}
	f.c.o.Witnesses = []crdt.RegionID{"added", "removed"}
	f.must(&members.Tell{At: catalog.GenerationOf(1, 9), Regions: []catalog.RegionStage{
		{Region: "added", Stage: catalog.Member}, {Region: "b", Stage: catalog.Removed}, {Region: "removed", Stage: catalog.Removed},
	}})
	if got := f.c.writersFor(&plan.Plan{}).regions; got != 2 {
		t.Errorf("%d regions have held data, want a and b", got)
	}
}
