package owner

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
)

// messageBytes is about how much payload one message carries.
const messageBytes = 1 << 20

// sendEntries sends entries with their payload, in as many messages as that takes: each part is a valid message of its own.
func (l *leading) sendEntries(to crdt.RegionID, m election.Message, r *ownedtable.Reader) error {
	whole := m.Write
	for from := whole.Prev; from.Position < whole.Last; {
		first := from.Position + 1
		payloads, err := r.Payloads(first, min(whole.Last, r.Held()), messageBytes)
		if err != nil {
			return err
		}
		part, entries := m, [][]byte{}
		part.Write.Prev, part.Write.Control, part.Write.Last = from, nil, from.Position
		control := whole.Control
		for p := first; p <= whole.Last; p++ {
			for len(control) > 0 && control[0].EntryID.Position < p {
				control = control[1:]
			}
			if len(control) > 0 && control[0].EntryID.Position == p {
				part.Write.Control, from = append(part.Write.Control, control[0]), control[0].EntryID
			} else if i := int(p - first); i < len(payloads) && payloads[i] != nil {
				entries = append(entries, payloads[i])
			} else {
				break
			}
			from.Position, part.Write.Last = p, p
		}
		if part.Write.Last == part.Write.Prev.Position {
			return fmt.Errorf("internal error: can't replicate to another region: entry %d is missing from the shard's cross-region log", from.Position+1)
		}
		l.o.Regions.Send(to, l.id, part, entries)
	}
	return nil
}
