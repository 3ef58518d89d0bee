package emit

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// Homes lists the regions that can be the home of a row which every region writes, the oldest first. All regions agree on a row's home
// without asking each other, and neither an outage nor a change of owner moves it.
type Homes []crdt.RegionID

// IsDuplicate reports whether another region is a row's home. A row that is named after one record is at home where that record was
// produced, so no other region's outage delays it. Any other row is at home in the oldest region.
func (h Homes) IsDuplicate(s *Spec, row *rows.Row) bool {
	if len(h) == 0 {
		return false
	}
	home := h[0]
	if s.Selects() {
		_, name := record.Cut(row.Key)
		origin := record.Origin(name)
		for _, region := range h {
			if string(region) == string(origin) {
				home = region
			}
		}
	}
	return string(home) != s.Region
}
