package foldlog

import (
	"fmt"
	"math"

	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/processor/fold"
)

// Division divides the folds of a shard among its parts. Each part gets the states, timers and unsent rows of its keys, and the shard's
// progress. Chunks keep their numbers and their ends, so positions stay valid.
type Division struct {
	View   *ownedtable.View // of the held state
	Parts  int
	PartOf func(key []byte) (int, error)
}

// Spread calls keep with what the parts get of a row of a fold's table.
func (d *Division) Spread(t ownedtable.TableID, key []byte, row ownedtable.Row, keep func(part int, row ownedtable.Row)) error {
	var user []byte
	switch {
	case string(key) == string(keyHead):
		return d.head(t, key, row, keep)
	case string(key) == string(keySent):
		for part := range d.Parts {
			keep(part, row)
		}
		return nil
	case len(key) > 0 && key[0] == keyChunk:
		return d.chunk(key, row, keep)
	case len(key) > 0 && key[0] == keyKept:
		user = key[1:]
	case len(key) >= dueSize && key[0] == keyDue:
		user = key[dueSize:]
	default:
		return fmt.Errorf("%w: the stored key %.40q is corrupt, so the state can't be divided among more shards", ErrRecord, key)
	}
	part, err := d.PartOf(user)
	if err == nil {
		keep(part, row)
	}
	return err
}

// head gives each part its number of keys. The counts of the past stay with the first, so their sums stay too.
func (d *Division) head(t ownedtable.TableID, key []byte, row ownedtable.Row, keep func(int, ownedtable.Row)) error {
	var h Head
	if err := decode(key, row.Value, h.read); err != nil {
		return err
	}
	keys := make([]uint64, d.Parts)
	_, err := d.View.Scan(t, []byte{keyKept}, math.MaxInt, func(key []byte, _ ownedtable.Row) bool {
		if key[0] != keyKept {
			return false
		}
		if part, err := d.PartOf(key[1:]); err == nil { // else Spread fails at the key
			keys[part]++
		}
		return true
	})
	for part := 0; part < d.Parts && err == nil; part++ {
		h.Keys = keys[part]
		row.Value, err = h.value()
		if err == nil {
			keep(part, row)
		}
		h.Events, h.Refused, h.LastRefusal = 0, 0, ""
	}
	return err
}

func (d *Division) chunk(key []byte, row ownedtable.Row, keep func(int, ownedtable.Row)) error {
	var c Chunk
	if err := decode(key, row.Value, c.read); err != nil {
		return err
	}
	rows := make([][]fold.Row, d.Parts)
	for _, r := range c.Rows {
		part, err := d.PartOf(r.Key)
		if err != nil {
			return err
		}
		rows[part] = append(rows[part], r)
	}
	// A part finds the cursor of the old shard that had its number. No owner has epoch 0, so that cursor names none of these chunks.
	row.Version.Epoch = 0
	for part := range d.Parts {
		c.Rows = rows[part]
		row.Value = c.encode()
		keep(part, row)
	}
	return nil
}
