package read

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// groupedByBuyer returns a stage whose rows have the key shop, and lie on the shards of their buyers.
func groupedByBuyer(t *testing.T) *plan.Stage {
	j, err := job.LoadJob("v.yaml", []byte(`{name: v,
		stages: {s: {sources: [{topic: t, format: json, time: ts}], select: {shop: shop, buyer: buyer}}},
		sources: [{stage: s, key: [shop]}], select: {buyer: buyer}, keep_order: [buyer]}`))
	if err != nil {
		t.Fatal(err)
	}
	return j.Last()
}

func TestAKeyWhoseRowsMoveForTheirOrderIsSoughtInAllShards(t *testing.T) {
	const shards = 8
	s, err := newSelection(groupedByBuyer(t), rowid.Secret{}, &watershedv1.Selection{Key: []*watershedv1.KeyFilter{keyPart("shop", crdt.Text("a"))}})
	if err != nil {
		t.Fatal(err)
	}
	if got := s.shards(keyspace.AllShards(shards)); len(got) != shards || len(s.keys) != 1 {
		t.Errorf("%d keys are sought in the shards %v", len(s.keys), got)
	}
}

func TestARowThatMovesForItsOrderReachesTheWatchersOfItsKey(t *testing.T) {
	shop := crdt.Text("a").AppendKey(nil)
	w := watcher(string(shop))
	f := testBroadcast(w)
	f.spec = groupedByBuyer(t)
	f.slots = f.spec.Keys()
	key := record.Close(record.AppendGroup(record.Open(shop), []crdt.Value{crdt.Text("ann")}, f.spec.Order.By))
	f.tell(t.Context(), &changes{rows: []*rows.Row{{Key: key}}})
	if w.mu.rows != 1 {
		t.Errorf("the watcher has %d rows, want 1", w.mu.rows)
	}
}

func TestAggregatesThatSomeMembersPlaceAreFoundByTheirKey(t *testing.T) {
	j, err := job.LoadJob("v.yaml", []byte(`{name: v, sources: [{topic: t, format: json, time: ts, key: [shop, buyer], aggregates: {n: count()}}],
		window: {tumbling: 1m}, keep_order: [buyer]}`))
	if err != nil {
		t.Fatal(err)
	}
	shop, buyer, all := crdt.Text("a"), crdt.Text("ann"), keyspace.AllShards(1024)
	s, err := newSelection(j.Last(), rowid.Secret{}, &watershedv1.Selection{Key: []*watershedv1.KeyFilter{keyPart("shop", shop), keyPart("buyer", buyer)}})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := s.shards(all), all.Of(buyer.AppendKey(nil)); len(got) != 1 || got[0] != want {
		t.Errorf("the key is sought in the shards %v, want %d", got, want)
	}
	w := watcher(string(s.keys[0]))
	f := testBroadcast(w)
	f.spec, f.slots = j.Last(), j.Last().Keys()
	if f.tell(t.Context(), &changes{rows: []*rows.Row{{Key: s.keys[0]}}}); w.mu.rows != 1 {
		t.Errorf("the watcher has %d rows, want 1", w.mu.rows)
	}
}
