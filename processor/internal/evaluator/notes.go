package evaluator

import (
	"bytes"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// schemaLost is a doubt about a record with notes.
const schemaLost = "Pulsar has deleted the schema that the record was written with, so it is read by the job's"

// judgeNoted is judge for a record with notes, of an input that they concern.
func (k *Evaluator) judgeNoted(r *log.Record, l *Result) outcome.Decision {
	in, meant := k.input, r.Meant()
	if meant.Deletes && in.Envelope != plan.NoEnvelope {
		meant.Value = nil
	}
	written := k.view.NotedSchema(meant.Schema)
	otherValue := len(meant.Value) != len(r.Value) || (meant.Value == nil) != (r.Value == nil)
	l.Noted = written.Foreign || otherValue || (in.ReadsRecordKey() && !bytes.Equal(meant.Key, r.Key))
	if written.Err != nil {
		l.Written = crdt.Hash{}
		return k.undecoded(written.Err)
	}
	if k.table != nil {
		k.table.keys.ReadBy(meant.KeySchema)
		defer k.table.keys.ReadBy(nil)
	}
	k.meant = *r
	k.meant.Key, k.meant.Value = meant.Key, meant.Value
	k.view.ReadBy(written)
	v := k.judge(&k.meant, l)
	k.meant = log.Record{}
	k.view.ReadBy(view.NotedSchema{})
	if meant.Schema != nil && len(meant.Schema) == 0 && in.IsAvro() {
		k.row.Doubt(schemaLost)
	}
	return v
}

// judgeAsMeant calls judge, after applying the record's notes if it has any that affect this input.
func (k *Evaluator) judgeAsMeant(r *log.Record, l *Result) outcome.Decision {
	l.Noted = false
	if k.view != nil && r.Noted() && k.input.NotesMatter() {
		return k.judgeNoted(r, l)
	}
	return k.judge(r, l)
}
