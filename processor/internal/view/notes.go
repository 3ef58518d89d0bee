package view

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
	parsed []NotedSchema
}

// NotedSchema is the schema that a note tells.
type NotedSchema struct {
	text    []byte
	root    *schema.Type
	Foreign bool  // it lays records out otherwise than the job's
	Err     error // why it can't be read
}

// NotedSchema returns the schema of a note. It is zero if there is none, or if the input is not Avro.
func (v *View) NotedSchema(text []byte) NotedSchema {
	n, in := &v.notes, v.input
	if len(text) == 0 || !in.IsAvro() {
		return NotedSchema{}
	}
	for _, s := range n.parsed {
		if bytes.Equal(s.text, text) {
			return s
		}
	}
	s := NotedSchema{text: bytes.Clone(text), Foreign: true}
	parsed, err := schema.Parse(schema.Avro, []schema.File{{Name: "the record's schema", Text: string(text)}})
	if err == nil {
		s.root, _, err = parsed.Root("")
	}
	if err != nil {
		s.Err = fmt.Errorf("the record's schema in Pulsar can't be read: %w", err)
	} else if own := in.Encoding.Type; own != nil {
		s.Foreign = own.Written() != s.root.Written()
	}
	if len(n.parsed) == maxNotedSchemas {
		n.parsed = n.parsed[1:]
	}
	n.parsed = append(n.parsed, s)
	return s
}

// ReadBy makes the view read values by a schema. The zero one ends that.
func (v *View) ReadBy(s NotedSchema) { v.notes.writer = s.root }
