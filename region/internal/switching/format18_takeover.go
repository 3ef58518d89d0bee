package switching

import (
	"time"

	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// GuessSwitch is TakeOver for a Lineage from before format.Catalog. The former owner may have switched by an entry that is lost, and
// then sinks have rows that the old generation's could not replace.
func (x *Rescaler) GuessSwitch(now time.Time) registry.Lineage {
	switch r := x.lineage.Rescale; {
	case r.Phase == registry.HandingOver:
		next := x.lineage.Rescaled(now.UnixMilli())
		next.Rescale.Forced = true
		return next
	case r.Stopped():
		return x.TakeOver()
	}
	return x.lineage
}
