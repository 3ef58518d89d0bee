package evaluator

import "github.com/watershed-db/watershed/processor/record"

// The records of an input with Distinct are named as the rows of a stage that groups them would be. So duplicates merge in one slot,
// and a joined row has the same id with and without that stage.

// identifyDistinct appends the hash of the record's window and Distinct fields to its key. It returns why the record is invalid, or nothing.
func (k *Evaluator) identifyDistinct(l *Result) (reason string) {
	id := k.keeper.id[:0]
	for _, field := range k.input.Distinct {
		v, err := k.value(field)
		if err != nil {
			return k.because(err)
		}
		id = v.AppendKey(id)
	}
	k.keeper.id = id
	window := &k.keeper.stage.Window
	end := window.NextEnd(k.eventAt)
	l.Key = record.AppendOfWindow(l.Key, window.Start(end), end, id)
	return ""
}
