package budget

import (
	"errors"
	"testing"

	"github.com/watershed-db/watershed/internal/budget/budgettest"
)

// tenBytes admits any request while it is empty, as a node's limits do.
type tenBytes struct{ used int64 }

func (m *tenBytes) Most() int64    { return 10 }
func (m *tenBytes) Charge(n int64) { m.used += n }
func (m *tenBytes) Give(n int64)   { m.used -= n }

func (m *tenBytes) Take(n int64) error {
	if m.used > 0 && m.used+n > m.Most() {
		return errors.New("no room")
	}
	m.used += n
	return nil
}

func TestReservationsShareTheirMemory(t *testing.T) {
	var m tenBytes
	a, b := In(&m), In(&m)
	if a.Resize(11) || !a.Resize(6) || !b.Grow(3) || b.Grow(2) || b.Bytes() != 3 {
		t.Fatalf("they have %d and %d bytes", a.Bytes(), b.Bytes())
	}
	a.Shrink(1)
	if !b.Grow(2) {
		t.Error("what one gives back is not free for the other")
	}
	a.Release()
	b.Release()
	if m.used != 0 {
		t.Errorf("%d bytes are left", m.used)
	}
}

func TestWhatIsHeldBeyondTheBoundLeavesNoRoomForOthers(t *testing.T) {
	var m tenBytes
	needed, other := In(&m), In(&m)
	needed.Hold(page + 1)
	if m.used != 2*page || other.Grow(1) {
		t.Fatalf("%d bytes are used, %d of them by the other", m.used, other.Bytes())
	}
	needed.Hold(1)
	if m.used != page {
		t.Errorf("%d bytes are used for one page", m.used)
	}
	needed.Hold(0)
	if !other.Grow(10) {
		t.Errorf("%d bytes are left", m.used)
	}
}

func TestInsistHoldsAlsoWithoutRoom(t *testing.T) {
	m := &budgettest.Memory{Limit: page}
	r := In(m)
	if !r.Insist(page) || r.Insist(2*page) || m.Used() != 2*page {
		t.Errorf("it holds %d bytes", m.Used())
	}
}

func TestAClosedAccountCountsNothing(t *testing.T) {
	m := new(budgettest.Memory)
	a := Open(m)
	a.Add(3 * page)
	if a.Add(-page); m.Used() != 2*page {
		t.Errorf("it holds %d bytes", m.Used())
	}
	a.Close()
	a.Add(-page)
	a.Add(9 * page)
	m.WantReleased(t, 3*page)
}
