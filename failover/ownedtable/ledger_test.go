package ownedtable

import (
	"testing"

	"github.com/watershed-db/watershed/failover/election"
)

// counted counts the ledger entries that are looked for.
type counted struct {
	store
	n int
}

func (c *counted) Get(key []byte) ([]byte, error) {
	if key[0] == keyLedger {
		c.n++
	}
	return c.store.Get(key)
}

// What an installed state holds is struck out, and what was struck out long ago costs nothing.
func TestAnInstallStrikesWhatItHoldsFromTheLedger(t *testing.T) {
	s := store{}
	id := func(n uint64) ID { return ID{Session: Session{Born: int64(n), Nonce: 1}, Sequence: 1} }
	const ever, kept = 1000, 3
	s.command(t, func(l *Log) {
		for n := uint64(1); n <= ever; n++ {
			op := Op{Kind: Put, Time: 1, Key: []byte("k"), ID: id(n)}
			l.ledger(conflict{entryID: election.EntryID{Epoch: 1, Position: election.Position(n)}, payload: op.Append(nil)}, op.ID)
		}
		for n := uint64(1); n <= ever-kept; n++ {
			l.resolveApplied(id(n))
		}
	})
	s.command(t, func(l *Log) { l.record(id(ever), Result{Code: Applied}) })
	rows := &counted{store: s}
	l := Open(rows)
	l.reconcileLedger()
	if l.err != nil || l.local.kept != kept-1 || rows.n != kept {
		t.Errorf("%d entries are left, %d were looked for: %v", l.local.kept, rows.n, l.err)
	}
}
