package topic

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rowheader"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestARowIsADuplicateOutsideItsHomeRegion(t *testing.T) {
	var rows []rows.Row
	for _, origin := range []crdt.RegionID{"east", "west", "removed"} {
		name := record.AppendPlace(record.AppendHead(nil, 0, 5), &crdt.Source{Region: origin}, 7)
		rows = append(rows, emittest.Typed(0, 1, record.Text(name), crdt.Int(1)))
	}
	for _, sink := range []string{"topic: out", "topic: out, form: append"} {
		j, err := job.LoadJob("job.yaml", []byte(`{name: test, sources: [{topic: in, format: json, time: ts}], select: {n: n},
  emit: {from: every-region, sinks: [{kafka: {`+sink+`}}]}}`))
		succeeds(t, err)
		for region, want := range map[string][]bool{"east": {false, true, false}, "west": {true, false, true}} {
			k, _ := newKafka(t)
			s := emit.Spec{Deployment: "test", Region: region, Stage: j.Last(), Epoch: 3, Sinks: j.Emit.Sinks}
			s.Homes = func() emit.Homes { return emit.Homes{"east", "west"} }
			succeeds(t, emittest.Send(t, k, s, "1", rows...))
			var got []bool
			succeeds(t, (&stored.Topic{Cluster: k.cluster, Name: "out"}).Records(t.Context(), func(r *log.Record) error {
				got = append(got, rowheader.IsDuplicate(r.Headers, []byte("test/"+region+"/out")))
				return nil
			}))
			if !slices.Equal(got, want) {
				t.Errorf("%s in %s: the duplicates are %v, want %v", sink, region, got, want)
			}
		}
	}
}

func TestARepairIgnoresTheSweepOfAJobWithoutStages(t *testing.T) {
	for _, format := range []string{"json", "avro", "protobuf"} {
		k, _ := newKafka(t)
		withRegistry(t, k)
		s := flat(t, "format: "+format)
		succeeds(t, emittest.Send(t, k, s, "1", version("x", 2)))
		succeeds(t, emittest.Send(t, k, s, "2", emit.NewSweep(s.Stage, crdt.MinTime, crdt.MaxTime, 4)))
		emittest.Compare(t, k, s, emittest.Verdicts{Equal: 1}, version("x", 2))
	}
}
