package valkey

import (
	"errors"
	"testing"

	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/jepsen/valkey"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestAScanAllowsForKeepAndTTL(t *testing.T) {
	s := valkey.Serve(t)
	opener := openerOf(t, limitedURL(t, s, "p"))
	var counts, ranked []rows.Row
	for window := range 20 {
		counts = append(counts, row(window, "x", 1))
		ranked = append(ranked, place(window, 1, 1))
	}
	for _, c := range []struct {
		spec          emit.Spec
		rows          []rows.Row
		sent, deleted emittest.Verdicts // after the rows were sent, and after the latest was deleted by hand
	}{
		{specOf(t, minutes, ""), counts, emittest.Verdicts{Equal: 1, Excused: 19}, emittest.Verdicts{Missing: 20}},
		{specOf(t, minutes, "ttl: 1h"), counts, emittest.Verdicts{Excused: 20}, emittest.Verdicts{Excused: 20}},
		{specOf(t, minutes+", having: n > 0", ""), counts, emittest.Verdicts{Equal: 16, Excused: 4}, emittest.Verdicts{Different: 16, Excused: 4}},
		{storedSpec(t, addressed, places), ranked, emittest.Verdicts{Equal: 16, Excused: 4}, emittest.Verdicts{Different: 16, Excused: 4}},
	} {
		s.Do(t, "FLUSHALL")
		s.Do(t, "MSET", "p:foreign", "1", "private", "1")
		must(t, emittest.Send(t, opener, specOf(t, minutes, "keep: windows"), "1", row(0, "of the other sink", 1)))
		must(t, emittest.Send(t, opener, c.spec, "1", c.rows...))
		emittest.Compare(t, opener, c.spec, c.sent, c.rows...)
		s.Do(t, "DEL", "p:x", "p:rome:1")
		emittest.Compare(t, opener, c.spec, c.deleted, c.rows...)
	}
	s.Do(t, "ACL", "SETUSER", "watershed", "-scan")
	if _, _, err := emittest.ReadBack(t, opener, specOf(t, minutes, ""), 0); !errors.Is(err, emit.ErrUnreadable) {
		t.Errorf("without the right the scan returns %v, want ErrUnreadable", err)
	}
}

func TestAPageCountsAsMemoryWhileItIsRead(t *testing.T) {
	opener, spec, memory := openerOf(t, limitedURL(t, valkey.Serve(t), "p")), specOf(t, minutes, ""), new(budgettest.Memory)
	if err := emittest.Send(t, opener, spec, "1", row(0, "x", 1)); err != nil {
		t.Fatal(err)
	}
	spec.Memory = memory
	emittest.Compare(t, opener, spec, emittest.Verdicts{Equal: 1}, row(0, "x", 1))
	memory.WantReleased(t, 1)
}
