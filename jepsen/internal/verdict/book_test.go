package verdict

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheWorstFindingDecidesAndComesFirst(t *testing.T) {
	var b Book
	b.Held(Ledger, 0)
	if got := Worst(b.All()); got != Unchecked {
		t.Errorf("nothing was checked, and the status is %s", got)
	}
	b.Held(Ledger, 3)
	for i := range 2 * maxFindings {
		b.Undecided(Ledger, fmt.Sprint("slow ", i))
	}
	if got := b.Of(Ledger).Status; got != Undecided {
		t.Errorf("the status is %s", got)
	}
	b.Violated(Ledger, "lost", strings.Repeat("x", 2*maxText))
	b.Held(Ledger, 1)
	v := b.Of(Ledger)
	if v.Status != Violated || v.Checks != 4 || v.Findings[0].Summary != "lost" {
		t.Errorf("%+v", v)
	}
	if len(v.Findings) != maxFindings || v.Omitted != maxFindings+1 || len(v.Findings[0].Records[0]) > maxText+3 {
		t.Errorf("%d findings, %d omitted", len(v.Findings), v.Omitted)
	}
}
