package admission

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/region/base/config"
)

// Who is to own the shards may be corrected until the folder begins, and not later.
func TestFoundersMayChangeAtFirst(t *testing.T) {
	t.Parallel()
	c := config.Config{Data: t.TempDir(), Region: "a", Regions: []config.Region{{Name: "a", Member: 1}, {Name: "b", Member: 2}}}
	for _, x := range []struct {
		owner  string
		begins bool
		want   string
	}{{"a", true, "a"}, {"b", true, "b"}, {"a", false, "b"}} {
		c.Owner = x.owner
		if got, err := loadGenesis(c, x.begins); err != nil || got.Owner != x.want {
			t.Errorf("%+v: %s, %v", x, got.Owner, err)
		}
	}
}

func TestShardsBeginWithTheFirstNumbersAfterARegionHasANewOne(t *testing.T) {
	t.Parallel()
	n := new(Node)
	n.o.Config = config.Config{Data: t.TempDir(), Region: "b", Owner: "a", Regions: []config.Region{{Name: "a", Member: 1}, {Name: "b", Member: 2}}}
	first, err := loadGenesis(n.o.Config, true)
	if err != nil {
		t.Fatal(err)
	}
	n.genesis.Store(first)
	before := n.FirstOwnership()
	n.o.Config.Regions[0].Member = 3
	if after := n.FirstOwnership(); !reflect.DeepEqual(before, after) {
		t.Errorf("shards began with %+v, and now begin with %+v", before, after)
	}
}
