// Package log defines replayable logs: records, a reader's position in a partition, and the ways in which a log can turn
// out to differ from the one read before. A Cluster holds a region's topics; log/kafka is one. A Reader reads a log that has an
// end; log/file has those. log/embedded is a broker for development.
package log

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// The ways in which a log provably does not fit a reader's position. Each stops its partition, and none ever moves a
// position. Older builds know a Cause only by these texts, so don't change them.
var (
	// ErrRecordsGone: the log begins above the position, so records were removed before they were read.
	ErrRecordsGone = errors.New("records are gone")
	// ErrTruncated: the log ends below the position, so it was cut.
	ErrTruncated = errors.New("log was cut")
	// ErrRewritten: the record before the position is not the one that was read there.
	ErrRewritten = errors.New("log was rewritten")
	// ErrTopicReplaced: the topic was deleted and recreated.
	ErrTopicReplaced = errors.New("topic was made again")
	// ErrUnusableCopy: a region's copy of another region's log can't be continued. This says nothing about the original.
	ErrUnusableCopy = errors.New("the copy of the log can't be used")
)

// Errors that do not mean that a log does not fit.
var (
	// ErrUnknownTopic: the cluster has no such topic or partition, or has not heard of it yet. Whether it is the same topic
	// is checked when it appears.
	ErrUnknownTopic = errors.New("no such topic or partition")
	// ErrDenied: the cluster does not let this client use the topic.
	ErrDenied = errors.New("access denied")
	// ErrNoRecord: the log covers the offset, but has no committed record there.
	ErrNoRecord = errors.New("the partition has no committed record at this offset")
	// ErrDoubtful: the log may not be the one that was read so far. The reader should restart at its position, which checks
	// the log.
	ErrDoubtful = errors.New("the partition may have been truncated or recreated since it was last read")
)

// unfit are the errors for which a source stops.
var unfit = []error{ErrRecordsGone, ErrTruncated, ErrRewritten, ErrTopicReplaced, ErrUnusableCopy}

// Unfit reports whether err proves that the log does not fit a position, so that the source stops. Every other error comes
// from the environment, and is worth retrying.
func Unfit(err error) bool {
	return slices.ContainsFunc(unfit, func(why error) bool { return errors.Is(err, why) })
}

// ErrArchiveFile stands beside one of those errors, and before a path, if the archive is to blame. Its text must not change either.
var ErrArchiveFile = errors.New("the archive's file")

// TopicID is the id that a cluster gave a topic when it was made; a topic that is made again has another. Zero is
// unknown.
type TopicID [16]byte

// String returns the id in hexadecimal, or "unknown".
func (id TopicID) String() string {
	if id == (TopicID{}) {
		return "unknown"
	}
	return hex.EncodeToString(id[:])
}

// Contradicts reports whether both ids are known, and differ.
func (id TopicID) Contradicts(other TopicID) bool {
	return id != TopicID{} && other != TopicID{} && id != other
}

// Partition names one partition of a topic of one cluster.
type Partition struct {
	Topic string
	Index int32
}

// String returns topic/partition.
func (p Partition) String() string { return fmt.Sprintf("%s/%d", p.Topic, p.Index) }

// Position is where a reader is to begin: at Offset, in the log that the rest describes.
type Position struct {
	Partition
	// TopicID is the id recorded with the source. Zero is not compared.
	TopicID TopicID
	// Offset is that of the next record; everything below it has been read.
	Offset int64
	// Last is the hash of the record at Offset-1 alone (crdt.Point.Last); zero at a first point, where there is none
	// to compare.
	Last crdt.Hash
	// Read is how far the log was read, where that is beyond Offset: what lies between holds no record (transaction markers,
	// aborted records), and retention may have removed it.
	Read int64
}

// Covers reports whether a log that begins at start still holds every record at and above the position.
func (p Position) Covers(start int64) bool { return start <= max(p.Offset, p.Read) }

// Batch is one poll's result for one partition: records or an error, not both.
type Batch struct {
	Partition
	// Records are in order of offset, and belong to the reader (see Record).
	Records []Record
	// Start and End are the log's bounds when the batch was fetched: the first offset it holds, and the one below which
	// everything is committed.
	Start, End int64
	// Next is the offset below which nothing more comes.
	Next int64
	// Err says why the partition stopped; the reader has already dropped it. Unless it satisfies Unfit, reading can restart
	// after the last record: the log may have changed (ErrDoubtful), or its broker refuses it (authorization, corruption).
	Err error
}

// Span is the bounds of a partition: Start is the first offset it holds, End the one below which everything is
// committed. Start = End is an empty log.
type Span struct{ Start, End int64 }

// End is where a partition ended at a moment. Every record below Committed was committed or aborted; those from there to below
// Written belong to transactions that were open.
type End struct{ Committed, Written int64 }

// UnknownEnd stands for a Written that is unknown.
const UnknownEnd = -1

// Topic is what a cluster says about one topic.
type Topic struct {
	Name       string
	ID         TopicID
	Partitions int32
	// Compacted says that its cleanup.policy has "compact": records are removed by key, so its prefixes change and it can't
	// be a source of aggregates.
	Compacted bool
	// OnlyCompacted says that the policy lacks "delete" too. Wherever the log starts, it then has the last record of each key.
	OnlyCompacted bool
	// DeleteRetention is how long compaction keeps a record without a value, in ms; 0 if that is not known.
	DeleteRetention int64
	// LogAppendTime says that the broker stamps records itself.
	LogAppendTime bool
	// MaxTimestampAhead is how far ahead of its clock the broker lets a producer stamp a record, in ms; crdt.MaxTime
	// where there is no bound.
	MaxTimestampAhead int64
	// Retention is how long the log keeps a record after its timestamp, in ms; 0 if that has no bound, or is not known.
	Retention int64
	// ReadOnly says that this client may not write to it.
	ReadOnly bool
	// Refused is why the cluster withheld some of this, for example because this client may not describe the topic.
	// Partitions is 0 if it withheld everything.
	Refused error
}

// SettingsUnknown reports whether the topic exists, and the cluster has withheld its settings. Their zero values then say nothing.
func (t Topic) SettingsUnknown() bool { return t.Partitions > 0 && t.Refused != nil }

// MayBeCompacted reports whether the topic is not known to keep all records of a key.
func (t Topic) MayBeCompacted() bool { return t.Compacted || t.SettingsUnknown() }
