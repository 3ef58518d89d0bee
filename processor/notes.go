package processor

import (
	"bytes"
	"fmt"

	"github.com/watershed-db/watershed/internal/schema"
)

// maxNotedSchemas bounds the schemas that a view keeps parsed.
const maxNotedSchemas = 64

// notes is what a view knows of the record that it reads, from that record's notes (log.Meant).
type notes struct {
	writer *schema.Type // of the value; nil unless a note tells it. The view's decoders point here
	parsed []notedSchema
}

// notedSchema is the schema that a note tells.
type notedSchema struct {
	text    []byte
	root    *schema.Type
	foreign bool  // it lays records out otherwise than the job's
	err     error // why it can't be read
}

// notedSchema returns the schema of a note. It is zero if there is none, or if the input is not Avro.
func (v *view) notedSchema(text []byte) notedSchema {
	n, in := &v.notes, v.input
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

// readBy makes the view read values by a schema. The zero one ends that.
func (v *view) readBy(s notedSchema) { v.notes.writer = s.root }
