package log

import (
	"errors"
	"slices"
	"strings"
)

// Cause is the code for why a source is stopped. It is stored and sent beside the message, so its values never change.
// It is empty where only a message was recorded, as by older builds and formats.
type Cause string

// The causes. Each but BadRecord, ForeignCopies and OtherCause stands for one of this package's errors.
const (
	ArchiveFile   Cause = "archive_file"
	TopicReplaced Cause = "topic_replaced"
	RecordsGone   Cause = "records_gone"
	Truncated     Cause = "truncated"
	Rewritten     Cause = "rewritten"
	UnusableCopy  Cause = "unusable_copy"
	UnknownTopic  Cause = "unknown_topic"  // only older builds stop a source for that
	BadRecord     Cause = "record"         // the log fits, and the job can't apply its next record
	ForeignCopies Cause = "foreign_copies" // another program copies another region's records into the topic
	OtherCause    Cause = "other"
)

// causes has the error of each cause. An error that has several gets the first.
var causes = []struct {
	Cause
	err error
}{
	{ArchiveFile, ErrArchiveFile}, {TopicReplaced, ErrTopicReplaced}, {RecordsGone, ErrRecordsGone}, {Truncated, ErrTruncated},
	{Rewritten, ErrRewritten}, {UnusableCopy, ErrUnusableCopy}, {UnknownTopic, ErrUnknownTopic},
}

// CauseOf returns the cause of an error that stops a source.
func CauseOf(err error) Cause {
	for _, c := range causes {
		if errors.Is(err, c.err) {
			return c.Cause
		}
	}
	return OtherCause
}

// OrFrom returns the cause. If that is empty, it returns the one that the message names.
func (c Cause) OrFrom(reason string) Cause {
	if c != "" {
		return c
	}
	for _, known := range causes {
		if StoppedBy(reason, known.err) {
			return known.Cause
		}
	}
	return OtherCause
}

// Mends reports whether a source that was stopped for this cause resumes when its log fits again.
func (c Cause) Mends() bool {
	return slices.Contains([]Cause{ArchiveFile, TopicReplaced, RecordsGone, Truncated, Rewritten, UnknownTopic}, c)
}

// StoppedBy reports whether the message of a stopped source has one of this package's errors. It is for those that have no Cause.
func StoppedBy(reason string, why error) bool { return strings.Contains(reason, why.Error()) }

// Mends is Cause.Mends for a stopped source that has only a message.
func Mends(reason string) bool { return Cause("").OrFrom(reason).Mends() }
