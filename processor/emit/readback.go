package emit

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/processor/rows"
)

// Readable is an Opener whose targets can be read back, so that a repair writes only what differs.
type Readable interface {
	// Read opens the target of the spec's first sink. It fences nobody and changes nothing, and works beside the outlets. The spec's
	// Shard and Epoch mean nothing. A target that does not exist yet is empty.
	Read(ctx context.Context, spec Spec) (Target, error)
}

// Target is what a sink holds of the rows that name one generation (see Spec.Named). It shows nobody else's rows.
type Target interface {
	// History reports whether the target keeps every version, so that consumers rank them, perhaps over the targets of several regions.
	// Otherwise it keeps the current rows.
	History() bool
	// Scan calls see with all shards' versions and sweeps whose windows end after a time, in any order. It covers all that was
	// committed before the call, in constant memory. see must not keep its argument, and its error ends the scan.
	Scan(ctx context.Context, after int64, see func(*Held) error) error
	// Expect returns what a Scan would show of each of about a thousand rows, none of them Hidden. It is called after Scan, and is
	// safe for concurrent use.
	Expect(ctx context.Context, rows []rows.Row) ([]Expected, error)
	// Close releases the target's connections.
	Close()
}

// TailScanner is a Target with partitions and offsets.
type TailScanner interface {
	// ScanTail is Scan for every record from an offset of each partition on, without its Sum. A missing offset is 0.
	ScanTail(ctx context.Context, from []int64, see func(*Held) error) error
}

// RecordScanner is a Target whose records can be copied to the same target in another region, by a Copier.
type RecordScanner interface {
	// ScanRecords is Scan for all windows. Each version has its Record, and need not have its Sum.
	ScanRecords(ctx context.Context, see func(*Held) error) error
}

// Copier is an Outlet that takes rows which no shard has any more.
type Copier interface {
	// Copy is Write for what a RecordScanner has shown, into the sink at a place among the outlet's. The rows keep their ranks.
	Copy(ctx context.Context, place int, rows []Held) error
}

// Held is a version of a row that a target holds, or a sweep.
type Held struct {
	// Row has Start, End, Key, Revision, Complete, Hidden and Sweep, as the outlet got them.
	rows.Row
	Epoch uint64
	// Sum is a hash of the row's values in the target's types, the same in every region. It covers neither rank nor Complete.
	// It is 0, which equals nothing, if the row has other members than the job's.
	Sum uint64
	// Timestamp is that of a record, in ms, if it stands for a column, and else 0. Sum does not cover it, since a broker may replace it.
	Timestamp int64
	// Shard is what a later stage's row calls its shard; see Spec.ShardName.
	Shard string
	// Guessed says that the target can't tell this Key from another one, such as 7 from "7". The version comes once for each.
	Guessed bool
	// Displaced says that the row waits beside the target until another key is deleted. It has no Sum, and matters only if the job lacks it.
	Displaced bool
	// Record is set by a RecordScanner, unless the row is Hidden. It has the row's values, in a form that only the driver knows.
	Record []byte
}

// Expected is what a target holds of a row that was written to it.
type Expected struct {
	Sum       uint64 // as in Held
	Timestamp int64  // as in Held; 0 if the column is null, or the broker replaces it
	// Kept is false if the target is right to lack the row: it has expired there, or its values are rejected.
	Kept bool
	// MayBeRemoved says that a topic may have removed the row, although that is not likely enough to unset Kept.
	MayBeRemoved bool
}

// Neighbors is an Outlet to a target that regions can share.
type Neighbors interface {
	// OtherCursors returns the cursors that other regions have there now under the outlet's ID. It is called between transactions.
	// They tell a new owner which windows are new, without a scan.
	OtherCursors(ctx context.Context) ([]string, error)
}

// Watched is an Outlet whose target can lose rows and keep its cursor. So the cursor includes an extent: a text without spaces that says
// how far the target has reached.
type Watched interface {
	// Watch is called once, before the first transaction, with the extent of the last cursor or with "". If the target is known to have
	// lost rows that no committed cursor accounts for, loss says how. The caller then records a repair before it commits anything.
	// After a later loss, notify is called, and Lost reports true. Transactions that begin then fail with ErrLost.
	Watch(extent string, notify func()) (loss error)
	Lost() bool
	// Extent returns the one for the open transaction's cursor, or for the next one's. It covers all earlier transactions.
	Extent() string
}

var (
	// ErrUnreadable says that a target can't be read until somebody changes that: its kind can't be, or the login may not.
	ErrUnreadable = errors.New("the rows that the sink has written can't be checked, because the target can't be read back")
	// ErrLost says that the target has lost commits: its cursor is not the one that the outlet has last read or written, or see Watched.
	ErrLost = errors.New("rows that the sink wrote may be missing, because the target has lost what it had committed")
)
