package plan

import (
	"github.com/watershed-db/watershed/processor/record"
)

// Computed describes a last select that is not stored. Its rows are made from the first stage whenever they are read, on the shard that has
// their input. That works where the rows that may have vanished can be named without an earlier view.
type Computed struct {
	// Places bounds the items of the ranking that it explodes. It is 0 after a join.
	Places int
	// Vanishes says that more records can take a row away.
	Vanishes bool
}

// Source returns the stage whose slots give the rows of this one.
func (s *Stage) Source() *Stage {
	if s.Computed != nil {
		return s.Plan.First()
	}
	return s
}

// NamesHoldKeys reports whether the stage's rows have the key of their input only in their names; see record.AppendOfKey.
func (s *Stage) NamesHoldKeys() bool {
	return s.Computed != nil && s.Computed.Places > 0 && len(s.Key) == 1
}

// HomeOf returns what chooses the shard of a row, given its key. That does not depend on whether the row's generation stores it,
// so a row in a sink has one shard for life.
func (k Keys) HomeOf(rowKey []byte) []byte {
	if members, name := record.Cut(rowKey); k.Named && !k.Grouped && len(members) == 0 {
		if key, ok := record.KeyIn(name); ok {
			return key
		}
	}
	return k.ShardKeyOfUser(rowKey)
}
