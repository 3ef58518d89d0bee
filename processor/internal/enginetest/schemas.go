package enginetest

import "github.com/watershed-db/watershed/internal/schema"

// Numbered is a registry whose ids count from 1.
type Numbered []*schema.Schema

// Known implements schema.Writers.
func (n Numbered) Known(id int32) (schema.Registered, bool) {
	return schema.Registered{Schema: n[id-1]}, true
}

// AvroOf returns the schema of an Avro record with these fields.
func AvroOf(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
