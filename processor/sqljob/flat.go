package sqljob

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file tells flat sinks the view's columns and key, which the job's rows have in another order and without SQL's types.

// hasForm reports whether any sink of the view has one of some forms.
func (s *script) hasForm(forms ...string) bool {
	return slices.ContainsFunc(s.sinks, func(c *sql.CreateSink) bool { return slices.Contains(forms, c.Option("form").Text) })
}

// isShaped reports whether the view declares columns or has a flat sink.
func (s *script) isShaped() bool { return declares(s.view) || s.hasForm("append", "upsert") }

// shape returns the last stage as the view declares it and its flat sinks need it, and notes its columns.
func (s *script) shape(last *stage) (*stage, error) {
	if !s.isShaped() {
		return last, nil
	}
	last, bounds, err := s.keyRows(last)
	if err != nil {
		return nil, err
	}
	appends := s.hasForm("append") && !s.hasForm("upsert")
	if (appends && last.dropsRepeats()) || slices.ContainsFunc(last.items, last.needsReader) {
		if last, err = last.reader(); err != nil {
			return nil, err
		}
	}
	if last, err = s.orderRows(last); err != nil {
		return nil, err
	}
	// PostgreSQL's sink gets every value of a row, beside columns of its own with the names of the bounds.
	toTable := slices.ContainsFunc(s.sinks, func(c *sql.CreateSink) bool { return optionAt(c.Options, "postgres.table") != nil })
	s.outputs, err = last.outputs(s.view, bounds, !toTable, s.imported.running)
	return last, err
}

// dropsRepeats reports whether the stage keeps one of each key's records for all time. As the last stage it would send its row again
// with each repeat. A stage after it gets only changes.
func (s *stage) dropsRepeats() bool {
	return s.grouped && s.windows == nil && lists.All(s.items, func(item sql.Item) bool { return sql.FirstPart(item.Expr, scalar.Aggregates) == nil })
}

// flatten adds the view's columns and key to the fields of a sink, if that is flat.
func (s *script) flatten(fields *node, c *sql.CreateSink) error {
	form := c.Option("form")
	if form.Text != "append" && form.Text != "upsert" {
		return nil
	}
	if own := optionsUnder(c.Options, fields.name, "columns"); len(own) > 0 {
		return sql.Errorf(own[0], sql.Unsupported, "a list of columns after the view's name", "%s.columns is no option", fields.name)
	}
	key := c.Key()
	if key == nil && form.Text == "upsert" {
		key = s.view.Key
	}
	if format := c.Option("key_format"); format.Text == "raw" && key != nil && slices.Contains(shortIntegers, s.output(key[0]).def.Type.Name) {
		return sql.Errorf(format, sql.Unsupported, "INT or BIGINT", "a raw key of less than 32 bits is not supported")
	}
	if key != nil {
		fields.drop("key")
		fields.add(list(key[0], "key", lists.Map(key, s.spelled)...))
	}
	documents := takesDocuments(fields)
	fields.add(tall(mapping(c, "columns", lists.Map(s.outputs, func(o output) *node { return o.node(documents) })...)))
	tall(fields)
	return nil
}

// takesDocuments reports whether a sink may write JSON otherwise than a text.
func takesDocuments(sink *node) bool {
	return sinks.Named(sink.name).TakesDocuments || sink.name == sinks.KafkaKind
}

// spelled returns the name of a column as flat rows have it. The job's parser reports one that is unknown.
func (s *script) spelled(name sql.Name) *node {
	return text(name, "", cmp.Or(s.output(name).Name, name.Written))
}

func (s *script) output(name sql.Name) output {
	o, _ := lists.Find(s.outputs, func(o output) bool { return o.Name == name.Written || o.def.Name.Text == name.Text })
	return o
}

// sendEverywhere gives each region its own whole topic, if the job has a flat one and does not say otherwise.
func (s *script) sendEverywhere(emit *node) {
	flat, ok := lists.Find(s.sinks, func(c *sql.CreateSink) bool {
		form := optionAt(c.Options, "kafka.form")
		return form != nil && form.Text != sinks.RowsForm
	})
	if ok && s.topicsFrom() == "" && !hasOption(s.options, "emit", "from") {
		emit.add(text(flat, "from", "every-region"))
		emit.order("from", "*")
	}
}

