package catalog

import (
	"cmp"
	"io"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
)

// Body is the encoding of a shard command, after its kind and format.
type Body interface {
	AppendBody(b []byte) []byte
	ReadBody(r *Reader)
}

// Command adds an entry to the catalog. Only the region that owns shard 0 decides it.
type Command interface {
	Body
	// Prepare runs once, on a node of the owner. It checks what a caller has sent, and returns the command to propose, which
	// has the owner's epoch. It may change the receiver.
	Prepare(o Owner) (Command, error)
	// Raise raises the command's epoch to at least this one. The leader calls it last, since a command may wait after Prepare.
	Raise(epoch uint64)
	// Entry returns the entry that the command adds to r. It is deterministic, and the entry shares
	// no bytes with the command. It fails with NoChange if r has the command's effect already; any other error refuses the command.
	// With an error the entry may name the Generation that is in the way.
	Entry(r *Catalog, d Deployment) (Entry, error)
}

// Pinning is a Command whose job has pins. A shard refuses it while their format is not in force.
type Pinning interface {
	Pins() (name string, pins []job.Pinned)
}

// Owner is the region that owns the catalog, at the moment when it proposes a command.
type Owner struct {
	Epoch  uint64 // counter x 2^16 + member number, so that no two regions can own one epoch
	Random io.Reader
}

// Deployment is what all replicas of a shard know from their configuration.
type Deployment struct {
	Self     crdt.RegionID
	Founders []crdt.RegionID
	Shards   int
}

// NoChange is the error of a command whose effect the catalog has already. Its proposer counts that as success.
type NoChange struct{ Reason string } // which may be empty

func (e NoChange) Error() string { return cmp.Or(e.Reason, "it is entered already") }

// Kind identifies a command in a shard's log.
type Kind struct {
	Number byte
	Format byte   // the first one that has the kind
	Name   string // a metric label; "" means the number
}

// CommandKind is a row of Commands.
type CommandKind struct {
	Kind
	New   func() Command // returns an empty one
	Grows bool           // it makes the state grow, so a leader whose disk is full refuses it
}

func newCommand[C any, P interface {
	*C
	Command
}]() Command {
	return P(new(C))
}
