package ownedtable

import "fmt"

// Division divides a copy of the log among several. Each part gets the rows of its keys as they are held, and all sessions and results, so
// a retry gets its first answer wherever its key goes. The parts' logs begin at Held. The first part keeps the ledger.
type Division struct {
	r      *Reader
	heads  []Head
	spread func(t TableID, key []byte, row Row, keep func(part int, row Row)) error
}

// Divide begins a Division. spread calls keep with what the parts get of a row. Divide fails while the ledger has unsettled entries: a state
// that was kept aside has keys of all parts.
func (r *Reader) Divide(parts int, spread func(t TableID, key []byte, row Row, keep func(part int, row Row)) error) (*Division, error) {
	if n := r.local.unsettled; n > 0 {
		return nil, fmt.Errorf("the shard can't be split yet: a failover lost %d of its writes, and they are still unresolved. List them with `watershed conflicts list`, then replay or discard each", n)
	}
	d := &Division{r: r, spread: spread}
	for range parts {
		d.heads = append(d.heads, Head{Time: r.held.Time, Closed: r.held.Closed})
	}
	return d, nil
}

// Take puts what the parts get of a stored value. It must be given all of them.
func (d *Division) Take(key, value []byte, put func(part int, key, value []byte)) error {
	switch key[0] {
	case keyLedger, keyIndex, keyEntryID:
		put(0, key, value)
	case keyLocal, keyLog, keyBefore, keyTurn:
	case keyState:
		if prefix := copyKey(d.r.local.copy); len(key) > copySize && string(key[:copySize]) == prefix { // else of a copy that was being filled
			return d.takeState(string(key[copySize:]), value, func(part int, key string, value []byte) {
				d.heads[part].count(key, value, 1)
				put(part, []byte(prefix+key), value)
			})
		}
	default:
		return fmt.Errorf("%w: key %.40q is of an unknown kind", ErrState, key)
	}
	return nil
}

func (d *Division) takeState(key string, value []byte, put func(part int, key string, value []byte)) error {
	const table = len(TableID{})
	switch {
	case key[0] == keyHead || key[0] == keyExpiry:
	case key[0] == keySession || key[0] == keyResult:
		for part := range d.heads {
			put(part, key, value)
		}
	case key[0] == keyRow && len(key) > table:
		row, err := decodeRow(value)
		if err != nil || row.deleted {
			return err
		}
		return d.spread(TableID([]byte(key[1:1+table])), []byte(key[1+table:]), row, func(part int, row Row) {
			put(part, key, row.encode())
			if row.Expires > 0 {
				put(part, expiryKey(row.Expires, key), expires)
			}
		})
	default:
		return fmt.Errorf("%w: state key %.40q is of an unknown kind", ErrState, key)
	}
	return nil
}

// Finish puts what sums up each part.
func (d *Division) Finish(put func(part int, key, value []byte)) {
	for part, head := range d.heads {
		l := d.r.local
		l.dropped, l.gone, l.turns, l.staged = l.last, l.bytes, 0, staged{}
		if part > 0 {
			l.kept = 0
		}
		put(part, []byte{keyLocal}, l.encode())
		if head != (Head{}) {
			put(part, []byte(copyKey(l.copy)+string(keyHead)), head.encode())
		}
	}
}
