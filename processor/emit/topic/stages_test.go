package topic

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestASweepReachesEveryPartitionThatMayHaveItsShardsRows(t *testing.T) {
	k, _ := newKafka(t)
	for _, topic := range []string{"by-key", "by-shard"} {
		if _, err := k.cluster.(*kafka.Client).CreateTopic(t.Context(), topic, 4, 1, nil); err != nil {
			t.Fatal(err)
		}
	}
	spec := emittest.Staged(t, "", "from: owner, sinks: [{kafka: {topic: by-key}}, {kafka: {topic: by-shard, partition_by: shard}}]")
	if err := emittest.Send(t, k, spec, "1", emit.NewSweep(spec.Stage, 0, 60_000, 519)); err != nil {
		t.Fatal(err)
	}
	const want = `{"shard":"3/8","sweep":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:01:00Z"} ` +
		`{"window_start":"1970-01-01T00:01:00Z","window_end":"1970-01-01T00:01:00Z","key":{"k":null},"revision":519,"retracted":true,` +
		`"shard":"3/8","sweep":"1970-01-01T00:00:00Z"}`
	for topic, partitions := range map[string][]int32{"by-key": {0, 1, 2, 3}, "by-shard": {3}} {
		spans, err := k.cluster.Spans(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		for p, span := range spans {
			var records []log.Record
			if span.End > 0 {
				records, _, err = k.cluster.Fetch(t.Context(), p, 0, 1<<20)
			}
			if err != nil || (len(records) == 1) != slices.Contains(partitions, p.Index) {
				t.Errorf("%v has %d records: %v", p, len(records), err)
			}
			for _, r := range records {
				if got := fmt.Sprintf("%s %s", r.Key, r.Value); got != want {
					t.Errorf("%v has\n%s, want\n%s", p, got, want)
				}
			}
		}
	}
}

func TestARecordsKeyHasRowOnlyIfItHasNothingElse(t *testing.T) {
	k, _ := newKafka(t)
	for key, want := range map[string]string{", key: [k]": `{"k":"x"}`, "": `{"row":"r"}`} {
		j, err := job.LoadJob("job", fmt.Appendf(nil, `{name: a, sources: [{topic: in, format: json, time: ts%s}], select: {v: v},
			emit: {from: owner, sinks: [{kafka: {topic: out}}]}}`, key))
		if err != nil {
			t.Fatal(err)
		}
		o, err := k.Open(t.Context(), emit.Spec{Stage: j.Last(), Epoch: 1, Sinks: j.Emit.Sinks})
		if err != nil {
			t.Fatal(err)
		}
		row := rows.Row{End: 1000, KeyValues: []crdt.Value{crdt.Text("x"), crdt.Text("r")}[2-len(j.Last().Key):], Values: []crdt.Value{crdt.Int(1)}}
		m := o.(*outlet).messages(t.Context(), new(messageBuffer), []rows.Row{row})[0]
		if o.Close(); string(m.Key) != want || string(m.Value) != string(rows.NewJSON(j.Last()).AppendSent(nil, &row)) {
			t.Errorf("with %q the record is %s %s, want the key %s and the whole row", key, m.Key, m.Value, want)
		}
	}
}
