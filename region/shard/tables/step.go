package tables

import "github.com/watershed-db/watershed/crdt/table"

// Shard is what a command on tables needs of the machine that applies it. A command that is not ended otherwise was applied.
type Shard interface {
	// Get returns a small value as the last command left it.
	Get(key []byte) (value []byte, ok bool)
	// Fail reports that the stored state is unusable.
	Fail(err error)
	Set(key, value []byte)
	Clear(from, to []byte)

	Duplicate(reason string, args ...any)
	Refuse(reason string, args ...any)
	Malformed(reason string, args ...any)

	// ForPeers lets other regions know of the command, as an entry of an actor's history.
	ForPeers(actor table.Actor, m table.Tip)
	// Leaves reports whether the region has stopped accepting new writes.
	Leaves() bool
}

// Step applies one command. Copy and Refusal are a part of its result.
type Step struct {
	Shard
	*State          // the next one, free to change
	Copy    uint32  // Stage: the number of the copy
	Refusal Refusal // why an operation was refused

	headChanged bool
}

// Step begins to apply a command.
func (t *State) Step(s Shard) *Step {
	next := *t
	return &Step{Shard: s, State: &next}
}

// End returns the tables as the command left them.
func (s *Step) End() *State {
	s.note()
	if s.headChanged {
		s.Set(nameOf(kindHead), s.appendHead(nil))
	}
	return s.State
}

// refuse ends the command with a reason to refuse an operation.
func (s *Step) refuse(r Refusal, reason string, args ...any) {
	s.Refuse(reason, args...)
	s.Refusal = r
}
