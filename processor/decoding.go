package processor

import (
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
)

// see decodes a record through the view, into the evaluator's row.
func (k *evaluator) see(r *log.Record, l *evaluation) error {
	if err := k.view.see(r, k.row, &l.written); err != nil {
		return err
	}
	if k.patcher != nil {
		k.findPlaceholders(r.Value)
	}
	k.view.doubtChange(k.input, k.row, r.Value, k.patcher != nil)
	return nil
}

// openDecoder creates the decoder for the input's records, or a view if the value alone is not enough.
func (k *evaluator) openDecoder(source crdt.Source, layout decode.Layout) (err error) {
	if needsView(k.input) {
		k.view, err = newView(k.input, source, layout)
	} else {
		k.decoder, err = newConverter(k.input, layout)
	}
	return err
}

// undecoded returns the outcome of a record that produces no row.
func (k *evaluator) undecoded(err error) Decision {
	if errors.Is(err, errNoRow) {
		return Decision{Outcome: crdt.Filtered, Time: crdt.MinTime}
	}
	v := Decision{Outcome: crdt.Invalid, Time: crdt.MinTime, Reason: k.because(err)}
	v.unasked = errors.Is(err, decode.ErrNotLookedUp)
	return v
}

// showFields tells an evaluation about the fields of the record that was decoded last.
func (k *evaluator) showFields(l *evaluation, deletes bool) {
	l.states, l.deletes = k.row.States[:len(k.input.Fields)], deletes
	if !deletes && (k.input.Connect || k.input.Encoding != nil) {
		l.writer = k.writers.last(k.input, k.view, k.decoder)
	}
}
