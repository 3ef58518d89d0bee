package schema

import (
	"encoding/json"
	"slices"
)

// connectSchema is a schema as Kafka Connect's JSON converter puts it into each record.
type connectSchema struct {
	Type, Name, Field string
	Parameters        struct{ Scale any }
	Fields            []connectSchema
	Items, Values     *connectSchema
}

var connectKinds = map[string]Kind{"boolean": Bool, "int8": Int, "int16": Int, "int32": Int, "int64": Long, "float": Float, "double": Double,
	"bytes": Bytes, "string": String, "struct": Record, "array": Array, "map": Map}

// ParseConnect returns the type of a record's payload, given its member schema. It returns nil if that is no schema of a Connect struct.
func ParseConnect(text []byte) *Type {
	var s connectSchema
	if json.Unmarshal(text, &s) != nil || s.Type != "struct" {
		return nil
	}
	return s.convert()
}

func (s *connectSchema) convert() *Type {
	if s == nil {
		return &Type{Kind: Unknown}
	}
	kind, known := connectKinds[s.Type]
	t := &Type{Kind: kind}
	switch {
	case !known:
		t.Kind = Unknown
	case kind == Array:
		t.Items = s.Items.convert()
	case kind == Map:
		t.Items = s.Values.convert()
	case kind == Record:
		t.Fields = slices.Grow(t.Fields, len(s.Fields))
		for i := range s.Fields {
			t.Fields = append(t.Fields, Field{Name: s.Fields[i].Field, Type: s.Fields[i].convert()})
		}
	}
	t.annotateConnect(s.Name, s.Parameters.Scale)
	return t
}
