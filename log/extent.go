package log

import "context"

// Inspector is a Cluster that can tell whether topics have lost records. Its Transactors are OffsetReporters.
type Inspector interface {
	// Inspect compares topics with earlier extents, in a few requests for all. It leaves out those that it can't look up.
	Inspect(ctx context.Context, earlier map[string]Extent) (map[string]Inspection, error)
}

// OffsetReporter is a Transactor that knows where its messages lie.
type OffsetReporter interface {
	// Committed returns, for each partition of the last transaction, the lowest offset of its messages and the end of the last one.
	// The result is valid until the next Write or Commit.
	Committed() map[Partition]Span
}

// Extent is how far a topic is known to have reached. Retention and compaction never take a topic below its extent. Only a loss does.
type Extent struct {
	ID    TopicID
	Marks []Mark // by partition
}

// Mark is how far a partition is known to have reached. The zero value fits every log.
type Mark struct {
	// End is an offset below which all in-sync replicas have had every record.
	End int64
	// EpochEnd is such an offset under the leader epoch Epoch. It shows a truncation even after the log has grown beyond End again.
	EpochEnd int64
	Epoch    int32
}

// Inspection is a topic's present extent. A partition that has not answered has the zero Mark.
type Inspection struct {
	Extent
	// Loss is nil, or shows that the topic has fallen below the earlier extent: ErrUnknownTopic, ErrTopicReplaced or ErrTruncated.
	Loss error
}
