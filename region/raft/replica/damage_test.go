package replica

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestCorruptStateCountsAsDamageButNewerStateDoesNot(t *testing.T) {
	for _, c := range []struct {
		err    error
		damage bool
	}{
		{catalog.ErrState, true},
		{shard.ErrDiverged, true},
		{group.ErrCorrupt, true},
		{group.ErrStateBehind, true},
		{group.ErrLogDamaged, false},
		// A newer build reads it well: rebuilding it would throw away what is whole.
		{fmt.Errorf("%w: %w", catalog.ErrState, catalog.ErrNewer), false},
		{fmt.Errorf("%w: %w", group.ErrCorrupt, group.ErrNewer), false},
	} {
		if isDamage(fmt.Errorf("open: %w", c.err)) != c.damage {
			t.Errorf("%v: wanted damage %v", c.err, c.damage)
		}
	}
}
