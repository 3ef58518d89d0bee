package jobview

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/guarantee"
	"github.com/watershed-db/watershed/processor/job"
)

func TestEachSinkIsDescribedByItsModeAndByWhatItsRowsWaitFor(t *testing.T) {
	const (
		events = `format: json, time: {field: ts, unit: ms}, key: [k]`
		counts = `sources: [{topic: a, ` + events + `, aggregates: {n: count()}}], window: `
		pairs  = `select: {v: b.v}, sources: [{as: a, topic: a, ` + events + `}, {as: b, topic: b, ` + events
		first  = `sources: [{topic: a, ` + events + `, aggregates: {v: first(v)}}], window: {global: true, every: change}`
		once   = `form: append, corrections: reject`

		timed    = "append-only, with event time; its rows wait for "
		updating = "updating, without event time; its rows wait for "
		ownTime  = timed + "the watermark to pass their own time, or their last possible match; corrections are "
	)
	for _, c := range []struct{ body, sink, want string }{
		{`sources: [{topic: a, ` + events + `}], select: {v: v}`, once, timed + "nothing"},
		{pairs + `}], join: {between: [-1d, 1d]}`, once, timed + "nothing"},
		{pairs + `}], join: {type: left, between: [-1d, 1d]}`, once, ownTime + "rejected"},
		{pairs + `, table: true, envelope: upsert}], join: {lookup: b}`, "form: append, corrections: append", ownTime + "sent"},
		{first, once, ownTime + "rejected"},
		{first, "form: upsert", "updating, with event time; its rows wait for nothing"},
		{counts + "{tumbling: 1m}", once, timed + "the watermark to pass the end of their window; corrections are rejected"},
		{counts + "{tumbling: 1m}", "form: upsert, early: true", "updating, with event time; its rows wait for nothing"},
		{counts + "{global: true, every: change}", "form: upsert", updating + "nothing"},
		{counts + "{global: true, every: 10s}", "form: upsert", updating + "a batch, at most every 10s"},
		{counts + "{global: true, count: 5}", "form: upsert", updating + "5 more records of their key"},
		{pairs + `, table: true, envelope: upsert}], join: {type: left}`, "partition_by: key", updating + "nothing"},
	} {
		p, err := job.LoadJob("job.yaml", []byte("{name: j, retention: forever, "+c.body+", emit: {from: every-region, sinks: [{kafka: {topic: out, "+c.sink+"}}]}}"))
		if err != nil {
			t.Errorf("%s: %v", c.body, err)
			continue
		}
		if got := strings.TrimPrefix(NewPlannedSinks(p, guarantee.Deployment{})[0].Line(), "  sink kafka:out: "); got != c.want {
			t.Errorf("%s with %s is\n%s, want\n%s", c.body, c.sink, got, c.want)
		}
	}
}

func TestEventTimeSurvivesDeduplicationAndNotAnAggregate(t *testing.T) {
	p, err := job.LoadJob("job.yaml", []byte(`{name: j, retention: forever, stages: {
  first: {sources: [{topic: a, format: json, time: {field: ts, unit: ms}, key: [k], aggregates: {v: first(v)}}], window: {global: true}},
  minutes: {sources: [{stage: first, time: event, key: [v], aggregates: {n: count()}}], window: {tumbling: 1m}},
  total: {sources: [{stage: minutes, key: [v], aggregates: {n: sum(n)}}], window: {global: true}}},
  sources: [{stage: total, aggregates: {most: max(n)}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	edges := NewPlannedEdges(p)
	for i, want := range []Changelog{{AppendOnly, true}, {AppendOnly, true}, {Updating, false}} {
		if edges[i].Changelog != want {
			t.Errorf("%s, want %v", edges[i].Line(), want)
		}
	}
}
