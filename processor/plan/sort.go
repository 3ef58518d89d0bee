package plan

import "github.com/watershed-db/watershed/crdt"

// Sort returns the position at which a global join or over stores a row among those of its key, in place of a time; see record.Position.
// pair is as for the stage's expressions, and has only what is kept of that row. With an error the position is still valid.
type Sort func(pair []crdt.Value) (int64, error)

// FirstKept returns the slot at which the expressions of a join or an over find what is kept of an input.
func (b *Select) FirstKept(input int) int {
	if over := b.Join.Over; over != nil {
		return len(over.Frames)
	}
	return input * len(b.Kept[0])
}
