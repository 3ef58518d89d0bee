package shard

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// Code says what happened when a command was applied.
type Code uint8

// The codes. An Advance has exactly one of Applied, Duplicate, Refused, Mismatch and Unknown, decided when it is
// applied.
const (
	Applied   Code = iota + 1 // it changed the state
	Duplicate                 // all of it was there already; nothing changed
	Refused                   // it does not fit; Result.Points are the shard's points
	Mismatch                  // Result.Sources have a different history at the same offset
	Unknown                   // no such generation here; the catalog has not told this shard of it
	Malformed                 // it contradicts itself or the configuration: its proposer's bug
	Elsewhere                 // another region owns the shard
)

// String returns the code's name.
func (o Code) String() string {
	if o < Applied || o > Elsewhere {
		return fmt.Sprintf("outcome %d", uint8(o))
	}
	return [...]string{"applied", "duplicate", "refused", "mismatch", "unknown", "malformed", "elsewhere"}[o-Applied]
}

// Accepted reports whether the state has the command: a proposal that is retried may be applied twice.
func (o Code) Accepted() bool { return o == Applied || o == Duplicate }

// Result is the result of applying a command. It is the same on every replica.
type Result struct {
	Index      uint64 // of the command in the shard's log
	Code       Code
	Reason     string             // for people, where the code does not say all
	Points     []crdt.SourcePoint // Refused: the points of the named sources, omitting those that the shard lacks
	Sources    []crdt.Source      // Mismatch: which sources
	Copy       uint32             // StagingBegin: the number of the copy
	Generation crdt.GenerationID
	Entries    [][]byte       // Own: the answer to each entry that it added to the log, in order
	Refusal    tables.Refusal // TableWrite refused: why
	// Of a Feed: what the stage now holds of the feeding shard, and the highest horizon that it allows.
	Cursor   FeedCursor
	Floor    int64
	Withheld Withheld   // see Feed.Withheld
	CutAt    *crdt.Slot // of a Feed that was Refused since its ranges hold too much: the time and row's key before which they don't
	Each     []Result   // of Feeds
	// Of an Advance that was applied: what became of its records, and how many counted ones came after retention had removed their
	// windows. Both are for metrics on the node that proposed it, and aren't sent to others. Feeds and Installs set Expired too.
	Taken   crdt.Counts
	Expired uint64
}
