package coordinator

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
)

// Topic is what the region's log reports about one topic.
type Topic struct {
	ID         string // given by the cluster when the topic was created; "" if unknown
	Partitions int32
	// Compacted topics can't be sources of aggregates, since their prefixes change.
	Compacted bool
	// LogAppendTime says that the broker sets the records' timestamps. Otherwise MaxTimestampAhead is how far ahead of its
	// clock, in ms, the broker accepts a producer's timestamps; crdt.MaxTime means no bound.
	LogAppendTime     bool
	MaxTimestampAhead int64
	ReadOnly          bool   // this region may not write to it
	Refused           string // why the log did not tell everything; Partitions is 0 if it told nothing
}

// Partition names one partition of a topic.
type Partition struct {
	Topic string
	Index int32
}

// Logs is the region's log as the coordinator uses it. It is safe for concurrent use.
type Logs interface {
	// Describe returns what is known about topics. Topics that do not exist are left out.
	Describe(ctx context.Context, topics ...string) (map[string]Topic, error)
	// Names lists all topics.
	Names(ctx context.Context) ([]string, error)
	// Spans returns where each partition of topics begins and ends.
	Spans(ctx context.Context, topics ...string) (map[Partition]Span, error)
	// CopyEnd returns how far the region's copy of another region's log goes. ok is false if there is none. It fails if the
	// copy does not end with the topic that holds this incarnation of the log. That topic is topicID, or "" if it is not
	// known: then CopyEnd fails only if the copy has certainly gone on with a later topic.
	CopyEnd(ctx context.Context, log crdt.Source, topicID string) (end int64, ok bool, err error)
	// Cluster returns the id of the cluster that keeps the log, or "" if it is not known.
	Cluster(ctx context.Context) (string, error)
	// Maker returns what MirrorMaker 2 copies to the region's log. names are the log's topics.
	Maker(ctx context.Context, names []string) (Maker, error)
}

// Span is the range of a partition's offsets: it begins at Start, and everything below End is committed.
type Span struct{ Start, End int64 }

// Maker is what MirrorMaker 2 copies to a log, according to its own notes there.
type Maker struct {
	From   []string   // its names for the clusters that it copies from
	Copies []MadeCopy // copied topics that were found
	Whole  bool       // Copies is complete
}

// MadeCopy is a topic that MirrorMaker 2 copies, with its name in the cluster From.
type MadeCopy struct{ From, Topic string }
