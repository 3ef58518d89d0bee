package dialect

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

func hasBytes(c *rewrite.Column) bool {
	return c.Type.IsBytes() || c.Type.HasPart(transpile.Type.IsBytes)
}

// withEncodedBytes returns the rows of a table or a view as its sinks take them. RisingWave's JSON has bytes in base64.
func (r *result) withEncodedBytes(of *object, q rewrite.Rows) rewrite.Rows {
	if !slices.ContainsFunc(q.Columns, hasBytes) {
		return q
	}
	sinks := lists.Filter(r.all, func(o *object) bool {
		return o.table != nil && (o == of || r.viewOfSink(o) == of) && !r.optionsOf(o.table).needsNoSink()
	})
	if len(sinks) == 0 {
		return q
	}
	q = q.Plain()
	out := q.WithoutItems()
	for i, c := range q.Columns {
		e := q.Items[i].Expr
		for _, sink := range sinks {
			if hasBytes(c) && (!c.Type.IsBytes() || !r.optionsOf(sink.table).writesBase64()) {
				refuse(sink.name, "a text, by convert_from or DECODE", "the bytes of %s are not supported in this sink", strict.Shorten(c.Name))
			}
		}
		if hasBytes(c) {
			e = sql.Fill(e, "to_base64($1)", e)
		}
		out.Add(e, *c)
	}
	return out
}

func (o *options) writesBase64() bool {
	return !o.isFlink() && o.connector().Text == "kafka" && o.oneOf([]string{"json", "avro"}, "ENCODE") == "json" && !o.has("KEY ENCODE")
}

// refuseBytes refuses bytes anywhere in the columns of a sink's table, which would get their base64.
func refuseBytes(columns []sql.ColumnDef, system string) {
	for _, def := range columns {
		if slices.Contains([]string{"bytes", "binary", "varbinary"}, def.Type.Name) {
			refuse(def.Type, "STRING", "column %q: writing bytes to %s is not supported", strict.Shorten(def.Name.Written), system)
		}
		refuseBytes(def.Type.Parts, system)
	}
}

// refuseSelectedBytes is refuseBytes for a sink that takes its columns from its query.
func refuseSelectedBytes(at sql.Node, columns []*rewrite.Column, system string) {
	for _, c := range columns {
		if c.Type.IsBase64() || c.Type.HasPart(transpile.Type.IsBase64) {
			refuse(at, "a text in column "+strict.Shorten(c.Name), "writing bytes to %s is not supported", system)
		}
	}
}

// refuseHeaders refuses a result with a whole map of headers, which would have null for those that are no texts.
func refuseHeaders(at sql.Node, columns []*rewrite.Column) {
	for _, c := range columns {
		if c.Type.IsHeaders() || c.Type.HasPart(transpile.Type.IsHeaders) {
			refuse(at, transpile.HeaderAdvice, "all headers in one column, %s, are not supported", strict.Shorten(c.Name))
		}
	}
}
