package nemesis

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/cluster"
)

func TestServiceIsPromisedWhereverSomeExplanationOfTheFaultsLeavesEnough(t *testing.T) {
	c := &cluster.Cluster{}
	for _, name := range []string{"east", "west"} {
		c.Regions = append(c.Regions, &cluster.Region{Name: name, Nodes: cluster.Nodes{{ID: name + "1"}, {ID: name + "2"}, {ID: name + "3"}}})
	}
	c.Regions = append(c.Regions, &cluster.Region{Name: "arbiter", Witness: true, Nodes: cluster.Nodes{{ID: "arbiter1"}}})
	east, west, both := c.Regions[0].Nodes.IDs(), c.Regions[1].Nodes.IDs(), []string{"east", "west"}
	for name, test := range map[string]struct {
		injuries                    []*injury
		whole, owner, webhook, gray bool
		regions                     []string
	}{
		"no fault":              {nil, true, true, true, false, both},
		"a node in each region": {[]*injury{{kills, east[:1], nil}, {sickens, west[:1], nil}}, true, true, true, true, both},
		"two nodes of a region": {[]*injury{{kills, east[:1], nil}, {kills, east[1:2], nil}}, false, true, true, false, []string{"west"}},
		"a cut":                 {[]*injury{{severs, east, append(west, "arbiter1")}}, false, true, true, false, both},
		"a slow broker":         {[]*injury{{degrades, east, []string{"east/kafka"}}}, false, true, true, true, []string{"west"}},
		"no way to the webhook": {[]*injury{{severs, east, []string{webhook}}}, false, true, true, true, both},
		"none has a way to it":  {[]*injury{{severs, east, []string{webhook}}, {severs, west, []string{webhook}}}, false, true, false, true, both},
		"no majority":           {[]*injury{{kills, append(east, "arbiter1"), nil}}, false, false, false, false, []string{"west"}},
		"a procedure":           {[]*injury{{harm: halts}}, false, false, false, true, nil},
	} {
		h := healthOf(c, test.injuries)
		if h.Whole != test.whole || slices.Contains(h.Targets, "") != test.owner || slices.Contains(h.Targets, webhook) != test.webhook ||
			h.Gray != test.gray || !slices.Equal(h.Regions, test.regions) {
			t.Errorf("%s: %+v", name, h)
		}
	}
}
