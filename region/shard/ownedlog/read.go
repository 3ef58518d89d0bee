package ownedlog

import (
	"bytes"

	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/keyspace"
)

// Read reads the shard's owned tables, the answers that clients got, the entries and the divergence ledger, all as the region holds them
// in a view of its store. The owner's lease says whether the region may answer with them, and the Record which entries are confirmed.
func Read(view *keyspace.View) (*ownedtable.Reader, error) { return ownedtable.Read(rows{view}) }

// Prefix returns what the keys of a table's rows begin with in the store.
func Prefix(r *ownedtable.Reader, t ownedtable.TableID) []byte { return rowKey(r.Prefix(t)) }

// rows are the values of failover/ownedtable in a view.
type rows struct{ view *keyspace.View }

func (v rows) Get(key []byte) ([]byte, error) {
	value, ok, err := v.view.Get(rowKey(key))
	if !ok || err != nil {
		return nil, err
	}
	return value, nil
}

func (v rows) Scan(from, to []byte, each func(key, value []byte) bool) error {
	return v.view.Scan(rowKey(from), rowKey(to), func(key, value []byte) bool {
		return each(bytes.Clone(key[len(Key()):]), value)
	})
}