// topicsFrom returns the option from of the view's Kafka sinks, or "".
func (s *script) topicsFrom() string {
	for _, c := range s.sinks {
		if from := optionAt(c.Options, "kafka.from"); from != nil {
			return from.Text
		}
	}
	return ""
}

// node returns the column's entry in a sink's columns. Without documents, JSON is a text.
func (o output) node(documents bool) *node {
	n := typeNode(o.Name, o.def, o.typ, documents)
	if o.Member == o.Name {
		return n
	}
	if n.kind != mappingKind {
		n = mapping(n, o.Name, text(n, "type", n.value))
	}
	n.parts = slices.Insert(n.parts, 0, text(n, "from", o.Member))
	return n
}

// typeNode returns the type of a column or of a part of one, as it is declared or else as the query gives it.
func typeNode(name string, def sql.ColumnDef, t sqltype.Type, documents bool) *node {
	at := cmp.Or(def.Name.Pos, def.Type.Pos, sql.Pos{Line: 1, Column: 1})
	typ := flatType(def.Type, t)
	if typ == "" {
		return mapping(at, name)
	}
	if documents && typ == "text" && isDocument(def.Type, t) {
		typ = "json"
	}
	if def.NotNull {
		typ += " not null"
	}
	if t.Nested == nil {
		return text(at, name, typ)
	}
	part := func(name string, i int) *node {
		declared := sql.ColumnDef{Name: sql.Name{Pos: at}}
		if i < len(def.Type.Parts) {
			declared = def.Type.Parts[i]
		}
		return typeNode(name, declared, t.Nested.Parts[i], documents)
	}
	if !t.Is(sqltype.RowForm) {
		return mapping(at, name, text(at, "type", typ), part("of", len(t.Nested.Parts)-1))
	}
	of := mapping(at, "of")
	for i, member := range t.Nested.Names {
		of.add(part(member.Written, i))
	}
	return tall(mapping(at, name, text(at, "type", typ), of))
}

// isDocument reports whether a column is JSON. declared may be zero.
func isDocument(declared sql.Type, t sqltype.Type) bool {
	if declared.Name != "" {
		t, _ = scalar.TypeOf(declared) // what it lacks is no JSON
	}
	return t.IsJSON()
}

var shortIntegers = []string{"tinyint", "smallint", "int2"}

// flatType returns what a sink calls the type of a column, or "" if it is not known. declared may be zero.
func flatType(declared sql.Type, t sqltype.Type) string {
	switch name := declared.Name; {
	case slices.Contains(shortIntegers, name) || name == "int" || name == "integer" || name == "int4":
		return "int"
	case name == "real" || name == "float" || name == "float4":
		return "float"
	case t.Is(sqltype.RowForm) || t.Is(sqltype.ArrayForm) || t.Is(sqltype.MapForm):
		return string(t.Nested.Form)
	case name == "bytea" || (name == "" && t.Kind == sqltype.Bytes):
		return "bytes"
	case name == "date" || (name == "" && t.IsDate()):
		return "date"
	case t.Kind == sqltype.Decimal && t.Scale >= 0:
		return fmt.Sprintf("decimal(%d,%d)", slices.Concat(declared.Args, []int{max(38, t.Scale)})[0], t.Scale)
	case t.IsTime():
		places := 3
		if t.Micros || (len(declared.Args) > 0 && declared.Args[0] > 3) {
			places = 6
		}
		if name == "timestamp" {
			return fmt.Sprintf("timestamp(%d)", places)
		}
		return fmt.Sprintf("timestamptz(%d)", places)
	}
	return map[sqltype.Kind]string{sqltype.Bool: "boolean", sqltype.Int: "bigint", sqltype.Float: "double", sqltype.Decimal: "decimal", sqltype.Text: "text"}[t.Base()]
}
