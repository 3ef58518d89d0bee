package read

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

func TestAShardReadsNoRowOutsideTheBoundsOfTheKey(t *testing.T) {
	region := peertest.New(t, peertest.Options{}, "a").Region("a")
	g, put := startLookup(t, region)
	put(1, 100, 5)
	put(1, 101, 6)
	for k := range 6 {
		put(0, k, 100+k%2)
	}
	snap, err := region.Replica.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()

	number := func(n int64) *watershedv1.Value { return apivalue.Of(crdt.Int(n)) }
	result, table := snap.Generation(g.ID).Result(), snap.Generation(g.ID).Stage(0)
	for _, c := range []struct {
		stage           *shard.StageView
		least, greatest *watershedv1.Value
		want            []string
	}{
		{result, nil, nil, []string{"0=5", "1=6", "2=5", "3=6", "4=5", "5=6"}},
		{result, number(2), number(3), []string{"2=5", "3=6"}},
		{result, number(5), nil, []string{"5=6"}},
		{result, nil, number(0), []string{"0=5"}},
		{result, number(3), number(2), nil},
		{table, number(3), number(4), []string{"3=101", "4=100"}},
	} {
		s, err := newSelection(c.stage.Spec, c.stage.Secret, &watershedv1.Selection{LeastKey: c.least, GreatestKey: c.greatest})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		err = snap.Rows(c.stage, s.span(c.stage), func(row *rows.Row) error {
			got = append(got, fmt.Sprintf("%d=%d", row.KeyValues[0].Int(), row.Values[0].Int()))
			return nil
		})
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("stage %d from %v to %v: got %q, want %q: %v", c.stage.Number(), c.least, c.greatest, got, c.want, err)
		}
	}
}

func TestTheBoundsOfTheKeyFilterTheRowsOfWindows(t *testing.T) {
	s := mustSelect(t, &watershedv1.Selection{LeastKey: apivalue.Of(crdt.Text("Basel")), GreatestKey: apivalue.Of(crdt.Text("Bern"))})
	for city, want := range map[string]bool{"Aarau": false, "Basel": true, "Bern": true, "Berne": false} {
		if got := s.wants(&rows.Row{End: 60_000, KeyValues: []crdt.Value{crdt.Text(city), crdt.Int(1)}}); got != want {
			t.Errorf("%s is selected: %v, want %v", city, got, want)
		}
	}
}
