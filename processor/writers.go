package processor

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

// watchedField is a field of a record's value, or a member of a nested column, that a producer may take away.
type watchedField struct {
	name   string
	field  int
	member []string // nil for the field itself
}

// watchedFields returns those of an input. It leaves out what comes and goes with the kind of a change, and what the record's key may have instead.
func watchedFields(in *plan.Input) (all []watchedField) {
	var add func(w watchedField, n *plan.Nested)
	add = func(w watchedField, n *plan.Nested) {
		all = append(all, w)
		for n != nil && n.Form == plan.ArrayForm {
			w.member, n = append(slices.Clip(w.member), schema.Each), n.Parts[0].Nested
		}
		for i := 0; n != nil && n.Form == plan.RowForm && i < len(n.Parts); i++ {
			part := n.Parts[i]
			add(watchedField{w.name + "." + part.Name, w.field, append(slices.Clip(w.member), part.Name)}, part.Nested)
		}
	}
	for i, f := range in.Fields {
		inKey := in.Reading.InKey(f.Name) != "" || slices.ContainsFunc(in.Fields, func(o plan.Field) bool { return o.OfKey && o.Name == f.Name })
		if f.Own == 0 && !inKey && !f.OfEnvelope() && !strings.HasPrefix(f.Name, plan.FlattenedPrefix) {
			add(watchedField{name: f.Name, field: i}, f.Nested)
		}
	}
	return all
}

// writer is what a writer's schema says about the watchedFields of an input. It is immutable.
type writer struct {
	id     schema.Hash
	name   string
	fields []writtenField
	// defaults says that the job's own schema gives a value to a field that this one lacks.
	defaults bool
}

// writtenField is what a writer says about one field.
type writtenField struct {
	watchedField
	missing  bool
	replaced bool   // the schema has one of its plan.Input.Alternatives
	kind     string // see kindOfType
}

// lacks reports whether a record of the schema can't have one of the fields. Another engine may have found it in another spelling.
func (w *writer) lacks(i int, states []decode.State) bool {
	f := &w.fields[i]
	return f.missing && (w.defaults || f.member != nil || states[f.field] == decode.Absent)
}

// kindOfType names the kinds of values between which an expression changes its meaning. It returns "" for other types.
func kindOfType(t *schema.Type) string {
	switch {
	case t == nil, t.Logical != "" && !t.Logical.IsDecimal() && t.Kind == schema.Record:
		return ""
	case t.Logical.IsDecimal():
		return "a number"
	}
	switch t.Kind {
	case schema.Null, schema.Unknown:
		return ""
	case schema.Bool:
		return "a boolean"
	case schema.String, schema.Bytes, schema.Fixed, schema.Enum:
		return "a string"
	case schema.Record, schema.Map:
		return "an object"
	case schema.Array:
		return "an array"
	}
	return "a number"
}

// maxWriters bounds the schemas that are kept of an input.
const maxWriters = 64

// writerKey is a schema with the side that reads it, which is nil without a view.
type writerKey struct {
	t    *schema.Type
	side *side
}

// writers caches the writers of one input's records. The zero value is empty.
type writers struct{ known map[writerKey]*writer }

// last returns the writer of the record that a view has read last, or without a view a decoder. It returns nil if that has no schema.
func (ws *writers) last(in *plan.Input, v *view, decoder decode.Decoder) *writer {
	var key writerKey
	if v != nil {
		key.side, decoder = v.last, v.last.decoder
	} else {
		decoder = unwrap(decoder)
	}
	of := decode.WriterOf(decoder)
	key.t = of.Type
	if key.t == nil {
		return nil
	}
	if w := ws.known[key]; w != nil {
		return w
	}
	w := &writer{id: of.Type.Written(), name: of.Type.Name, defaults: of.Reader != nil}
	w.fields = lists.Map(watchedFields(in), func(f watchedField) writtenField {
		path := in.Path(in.Fields[f.field], plan.After)
		if key.side != nil {
			path = key.side.paths[f.field]
		}
		t, missing := of.Find(slices.Concat(path, f.member))
		return writtenField{watchedField: f, missing: missing, kind: kindOfType(t)}
	})
	for i, f := range w.fields {
		w.fields[i].replaced = f.missing && slices.ContainsFunc(w.fields, func(o writtenField) bool { return !o.missing && plan.AreAlternatives(in, f.field, o.field) })
	}
	if ws.known == nil || len(ws.known) == maxWriters {
		ws.known = map[writerKey]*writer{}
	}
	ws.known[key] = w
	return w
}
