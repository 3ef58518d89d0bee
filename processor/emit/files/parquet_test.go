package files

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func ridesSpec(t testing.TB) emit.Spec {
	j, err := job.LoadJob("rides.yaml", []byte(`{name: rides, sources: [{topic: rides, format: json, time: ts, key: {cell: "geohash(lat, lon, 6)"},
  aggregates: {rides: count(), drivers: distinct(driver), mean: avg(fare)}}], window: {tumbling: 1m}, emit: {sinks: [{files: {target: lake}}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	return emit.Spec{Deployment: "bench", Region: "a", Stage: j.Last(), Epoch: 1, Sinks: j.Emit.Sinks}
}

// ridesOf returns n rows of a minute.
func ridesOf(minute, n int64) (made []rows.Row) {
	for i := minute; i < minute+n; i++ {
		made = append(made, rows.Row{Start: minute * 60_000, End: (minute + 1) * 60_000, KeyValues: []crdt.Value{crdt.Text(fmt.Sprintf("d%05x", i))},
			Values:   []crdt.Value{crdt.Int(1 + i%97), crdt.Int(1 + i%13), crdt.Float(float64(i*7919%10007) / 7)},
			Revision: uint64(1 + i%97), Complete: true, Hidden: i%1000 == 0})
	}
	return made
}

// BenchmarkParquet commits batches of 10,000 rows to a folder.
func BenchmarkParquet(b *testing.B) {
	opener := New(sinks.Targets{"lake": {"url": b.TempDir()}}, nil, emit.NewRejects(hclog.NewNullLogger()))
	o, err := opener.Open(b.Context(), ridesSpec(b))
	if err != nil {
		b.Fatal(err)
	}
	defer o.Close()
	rows := ridesOf(0, 10_000)
	for b.Loop() {
		for part := range slices.Chunk(rows, 1000) {
			if err := o.Write(b.Context(), part); err != nil {
				b.Fatal(err)
			}
		}
		if err := o.Commit(b.Context(), "1"); err != nil {
			b.Fatal(err)
		}
	}
}
