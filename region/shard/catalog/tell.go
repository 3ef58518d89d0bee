package catalog

import (
	"cmp"

	"github.com/watershed-db/watershed/crdt"
)

// Tell is a command that copies a part of the catalog to a shard. The shard stores the latest one of each kind, and does nothing
// else about it. A Tell is immutable, and shares no bytes with its encoding.
type Tell interface {
	Body
	// Fill makes an empty Tell say what r says. at is the stamp that AsOf returns from then on.
	Fill(r *Catalog, at crdt.GenerationID)
	// AsOf returns the stamp of the entry up to which the Tell is complete.
	AsOf() crdt.GenerationID
	// Empty reports whether it says no more than a shard assumes that was never told.
	Empty() bool
}

// TellKind is a row of Tells.
type TellKind struct {
	Kind
	New    func() Tell // returns an empty one
	Op     EntryOp     // of the entries that change this part of the catalog
	Record string      // its name in a shard's store; new ones begin with R
}

func newTell[T any, P interface {
	*T
	Tell
}]() Tell {
	return P(new(T))
}

// Of returns the Tell that says what r says.
func (k TellKind) Of(r *Catalog) Tell {
	t := k.New()
	t.Fill(r, r.ChangedAt(k.Op))
	return t
}

// After returns what a shard whose latest Tell is last must be told of r, or nil. While there was never anything to say, the
// shard is told nothing.
func (k TellKind) After(last Tell, r *Catalog) Tell {
	if !Earlier(last.AsOf(), r.ChangedAt(k.Op)) {
		return nil
	}
	if t := k.Of(r); !t.Empty() || !last.Empty() {
		return t
	}
	return nil
}

// ChangedAt returns the stamp of the last entry that may have changed what entries with an op do.
func (r *Catalog) ChangedAt(op EntryOp) crdt.GenerationID {
	return cmp.Or(r.changed[op], r.restatedAt)
}
