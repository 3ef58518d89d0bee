// Package outcome says what has become of a record, and why. The evaluator begins such a Decision, the operator settles it, and
// workers count, report and trace it.
package outcome

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
)

// Why records are implausible.
const (
	TooLate  = "the event time is too far after the log's timestamp"
	TooEarly = "the event time is too far before the log's timestamp"
)

// Closed is why a record is late.
const Closed = "all its windows are closed"

// Ahead is the doubt about a record whose event time does not advance the watermark in full.
const Ahead = "the event time is ahead of the record's timestamp, so the watermark does not follow it: correct the producer's clock, " +
	"or set max_future if times run ahead on purpose"

// Passed is the reason given for a record that a verdict has made invalid.
const Passed = "it ends its processor, so the regions have agreed to pass it over"

// MaxReason bounds the bytes of a Decision's Reason.
const MaxReason = 200

// Decision is a record's outcome and its reason. It has four fields and four words, the most that the compiler keeps in registers.
type Decision struct {
	Outcome crdt.Outcome
	flags
	// Reason says why the record is late, implausible or invalid. Of another record it is empty, or a doubt: why it may not count as
	// the job means it to. At most 200 bytes.
	Reason string
	// Time is the record's event time in ms, crdt.MinTime if it has none.
	Time int64
}

// flags are one field of a Decision.
type flags struct {
	// Expired marks a counted record that its shard drops, because this region's horizon has passed its windows. Points
	// don't record that, since horizons differ between regions.
	Expired bool
	// Nulled marks a counted version of a table in which an expression has failed, and counts as null. Reason tells of it.
	Nulled bool
	// Duplicate marks a record that is filtered because it repeats a row of another region's topic.
	Duplicate bool
	// Unasked marks a record whose schema has not been looked up, so that nothing can be decided.
	Unasked bool
}

// TimeError says that the field of the event time is null, or holds no time.
type TimeError struct {
	Field string
	Value crdt.Value
	Want  string
}

func (e *TimeError) Error() string {
	if e.Value.IsNull() {
		return fmt.Sprintf("the time field %s is null", e.Field)
	}
	return fmt.Sprintf("%s %s is no time: want %s, in the years 1 to 9999", e.Field, e.Value.AppendJSON(nil), e.Want)
}
