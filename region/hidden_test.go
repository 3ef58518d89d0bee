package region

import (
	"slices"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAWatchGivesTheIDsThatFindItsRows(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 2)
	feed := c.feed(c.apply(0, toyJob+"hide: [k]\n").Job.Generation, 0)
	feed.send(0, 500, "before")
	state := watershedv1.NewStateServiceClient(c.conn(0))
	watch, err := state.Watch(t.Context(), &watershedv1.WatchRequest{Selection: &watershedv1.Selection{Job: "toy"}, Snapshot: true})
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for len(ids) < 2 {
		m, err := watch.Recv()
		if err != nil {
			t.Fatal(err)
		}
		if columns := m.GetColumns(); columns != nil && !slices.Equal(columns.GetKey(), []string{"row"}) {
			t.Fatalf("the key is %q", columns.GetKey())
		}
		for _, row := range m.GetRows() {
			if id := row.GetKey()[0].GetText(); !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
		if m.GetSynced() != nil {
			feed.send(0, 600, "after")
		}
	}
	for id, want := range map[string]int{ids[0]: 1, ids[1]: 1, "before": 0, "after": 0} {
		key := []*watershedv1.KeyFilter{{Name: "row", Value: &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: id}}}}
		got, err := state.Get(t.Context(), &watershedv1.GetRequest{Selection: &watershedv1.Selection{Job: "toy", Key: key}})
		if err != nil || len(got.GetRows()) != want || slices.Contains(ids, id) != (want == 1) {
			t.Errorf("%q of the ids %q finds %v, %v", id, ids, got.GetRows(), err)
		}
	}
}
