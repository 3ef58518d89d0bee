package tables

import (
	"bytes"
	"fmt"

	tabledef "github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Has reports whether a small value's key is of this package.
func Has(key []byte) bool {
	return bytes.HasPrefix(key, toldKey()) || len(key) > 2 && bytes.HasPrefix(key, nameOf(0)[:2])
}

// KeyOf returns the table and the key that one of this package's small values belongs to. Without a key it is about the whole shard, and
// each part of a split shard gets it: with all sessions and tips, a part recognises every retry that the shard would.
func KeyOf(name []byte) (id tabledef.ID, key []byte, err error) {
	if bytes.HasPrefix(name, toldKey()) {
		return id, nil, nil
	}
	head := len(nameOf(0))
	switch kind, row := name[head-1], name[head:]; {
	case kind == kindHead, kind == kindTip, kind == kindSession, kind == kindPart:
		return id, nil, nil
	case (kind == kindValue || kind == kindBeside) && len(row) > len(id) && checkRowKey(row[len(id):]) == nil:
		return tabledef.ID(row), row[len(id):], nil
	}
	return id, nil, fmt.Errorf("%w: the stored table data with key %.60q is of an unknown kind. The backup can't be restored with more shards; report this as a bug", catalog.ErrState, name)
}
