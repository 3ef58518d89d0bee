package coordinator

import (
	"context"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// Logs is the region's log as the coordinator uses it. It is safe for concurrent use.
type Logs interface {
	log.Metadata
	// Names lists all topics.
	Names(ctx context.Context) ([]string, error)
	// CopyEnd returns how far the region's copy of another region's log goes. ok is false if there is none. It fails if the
	// copy does not end with the topic that holds this incarnation of the log. That topic is topicID, or "" if it is not
	// known: then CopyEnd fails only if the copy has certainly gone on with a later topic.
	CopyEnd(ctx context.Context, of crdt.Source, topicID string) (end int64, ok bool, err error)
	// Cluster returns the id of the cluster that keeps the log, or "" if it is not known.
	Cluster(ctx context.Context) (string, error)
	// MirrorMaker returns what MirrorMaker 2 copies to the region's log. names are the log's topics.
	MirrorMaker(ctx context.Context, names []string) (MirrorMaker, error)
}

// Archived is what Logs offer whose Spans may begin in an archive.
type Archived interface {
	// UnarchivedSpans returns the bounds in the cluster alone. It does not need the archive.
	UnarchivedSpans(ctx context.Context, topic string) (map[log.Partition]log.Span, error)
	// Archives reports whether the archive is known to have files of a topic.
	Archives(ctx context.Context, topic string) bool
}

// Growing is what Logs offer that can tell the ends of several topics at once.
type Growing interface {
	// WrittenEnds returns the log.End.Written of every partition that the topics have at this moment. It leaves out topics that do not
	// exist, and may fail with errors.ErrUnsupported.
	WrittenEnds(ctx context.Context, topics ...string) (map[log.Partition]int64, error)
}

// ReadOnly is what Logs offer that may take no records from jobs.
type ReadOnly interface {
	// ReadOnly returns the name of the region's log if it takes none, and otherwise "".
	ReadOnly() string
}

// DeadLetters is what Logs offer that take the records which jobs skip.
type DeadLetters interface {
	// CheckDeadLetters fails only if the log says that this region may not write them.
	CheckDeadLetters(ctx context.Context) error
}

// ends returns spans of which only the ends matter, so that an archive that does not answer holds up nothing.
func (c *Coordinator) ends(ctx context.Context, topic string) (map[log.Partition]log.Span, error) {
	if logs, ok := c.o.Logs.(Archived); ok {
		return logs.UnarchivedSpans(ctx, topic)
	}
	return c.o.Logs.Spans(ctx, topic)
}

// partitionOf returns the partition that a source reads.
func partitionOf(s crdt.Source) log.Partition {
	return log.Partition{Topic: s.Topic, Index: s.Partition}
}

// topicID returns a topic's id as the catalog stores it: in hexadecimal, or "" if it is not known.
func topicID(t log.Topic) string {
	if t.ID == (log.TopicID{}) {
		return ""
	}
	return t.ID.String()
}

// MirrorMaker is what MirrorMaker 2 copies to a log, according to its own notes there.
type MirrorMaker struct {
	From   []string          // its names for the clusters that it copies from
	Copies []MirrorMakerCopy // copied topics that were found
	Whole  bool              // Copies is complete
}

// MirrorMakerCopy is a topic that MirrorMaker 2 copies, with its name in the cluster From.
type MirrorMakerCopy struct{ From, Topic string }
