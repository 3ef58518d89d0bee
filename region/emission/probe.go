package emission

import (
	"time"

	"github.com/watershed-db/watershed/region/shard"
)

// A volatile sink may lose its last commits, or all of them. Its cursor is lost with them, so a cursor that is behind the outbox shows
// the loss. For that the cursor follows every batch, also one without rows, and is written again while nothing is sent.

// probeEvery is how often the cursor of an idle sink is written again, if the sink may lose commits.
const probeEvery = 5 * time.Second

// renewEvery returns how long the sink's cursor may go without being written.
func (e *Emission) renewEvery(st *shard.State, g *shard.OutletView) time.Duration {
	if probed(st, g) {
		return e.probe
	}
	return e.renew
}
