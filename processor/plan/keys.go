package plan

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/record"
)

// Keys says what the keys of a stage's slots consist of: the values of Input.Key, then a name (see package record), then the number of
// the feeding shard (keyspace.AppendPart). With the zero Keys a slot's key is its row's.
type Keys struct {
	// Named says that a slot keeps one record or row, and has its name.
	Named bool
	// Grouped says that the slots of a key make their rows together, as with `unique` and in a join. Otherwise a slot with a name is a
	// row, and the name is that row's RowMember.
	Grouped bool
	// Dated says that a key has a cell of aggregates for each slice of the job's ttl. Its name has the slice's beginning.
	Dated bool
	// Parts says that the stage is fed by shards.
	Parts bool
	// Mixed says that it is a join which reads a topic too. The slots of that have no part.
	Mixed bool
	// Sorted says that some of its parts are keyspace.Sorted.
	Sorted bool
	// BySource is as in the Stage.
	BySource bool
}

// Keys returns what the keys of the stage's slots consist of. Code that looks at many keys asks once.
func (s *Stage) Keys() Keys {
	k := Keys{Parts: s.IsFed(), Mixed: s.IsFed() && s.ReadsTopics(), Sorted: s.Sorts, BySource: s.BySource}
	switch body := s.Body.(type) {
	case *Select:
		k.Named, k.Grouped = true, body.Join != nil
	case *Windows:
		k.Named = HasUnique(s.Inputs)
		k.Grouped = k.Named
		k.Dated = s.TTL > 0 && !k.Named && !k.Parts
	}
	return k
}

// HasUnique reports whether any of a stage's inputs drops duplicates. Then the records of all of them have slots of their own.
func HasUnique(inputs []Input) bool {
	for i := range inputs {
		if inputs[i].deduplicates() {
			return true
		}
	}
	return false
}

func (in *Input) deduplicates() bool { return in.Unique != nil || in.UniqueRows || in.Distinct != nil }

// WithoutPart returns a slot's key without its feeding shard.
func (k Keys) WithoutPart(slotKey []byte) []byte {
	if k.Parts && !(k.Mixed && record.IsClosed(slotKey)) {
		slotKey, _, _ = keyspace.CutPart(slotKey)
	}
	return slotKey
}

// UserKey returns the beginning of a slot's key that dirty rows name, and by which one key's rows are read. That is Row.Key, so a
// select's has its RowMember. Only in a join it is less: the key that both inputs have.
func (k Keys) UserKey(slotKey []byte) []byte {
	slotKey = k.WithoutPart(slotKey)
	if k.Grouped || k.Dated {
		slotKey, _ = record.Cut(slotKey)
	}
	return slotKey
}

// ShardKey returns the part of a slot's key that chooses its shard.
func (k Keys) ShardKey(slotKey []byte) []byte { return k.ShardKeyOfUser(k.UserKey(slotKey)) }

// ShardKeyOfUser is ShardKey for a UserKey. A select's RowMember chooses the shard only if its key has no other member.
func (k Keys) ShardKeyOfUser(userKey []byte) []byte {
	if k.Named && !k.Grouped {
		switch members, name := record.Cut(userKey); {
		case len(members) > 0:
			return members
		case k.BySource:
			return record.Log(name)
		}
	}
	return userKey
}

// Decode returns the n values of an encoded key, fitted to their columns. The key may be that of a slot which keeps a record. It fails with
// crdt.ErrKey.
func (k Keys) Decode(key []byte, n int, columns []RowColumn) ([]crdt.Value, error) {
	values := make([]crdt.Value, n)
	var err error
	for i := range values {
		if values[i], key, err = crdt.CutKey(key); err != nil {
			return nil, err
		}
	}
	if len(key) > 0 && k == (Keys{}) {
		return nil, crdt.ErrKey
	}
	Fit(values, columns)
	return values, nil
}

// DecodeKey returns the values of an encoded key, in the order of Key.
func (s *Stage) DecodeKey(key []byte) ([]crdt.Value, error) {
	return s.Keys().Decode(key, len(s.Key), s.columns)
}
