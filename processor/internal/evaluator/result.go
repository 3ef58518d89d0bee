package evaluator

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/outcome"
)

// Result is that of the stateless work on one record: its hash, event time, key and aggregate arguments. None of that
// depends on earlier records, so it can be computed in parallel. Operator.Settle then does the stateful part in offset order.
type Result struct {
	Hash     crdt.Hash
	Decision outcome.Decision // Counted is provisional: the record may still turn out to be late
	Moves    bool             // its time moves the watermark
	Lead     int64            // how far that time is ahead of its timestamp, if that caps the watermark; else 0
	Early    bool             // its timestamp is before that of the input's Startup
	Noted    bool             // its notes have changed how it was read, which its hash does not show
	States   []decode.State   // of its fields; nil where it can't be decoded
	Deletes  bool             // the record is a delete, which may omit fields
	Writer   *view.Writer     // nil without a schema, and for a delete
	Key      []byte
	Args     []crdt.Value // of the aggregates, or the one event; that of count() stays null
	Taken    int          // how many of Args were evaluated
	Written  crdt.Hash    // of the schema that it was read with
	Made     *Made        // the rows from a UDF or an unnested array; if nil, Key and Args are the only row
	Remark   *decode.Remark
	Cause    error    // of an invalid record, if there is more to it than its reason
	Version  Version  // of a table
	Height   uint64   // of an input with a plan.PeakFilter
	Position Position // of a counted record, if its input FiltersRepeats
	FlatRow  FlatRow  // of an input with UniqueRows
	// Undecided says of a version that only the row's earlier ones tell whether the input's Where rejects it.
	Undecided bool
	// Objection says why the partition stops at the record. It decides no outcome: once it is skipped, the record counts as Decision says.
	Objection string
}

// Made holds the rows that a record has become: by a user function, by explode, or by an update of a primary key.
type Made struct {
	Rows []MadeRow // at least one if the record counts
	Hash crdt.Hash // of the answer
	// Exploded says that no function was asked: the rows are of an array's elements, or of an update that changes a table's primary key.
	Exploded bool
	// Passed says that a verdict replaces an answer.
	Passed bool
}

// MadeRow is what one row counts for.
type MadeRow struct {
	Key  []byte
	Args []crdt.Value
	Rank int // among the function's rows, or the elements of the array
}

// FirstArgs returns the arguments of the first row of a counted record.
func (l *Result) FirstArgs() []crdt.Value {
	if l.Made != nil {
		return l.Made.Rows[0].Args
	}
	return l.Args
}

// Misfits reports whether the type of a field has cost the record its value, or made it invalid.
func (l *Result) Misfits(field int) bool {
	return l.States[field] == decode.Misfit || (l.States[field] == decode.Unusable && l.Decision.Outcome == crdt.Invalid)
}
