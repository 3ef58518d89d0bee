package ownedlog

import (
	"bytes"

	"github.com/watershed-db/watershed/failover/ownedtable"
)

// Division divides a region's part of the owned log among the parts of a split shard. They all get its record, with a log that begins at
// its last entry.
type Division struct {
	state  State
	parts  int
	values *ownedtable.Division
}

// Divide begins a Division, given that of the entries' effects.
func (o State) Divide(parts int, values *ownedtable.Division) *Division {
	o.Record = o.Record.Rebased()
	return &Division{o, parts, values}
}

// Has reports whether a small value's key is of this package.
func Has(key []byte) bool { return bytes.HasPrefix(key, Key()) }

// Take puts what the parts get of one of this package's small values.
func (d *Division) Take(key, value []byte, put func(part int, key, value []byte)) error {
	if rest := key[len(Key()):]; len(rest) > 0 {
		return d.values.Take(rest, value, named(put))
	}
	return nil
}

// Finish puts what sums up each part.
func (d *Division) Finish(put func(part int, key, value []byte)) {
	d.values.Finish(named(put))
	for part := range d.parts {
		put(part, Key(), d.state.Append(nil))
	}
}

func named(put func(part int, key, value []byte)) func(part int, key, value []byte) {
	return func(part int, key, value []byte) { put(part, rowKey(key), value) }
}
