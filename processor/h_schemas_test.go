package processor

import "github.com/watershed-db/watershed/internal/schema"

// numbered is a registry whose ids count from 1.
type numbered []*schema.Schema

func (n numbered) Known(id int32) (schema.Registered, bool) {
	return schema.Registered{Schema: n[id-1]}, true
}

func avroOf(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
