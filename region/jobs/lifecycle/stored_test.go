package lifecycle

import (
	"testing"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestAReplayKeepsOnlyWhatItsSharedSinksHold(t *testing.T) {
	load := func(inForce uint32, sink string) *plan.Plan {
		j, err := job.Load("j", []byte(`{name: j, window: {tumbling: 1m}, emit: {sinks: [`+sink+`]},
  sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {n: count()}}]}`), migratetest.PinsAt(inForce))
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	const cache, upserts = "{valkey: {target: cache}}", "{kafka: {topic: out, form: upsert}}"
	for _, c := range []struct {
		began         uint32
		before, after string
		want          plan.Stored
	}{
		{12, cache, cache, plan.Stored{KeepsDeletes: true, RowInNames: true}},
		{12, cache, "{valkey: {target: cache, prefix: other}}", plan.Stored{}},
		{13, cache, cache, plan.Stored{KeepsDeletes: true}},
		{16, upserts, upserts, plan.Stored{KeepsDeletes: true, HashedKeys: true}},
		{16, upserts, cache, plan.Stored{}},
		{17, upserts, upserts, plan.Stored{KeepsDeletes: true}},
	} {
		if got := ofSharedSinks(load(c.began, c.before), load(20, c.after)); got != c.want {
			t.Errorf("%s of format %d, replayed to %s: it keeps %v", c.before, c.began, c.after, got.Names())
		}
	}
}
