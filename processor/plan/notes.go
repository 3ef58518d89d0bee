package plan

import (
	"slices"

	"github.com/watershed-db/watershed/internal/schema"
)

// NotesMatter reports whether the notes of a record (log.Meant) can change what the input reads.
func (in *Input) NotesMatter() bool {
	return in.Encoding != nil || in.Envelope != NoEnvelope || in.ReadsRecordKey()
}

// ReadsRecordKey reports whether the input may look at the key that a record has in its log.
func (in *Input) ReadsRecordKey() bool {
	return in.Table || in.Reading.FromKey != nil || slices.ContainsFunc(in.Fields, func(f Field) bool { return f.Own == OwnKey })
}

// IsAvro reports whether the input's values are Avro.
func (in *Input) IsAvro() bool { return in.Encoding != nil && in.Encoding.Format == schema.Avro }
