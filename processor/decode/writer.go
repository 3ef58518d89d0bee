package decode

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/schema"
)

// Writer is the schema that a record was written with, and the one that it is read with.
type Writer struct {
	Type   *schema.Type // nil if the record has no schema
	Reader *schema.Type // nil if the job has none
}

// WriterOf returns the Writer of the record that a decoder has just read without an error.
func WriterOf(d Decoder) Writer {
	switch d := d.(type) {
	case *Binary:
		if d.plan == nil {
			return WriterOf(d.json)
		}
		return Writer{d.plan.writer, d.Reader}
	case Framed:
		return WriterOf(d.DigitKeeper)
	case *Foreign:
		return WriterOf(d.DigitKeeper)
	case *Connect:
		if d.current != nil {
			return Writer{Type: d.current.record}
		}
	}
	return Writer{}
}

// Find returns the type that a field is written with, or says that the schema lacks the field. It returns neither where that depends on the
// record, as in a map or a union of several types.
func (w Writer) Find(path []string) (t *schema.Type, lacks bool) {
	t, reader := soleBranch(w.Type), soleBranch(w.Reader)
	switch {
	case len(path) == 0:
		return t, false
	case t == nil, t.Kind == schema.Null, t.Kind == schema.Map, t.Kind == schema.Unknown, t.Logical != "":
		return nil, false
	case t.Kind == schema.Array && path[0] == schema.Each:
		if reader != nil {
			reader = reader.Items
		}
		return Writer{t.Items, reader}.Find(path[1:])
	}
	written, next := t.Field(path[0]), Writer{}
	if reader != nil {
		if read := reader.Field(path[0]); read != nil {
			written, next.Reader = counterpart(t, reader, read), read.Type
		}
	}
	if written == nil {
		return nil, true
	}
	next.Type = written.Type
	return next.Find(path[1:])
}

// counterpart returns the writer's field that stands for one of the reader's, or nil: that of its name, of an alias, or of its number.
// Connect numbers Protobuf's fields in order, so the number of a dropped column goes to the next one.
func counterpart(writer, reader *schema.Type, read *schema.Field) *schema.Field {
	if f := writer.Field(read.Name); f != nil {
		return f
	}
	renamed, found := lists.Find(writer.Fields, func(f schema.Field) bool {
		return slices.Contains(read.Aliases, f.Name) || (read.Number > 0 && f.Number == read.Number && reader.Field(f.Name) == nil)
	})
	if !found {
		return nil
	}
	return &renamed
}

// SchemaError says that a record is well formed, and that the job's schema can't read its writer's.
type SchemaError struct{ error }

// Unwrap returns the cause.
func (e SchemaError) Unwrap() error { return e.error }
