package processor

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
)

// Doubts about records with notes.
const (
	notesIgnored = "Pulsar has another schema for the record, a key of bytes, or an empty payload that deletes. This job does not follow that: " +
		"replay it with format 13 in force"
	schemaLost = "Pulsar has deleted the schema that the record was written with, so it is read by the job's"
)

// maxNotedSchemas bounds the schemas that a view keeps parsed.
const maxNotedSchemas = 64

// notes is what a view knows of the record that it reads, from that record's notes (log.Meant).
type notes struct {
	record log.Record   // as it is meant
	writer *schema.Type // of the value; nil unless a note tells it. The view's decoders point here
	parsed []notedSchema
}

type notedSchema struct {
	text    []byte
	root    *schema.Type
	foreign bool // it lays records out otherwise than the job's
	err     error
}

// schema returns the schema of a note. It is zero if there is none, or if the input is not Avro.
func (n *notes) schema(in *plan.Input, text []byte) notedSchema {
	if len(text) == 0 || !in.IsAvro() {
		return notedSchema{}
	}
	for _, s := range n.parsed {
		if bytes.Equal(s.text, text) {
			return s
		}
	}
	s := notedSchema{text: bytes.Clone(text), foreign: true}
	parsed, err := schema.Parse(schema.Avro, []schema.File{{Name: "the record's schema", Text: string(text)}})
	if err == nil {
		s.root, _, err = parsed.Root("")
	}
	if err != nil {
		s.err = fmt.Errorf("the record's schema in Pulsar can't be read: %w", err)
	} else if own := in.Encoding.Type; own != nil {
		s.foreign = own.Written() != s.root.Written()
	}
	if len(n.parsed) == maxNotedSchemas {
		n.parsed = n.parsed[1:]
	}
	n.parsed = append(n.parsed, s)
	return s
}

// judgeNoted is judge for a record with notes, of an input that they concern. A job that has not pinned them only raises a doubt.
func (k *evaluator) judgeNoted(r *log.Record, l *evaluation) Decision {
	in, n, meant := k.input, &k.view.notes, r.Meant()
	if meant.Deletes && in.Envelope != plan.NoEnvelope {
		meant.Value = nil
	}
	written := n.schema(in, meant.Schema)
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
	if t := k.table; t != nil && t.keys != nil {
		keys := cmp.Or(t.framedKeys, t.keys).view
		keys.notes.writer = keys.notes.schema(keys.input, meant.KeySchema).root // without one, the key is invalid
		defer func() { keys.notes.writer = nil }()
	}
	n.record = *r
	n.record.Key, n.record.Value = meant.Key, meant.Value
	n.writer = written.root
	v := k.judge(&n.record, l)
	n.record, n.writer = log.Record{}, nil
	if meant.Schema != nil && len(meant.Schema) == 0 && in.IsAvro() {
		k.row.Doubt(schemaLost)
	}
	return v
}
