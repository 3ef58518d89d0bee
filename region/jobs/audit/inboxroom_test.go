package audit

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
)

func TestTheInboxesOfAllAuditsFitIntoTheMemoryForReads(t *testing.T) {
	memory := &budgettest.Memory{Limit: 32 << 20}
	page := slices.Repeat([]crdt.Delta{{Slot: crdt.Slot{Key: []byte("key")}, Cell: []byte("cell")}}, 8192)
	for i, wantAny := range []bool{true, true, false} {
		room, records := newInboxRoom(memory), 0
		defer room.Release()
		for room.take(page) {
			records += len(page)
		}
		if (records > len(page)) != wantAny || records > 110_000 {
			t.Errorf("audit %d holds %d small records", i, records)
		}
	}
}
