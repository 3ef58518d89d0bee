package admission

import (
	"testing"

	"github.com/watershed-db/watershed/region/config"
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
