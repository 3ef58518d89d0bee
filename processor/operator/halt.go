package operator

import (
	"strings"

	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/internal/fieldstats"
	"github.com/watershed-db/watershed/processor/outcome"
)

// Gate makes an operator halt in front of a record that would leave its results wrong, such as an invalid change of a table.
//
// It only decides whether the operator goes on, and never how. So points and cells remain functions of the log, and whoever reads
// records again, as an audit does, needs no gate.
type Gate struct {
	// Admits reports whether the operator may go past such a record. If it is nil, none is admitted.
	Admits func(offset int64) bool
	Recall fieldstats.Recall // may be nil
	// Replicates says that other regions get the cells.
	Replicates bool
}

// Guard makes Settle fail with an outcome.Halt at the records that a gate does not admit. Only an operator that observes its records
// notices a field that vanishes.
func (o *Operator) Guard(g Gate) { o.gate = &g }

const undecided = "the filter reads a value that the update leaves out, so a row that it rejects could reach other regions: give the table " +
	"REPLICA IDENTITY FULL, or make the job regional. Once the record is skipped, it counts, and is replicated"

// inspect returns the outcome.Halt for a record that the gate stops, or nil.
func (o *Operator) inspect(offset int64, l *evaluator.Result) error {
	if l.Objection != "" {
		return o.halt(offset, l.Objection)
	}
	if l.Undecided && o.gate != nil && o.gate.Replicates {
		return o.halt(offset, undecided)
	}
	if l.Writer == nil || o.gate == nil || o.fieldStats == nil {
		return nil
	}
	if why := o.fieldStats.Vanished(offset, l, o.gate.Recall); why != "" {
		return o.halt(offset, why)
	}
	return nil
}

// halt returns the outcome.Halt for a record, unless it is admitted. The point must not have changed for the record yet.
func (o *Operator) halt(offset int64, why string) error {
	if o.gate == nil || (o.gate.Admits != nil && o.gate.Admits(offset)) {
		return nil
	}
	why = strings.ToValidUTF8(why[:min(len(why), outcome.MaxHaltReason)], "")
	return &outcome.Halt{Offset: offset, Reason: strings.Clone(why)}
}
