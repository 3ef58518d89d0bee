package log

import (
	"context"
	"errors"

	"github.com/hashicorp/go-hclog"
)

// Cluster holds a region's topics. It is safe for concurrent use, and outlives the Consumers and Transactors that it returns.
// Offsets rise within a partition, and may have gaps of any size. Only committed records are ever read.
type Cluster interface {
	Metadata
	Readable
	// Check returns the topic's id if the log fits pos: it is the recorded topic, it reaches the position and has lost
	// nothing above it, and the record before the position is the one that was read. If that record is deleted, the topic
	// must have the recorded id. An error that satisfies Unfit proves that the log does not fit; any other one proves nothing.
	Check(ctx context.Context, pos Position) (TopicID, error)
	// Fetch returns records from offset on, and the offset to continue from. The caller owns them. It reads about maxBytes,
	// but at least one batch as the cluster stores it. There may be no record below next; at the log's committed end, next is
	// offset. It fails with ErrRecordsGone or ErrTruncated if the offset lies outside the log.
	Fetch(ctx context.Context, p Partition, offset int64, maxBytes int32) (records []Record, next int64, err error)
	// CommitLag publishes how far a group has read, for the cluster's own tools. Nothing reads it back.
	CommitLag(ctx context.Context, group string, offsets map[Partition]int64) error
	// Transact returns the only Transactor of id that can commit. Before it returns, it ends the transaction that an earlier
	// one has left open, so the cursors are final. A cluster without transactions fails with errors.ErrUnsupported.
	Transact(ctx context.Context, id string, logger hclog.Logger) (Transactor, error)
}

// Metadata is what a cluster tells about its topics.
type Metadata interface {
	// Describe returns topics by name. It leaves out those that do not exist.
	Describe(ctx context.Context, topics ...string) (map[string]Topic, error)
	// Spans returns the bounds of every partition of topics. It fails with ErrUnknownTopic if one does not exist.
	Spans(ctx context.Context, topics ...string) (map[Partition]Span, error)
}

// Readable is a region's logs as they can be followed: in its own cluster, or in another region's copy. Partitions and
// offsets are those of the origin.
type Readable interface {
	// Open returns a Consumer without partitions.
	Open(logger hclog.Logger) (Consumer, error)
	// Ends returns where partitions end, and leaves out those that do not answer. If Committed equals Written, no transaction
	// was open there. A copy returns the end that it last heard of, with UnknownEnd as Written.
	Ends(ctx context.Context, partitions ...Partition) (map[Partition]End, error)
}

// Consumer reads partitions from positions. It never skips a record and never resets a position. It belongs to one
// goroutine; only Assign may be called from others.
type Consumer interface {
	// Assign checks positions as Cluster.Check does, and begins to read from those that fit. Its result is parallel to
	// positions: nil if reading has begun, an error also for a partition that is assigned already. Until ctx ends it waits
	// for logs that can't say yet whether they fit.
	Assign(ctx context.Context, positions ...Position) []error
	// Remove stops reading partitions. It ignores unknown ones.
	Remove(partitions ...Partition)
	// Poll waits until a partition has moved or stopped, and returns at most limit records (limit > 0). They are valid until
	// the next Poll. A batch has none if only offsets without records were read. Poll fails only if ctx has ended or the
	// Consumer is closed.
	Poll(ctx context.Context, limit int) ([]Batch, error)
	// Close releases the connections.
	Close()
}

// Transactor writes messages in transactions, each with a cursor: both are committed, or neither. After an error of Write or
// Commit the outcome is unknown: close it, and read the cursors with the next one. It is not safe for concurrent use.
type Transactor interface {
	// Cursors returns what earlier transactions of the id have committed. One may remain for each topic that a cursor has
	// named; the furthest counts.
	Cursors(ctx context.Context) ([]Cursor, error)
	// PrefetchCursor announces the cursor that Commit will get, so that it can travel while the messages are made. It does
	// not wait, and the cursor counts no sooner. Cursors must not be called before that Commit.
	PrefetchCursor(ctx context.Context, c Cursor)
	// Write copies messages into the open transaction, or begins one. Those of one partition keep their order. A later call
	// may report their failure.
	Write(ctx context.Context, messages []Message) error
	// Commit ends the open transaction, or one without messages. When it returns nil, messages and cursor are durable.
	Commit(ctx context.Context, c Cursor) error
	// Close aborts what is not committed. It can be called twice.
	Close()
}

// Cursor says how far a writer has come.
type Cursor struct {
	// Topic is one that the writer writes to. The cluster may store the cursor beside it, or beside a topic of its own.
	Topic string
	// Text is the writer's, and opaque to the cluster. It has at most 4,096 bytes, or fewer; see ErrCursorTooLarge.
	Text string
}

// ErrCursorTooLarge says that the cluster's limit on a Cursor's Text is lower than usual.
var ErrCursorTooLarge = errors.New("the writer's position is longer than the broker's offset.metadata.max.bytes")

// ErrFenced says that a later Transactor of the same id has taken over.
var ErrFenced = errors.New("this writer was fenced: another writer has taken over its transactional id, as happens after a failover, so this writer can no longer commit")
