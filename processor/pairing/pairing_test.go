package pairing

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
)

// Row 0 of the first input fits rows 0 and 1 of the second. The last row of each input fits none.
func TestEachTypeOfJoinGivesItsRows(t *testing.T) {
	for typ, want := range map[plan.JoinType]string{
		plan.Inner: "2 partners, singles [] and []",
		plan.Left:  "2 partners, singles [1] and []",
		plan.Full:  "2 partners, singles [1] and [2]",
		plan.Semi:  "1 partners, singles [0] and []",
		plan.Anti:  "1 partners, singles [1] and []",
	} {
		var first, second Run
		first.Begin(RuleOf(typ, 0), 2)
		second.Begin(RuleOf(typ, 1), 3)
		partners := 0
		for row := range 2 {
			err := first.Meet(row, 3, func(candidate int) (bool, error) {
				fits := row == 0 && candidate < 2
				if fits {
					partners++
					second.Met(candidate)
				}
				return fits, nil
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		if got := fmt.Sprintf("%d partners, singles %v and %v", partners, slices.Collect(first.Singles), slices.Collect(second.Singles)); got != want {
			t.Errorf("%s: %s; want %s", plan.JoinTypes[typ], got, want)
		}
	}
}
