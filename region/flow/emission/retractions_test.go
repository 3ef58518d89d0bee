package emission

import (
	"slices"
	"testing"
)

// Of too many retractions, those of the latest windows are remembered, in whatever order they come.
func TestTheLatestRetractionsAreRemembered(t *testing.T) {
	ends := []int64{10, 20, 30, 40, 50, 60, 70, 80}
	for _, reversed := range []bool{false, true} {
		m := newRetractions(4)
		for _, end := range ends {
			m.add(rowID{end: end}, 1)
		}
		for _, end := range []int64{70, 80} {
			if !m.has(rowID{end: end}, 1) {
				t.Errorf("reversed: %v: the row of window %d is forgotten: %v", reversed, end, m.revisions)
			}
		}
		if len(m.revisions) > m.most {
			t.Errorf("reversed: %v: %d rows", reversed, len(m.revisions))
		}
		slices.Reverse(ends)
	}
}
