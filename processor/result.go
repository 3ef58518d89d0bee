package processor

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
)

// evaluation is the result of the stateless work on one record: its hash, event time, key and aggregate arguments. None of that
// depends on earlier records, so it can be computed in parallel. Operator.settle then does the stateful part in offset order.
type evaluation struct {
	hash     crdt.Hash
	decision Decision       // Counted is provisional: the record may still turn out to be late
	moves    bool           // its time moves the watermark
	early    bool           // its timestamp is before that of the input's Startup
	noted    bool           // its notes have changed how it was read, which its hash does not show
	states   []decode.State // of its fields; nil where it can't be decoded
	deletes  bool           // the record is a delete, which may omit fields
	writer   *writer        // nil without a schema, and for a delete
	key      []byte
	args     []crdt.Value // of the aggregates, or the one event; that of count() stays null
	taken    int          // how many of args were evaluated
	written  crdt.Hash    // of the schema that it was read with
	made     *made        // the rows from a UDF or an unnested array; if nil, key and args are the only row
	remark   *decode.Remark
	cause    error   // of an invalid record, if there is more to it than its reason
	version  version // of a table
	height   uint64  // of an input with a plan.PeakFilter
	flatRow  flatRow // of an input with UniqueRows
}

// made holds the rows that a record has become: by a user function, by explode, or by an update of a primary key.
type made struct {
	rows []madeRow // at least one if the record counts
	hash crdt.Hash // of the answer
	// exploded says that no function was asked: the rows are of an array's elements, or of an update that changes a table's primary key.
	exploded bool
	// passed says that a verdict replaces an answer.
	passed bool
}

// madeRow is what one row counts for.
type madeRow struct {
	key  []byte
	args []crdt.Value
	rank int // among the function's rows, or the elements of the array
}

// firstArgs returns the arguments of the first row of a counted record.
func (l *evaluation) firstArgs() []crdt.Value {
	if l.made != nil {
		return l.made.rows[0].args
	}
	return l.args
}

// misfits reports whether the type of a field has cost the record its value, or made it invalid.
func (l *evaluation) misfits(field int) bool {
	return l.states[field] == decode.Misfit || (l.states[field] == decode.Unusable && l.decision.Outcome == crdt.Invalid)
}
