// Package emit defines outlets, which write one shard's typed rows to a sink, in transactions with a cursor. Each kind of
// sink has its driver in a subpackage, and emittest checks the contract that they all keep.
//
// A kind has two halves, since the state machine needs its description and must not import its driver. To add one:
//
//  1. Describe it in a file of internal/sinks: its type, its parser, its traits and the settings of its targets. Give it a row in
//     sinks.Kinds. Job files, a node's targets and dev --target follow.
//  2. Write an Opener in a subpackage, and give it a row in newOpeners of cmd/watershed/internal/parts. Make it Readable if its
//     targets can be read, so that they are repaired.
//  3. Call emittest.Run and Relay.Hangs from the subpackage's tests. Tests fail while these calls or the opener's row are missing.
//  4. Show its target in deploy/node.yaml, and give it a page in docs/guides.
package emit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
)

// Spec says what an outlet writes, and where to.
type Spec struct {
	Deployment, Region string
	Stage              *plan.Stage  // the last one of the job, as plan.Stage.Public has it
	Secret             rowid.Secret // of the job's ids
	Generation         crdt.GenerationID
	// Tag distinguishes the generation from that of another deployment of the same name: a dash and random digits. The
	// oldest jobs have none.
	Tag string
	// Began is the generation that rows name, and BeganTag its tag, if the job's generations share the sink: the one that wrote to
	// it first. Otherwise Began is zero, and rows name Generation. Cursors and fences are always Generation's.
	Began    crdt.GenerationID
	BeganTag string
	// Siblings, if set, returns the job's other generations that write to the sink now. They come and go while the outlet is open.
	Siblings func() []*plan.Stage
	// Shard is an index in the generation's range, which has Shards of them. Only rows of a later stage name the two.
	Shard  uint32
	Shards int
	// Rescaled says that other shards have written some of the job's rows.
	Rescaled bool
	// Predecessor, if set, is one of those. The outlet then has its ID, in order to fence it, and writes only cursors.
	Predecessor *Writer
	// Epoch is the one that rows are sent under. With 0 the outlet writes no rows: it only ends the region's earlier outlet and reads
	// the cursor, whichever region owns the shard now. A Watched one can also commit that cursor again.
	Epoch uint64
	// Sinks are the job's sinks that share the outlet: one, or all Kafka topics.
	Sinks []sinks.Sink
	// SharedTarget says that only the owner writes the target, although the job names every region; see plan.Plan.FallsBackToOwner.
	// Other regions may not know that yet, so Open fences their outlets too, and they then get ErrTaken.
	SharedTarget bool
	// Series, if set, returns the value of the header rowheader.Series, or nil.
	Series func() []byte
	// Homes is set if every region writes the same rows. Its result changes as regions are added and removed.
	Homes func() Homes
	// Steps, if set, hears of each row that a sink has taken whose Write is slow, so that a long Write is not taken for one that hangs.
	Steps Steps
	// Rejected, if set, hears what Rejects.Add does.
	Rejected func(rows int, where, why string)
	// Alters, if set, hears from a Trier of each column that would not store the job's values as they are.
	Alters func(warning string)
	// Documents are the members of rows that hold JSON although the sink does not say so. Only their From, JSON and Parts count,
	// and the Kind Text of one that may also hold other texts.
	Documents []sinks.FlatColumn
	// Stuck tells a Trier that rows wait for the sink. It then needs a response from the target, even if that takes a request which
	// the target's owner can see.
	Stuck bool
	// Memory, if set, counts what an outlet holds beyond BufferBytes, and what a Target holds. Neither may wait for it.
	Memory budget.Memory
}

// BufferBytes is about how much of the open transaction's rows an outlet may hold without asking Spec.Memory. Its caller counts that.
const BufferBytes = 1 << 20

// Steps counts the progress of a batch. It is safe for concurrent use.
type Steps interface{ Step() }

