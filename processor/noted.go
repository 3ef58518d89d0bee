package processor

import (
	"bytes"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
)

// Doubts about records with notes.
const (
	notesIgnored = "Pulsar has another schema for the record, a key of bytes, or an empty payload that deletes. This job does not follow that: " +
		"replay it with format 13 in force"
	schemaLost = "Pulsar has deleted the schema that the record was written with, so it is read by the job's"
)

// judgeNoted is judge for a record with notes, of an input that they concern. A job that has not pinned them only raises a doubt.
func (k *evaluator) judgeNoted(r *log.Record, l *evaluation) Decision {
	in, meant := k.input, r.Meant()
	if meant.Deletes && in.Envelope != plan.NoEnvelope {
		meant.Value = nil
	}
	written := k.view.notedSchema(meant.Schema)
	otherValue := len(meant.Value) != len(r.Value) || (meant.Value == nil) != (r.Value == nil)
	differs := written.foreign || otherValue || (in.ReadsRecordKey() && !bytes.Equal(meant.Key, r.Key))
	if !in.FollowsNotes {
		v := k.judge(r, l)
		if differs {
			k.row.Doubt(notesIgnored)
		}
		return v
	}
	l.noted = differs
	if written.err != nil {
		l.written = crdt.Hash{}
		return k.undecoded(written.err)
	}
	if k.table != nil {
		k.table.keys.readBy(meant.KeySchema)
		defer k.table.keys.readBy(nil)
	}
	k.meant = *r
	k.meant.Key, k.meant.Value = meant.Key, meant.Value
	k.view.readBy(written)
	v := k.judge(&k.meant, l)
	k.meant = log.Record{}
	k.view.readBy(notedSchema{})
	if meant.Schema != nil && len(meant.Schema) == 0 && in.IsAvro() {
		k.row.Doubt(schemaLost)
	}
	return v
}

// judgeAsMeant calls judge, after applying the record's notes if it has any that affect this input.
func (k *evaluator) judgeAsMeant(r *log.Record, l *evaluation) Decision {
	l.noted = false
	if k.view != nil && r.Noted() && k.input.NotesMatter() {
		return k.judgeNoted(r, l)
	}
	return k.judge(r, l)
}
