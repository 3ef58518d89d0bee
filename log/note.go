package log

import (
	"strconv"

	"github.com/watershed-db/watershed/crdt"
)

// A note is a header in which a reader says how a record is meant, where its log keeps that beside the bytes, as Pulsar does.
// Notes travel with a record into copies. They don't count in its hash, so a reader may gain one while jobs run.
const (
	// KeyNote has the key as its producer gave it, if the log stores it in another form or within the value.
	KeyNote = crdt.HeaderPrefix + "key"
	// ValueNote has the byte of the value at which the producer's own begins, in decimal.
	ValueNote = crdt.HeaderPrefix + "value-from"
	// DeleteNote says that the record deletes its key, although its value is not null.
	DeleteNote = crdt.HeaderPrefix + "delete"
	// SchemaNote and KeySchemaNote have the Avro schemas that value and key were written with. SchemaNote is empty if the log has lost it.
	SchemaNote    = crdt.HeaderPrefix + "schema"
	KeySchemaNote = crdt.HeaderPrefix + "key-schema"
)

// IsNote reports whether a header is a note.
func IsNote(h crdt.Header) bool {
	return h.Key == KeyNote || h.Key == ValueNote || h.Key == DeleteNote || h.Key == SchemaNote || h.Key == KeySchemaNote
}

// Meant is a record as its notes describe it. It shares the record's bytes.
type Meant struct {
	Key, Value        []byte
	Schema, KeySchema []byte // nil without the note
	Deletes           bool
}

// Noted reports whether the record has notes. They are its last headers.
func (r *Record) Noted() bool { return len(r.Headers) > 0 && IsNote(r.Headers[len(r.Headers)-1]) }

// Meant applies the record's notes.
func (r *Record) Meant() Meant {
	m := Meant{Key: r.Key, Value: r.Value}
	for i := len(r.Headers) - 1; i >= 0 && IsNote(r.Headers[i]); i-- {
		switch h := r.Headers[i]; h.Key {
		case KeyNote:
			m.Key = h.Value
		case ValueNote:
			if from, err := strconv.Atoi(string(h.Value)); err == nil && from >= 0 && from <= len(r.Value) {
				m.Value = r.Value[from:]
			}
		case DeleteNote:
			m.Deletes = true
		case SchemaNote:
			m.Schema = h.Value
		case KeySchemaNote:
			m.KeySchema = h.Value
		}
	}
	return m
}