// Writer is one shard of a generation, with the fields of a Spec.
type Writer struct {
	Generation crdt.GenerationID
	Tag        string
	Shard      uint32
}

// ID names what a shard writes of a generation. It is the same in all regions.
func (s Spec) ID() string {
	w := cmp.Or(s.Predecessor, &Writer{s.Generation, s.Tag, s.Shard})
	return fmt.Sprintf("watershed-%s-%x%s-%d", s.Deployment, w.Generation[:], w.Tag, w.Shard)
}

// Opener opens a node's outlets to one kind of sink. It is safe for concurrent use.
type Opener interface {
	// Open returns the only outlet of an ID, region and target: when it has returned, no earlier one can commit. Each of them has a
	// cursor of its own.
	//
	// A target that regions can share also keeps the highest epoch of each ID, unless every region writes it. Open raises
	// it. Open and Commit fail with an EpochError under a lower epoch.
	//
	// Open fails with ErrShape if the target can't accept the job's rows.
	Open(ctx context.Context, spec Spec) (Outlet, error)
}

// Outlet writes the rows of one generation and shard in transactions, each with a cursor. After an error nobody knows
// whether the transaction was committed. The caller closes the outlet, and the next one's cursor tells. It is not safe for
// concurrent use.
//
// Rows of one identity (window and key) rank by generation, epoch, revision, and whether they are complete or retracted. A row may
// come again with a rank that the sink has, or a lower one, when the region has forgotten what it sent.
//
// The generations of a job that share a sink write side by side, each through its own outlet. Their rows name one generation, and so rank
// among each other. A retraction may be of a row that another one has sent, even if the job has no having.
type Outlet interface {
	// Cursors returns what the last transactions have left: nothing before the first one, "" for a cursor that an operator has set
	// back. A sink that can't keep a cursor always returns one "", and gets the open batch again after each failure.
	Cursors(ctx context.Context) ([]string, error)
	// Write adds rows to the transaction. A Hidden row is a retraction. Rows of one identity keep their order. A sweep is the only row
	// of its call, and follows the rows that replace what it voids. Write must not keep the rows.
	//
	// The KeyValues of a row are those of the spec's Stage. Its Key is the shard's, and must not reach the target; see Namer.
	Write(ctx context.Context, rows []rows.Row) error
	// Commit ends the transaction, or one without rows. It returns nil when rows and cursor are committed.
	Commit(ctx context.Context, cursor string) error
	// Close aborts what is not committed. It can be called twice.
	Close()
}

// MinInterval is an Outlet whose sink wants few, large batches.
type MinInterval interface {
	// MinInterval returns the minimum time between two batches.
	MinInterval() time.Duration
}

// CursorPrefetcher is an Outlet that can send a transaction's cursor while its rows are still being made.
type CursorPrefetcher interface {
	// PrefetchCursor says which cursor Commit will get. It does not wait, and the cursor counts no sooner.
	PrefetchCursor(ctx context.Context, cursor string)
}

var (
	// ErrFenced says that a later outlet of the same ID, region and target was opened.
	ErrFenced = log.ErrFenced
	// ErrShape says that the target can't take the job's rows until someone changes one of the two.
	ErrShape = errors.New("the sink can't write, because the target does not fit the job's rows")
	// ErrTaken is the ErrShape of an outlet that NeedsOwnTarget, and finds another region there.
	ErrTaken = fmt.Errorf("%w", ErrShape)
	// ErrLossy is an ErrShape that no change of the job mends: the target has a property by which it would lose rows.
	ErrLossy = fmt.Errorf("%w. The sink's table would lose some rows, so change the table's definition", ErrShape)
)

// EpochError says that an outlet with a higher epoch was opened on the target.
type EpochError struct{ Epoch uint64 }

func (e *EpochError) Error() string {
	return fmt.Sprintf("the sink is written under epoch %d", e.Epoch)
}
