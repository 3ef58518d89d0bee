package catalog

import (
	"maps"

	"github.com/watershed-db/watershed/crdt"
)

// NeverWhole is the WholeFrom of a generation that lacks rows of a table, and so may lack something in any window: the end of the year 9999.
const NeverWhole = 253402300799999

// WholeFrom says from when a generation is whole, as far as this region can tell: windows that begin at or after from lack no record
// that its logs have lost, and none of a sealed log or a removed region. from is crdt.MinTime if nothing is lacking. It says nothing
// until the region has decided the generation's first points.
func (r *Catalog) WholeFrom(id crdt.GenerationID) (from int64, decided bool) {
	from, ok := r.whole[id]
	if !ok {
		from = crdt.MinTime
	}
	return from, r.HasDecided(id)
}

// SetWholeFrom records from when a generation is whole; the catalog must be a clone.
func (r *Catalog) SetWholeFrom(id crdt.GenerationID, from int64) {
	whole := map[crdt.GenerationID]int64{}
	maps.Copy(whole, r.whole)
	whole[id], r.whole = from, whole
}

// Generation returns a live generation's part in its job's Lineage. For any other id it returns that of a job that was only applied.
func (r *Catalog) Generation(id crdt.GenerationID) Generation {
	if g, ok := r.lineages[r.jobOf[id]].Generation(id); ok {
		return g
	}
	return Generation{ID: id, Number: 1, Rate: Unlimited, Start: crdt.MinTime}
}
