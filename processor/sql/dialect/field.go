package dialect

import (
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// This file has the fields of which an engine makes other values than Watershed's decoders. Their columns are computed.

// decoding is how a column comes from its field: by an expression over $1, which is the field as a type.
type decoding struct{ typ, expr string }

// readAsEngine computes a stored column from its field, if that is needed.
func (s *source) readAsEngine(f *field) {
	typ := s.Engine.TypeOf(f.def.Type)
	if f.def.Metadata != nil {
		return
	}
	if e := s.table.Defaults[f.def.Name.Text]; e != nil && !s.written {
		refuse(e, "coalesce() where the column is read", "DEFAULT for a field of records is not supported")
	}
	if typ.HasNanos() {
		refuse(f.def.Type, "at most 6 places, which cuts the times", "%s has nanoseconds", strict.Shorten(f.def.Name.Written))
	}
	if s.written {
		return
	}
	s.noteBase64(f, typ)
	if s.inKey(f.def) || (s.changes != "" && s.inPrimaryKey(f.def)) {
		return
	}
	name := s.Spelled(f.def.Name)
	raw := sql.NameAt(name, rewrite.UnusedName(name.Text+"_field", s.columns))
	d := s.decodingOf(f, typ)
	lenient := s.lenientCSV && !f.hasWatermark() && (typ.IsNumber() || typ.HasOneSpelling()) && typ.String() != "text"
	if lenient {
		d = decoding{"text", "nullif($1, $2)"}
	}
	if d.expr == "" {
		return
	}
	e := sql.Fill(name, d.expr, sql.Reference(raw), text(name, s.nullText))
	if lenient {
		e = s.csvOrNull(e, f.def.Type)
	} else if s.format == "csv" && d.typ == "text" {
		e = must(s.Assign(transpile.Typed{Expr: e, Type: s.TypeNamed("text")}, s.Engine.Declare(f.def.Type))).Expr
	}
	f.raw = &sql.ColumnDef{Name: raw, Type: sql.Type{Pos: f.def.Type.Pos, Name: d.typ}, NotNull: f.def.NotNull, Metadata: text(name, "field."+f.def.Name.Written)}
	if d.typ == "time" {
		f.raw.Type.Args = f.def.Type.Args
	}
	s.defs = append(s.defs, sql.ColumnDef{Name: name, As: e})
}

// storedTime returns the type that a stored column of times has: an instant of milliseconds or microseconds.
func storedTime(typ transpile.Type) string {
	if typ.Places() <= 3 {
		return "timestamptz(3)"
	}
	return "timestamptz(6)"
}

// csvOrNull converts the text of a field as Flink's CSV does when it ignores errors.
func (s *source) csvOrNull(field sql.Expr, to sql.Type) sql.Expr {
	switch typ := s.Engine.TypeOf(to); {
	case typ.String() == "boolean":
		return sql.Fill(field, "lower(btrim($1)) = 'true'", field)
	case typ.IsTimestamp(): // a cast would go by the script's zone
		return sql.Fill(field, "TRY_CAST($1 AS "+storedTime(typ)+")", field)
	case typ.IsNumber() && typ.HasOneSpelling(): // a cast would cut a fraction
		field = sql.Fill(field, `regexp_extract($1, '^\s*([-+]?\d+)\s*$')`, field)
	case typ.IsDecimal(): // a cast would take some other texts for 0
		field = sql.Fill(field, `regexp_extract($1, '^[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?$')`, field)
	}
	return must(s.Rewrite(&sql.Cast{Pos: field.Place(), X: field, To: to, Try: true}, func(e sql.Expr) (transpile.Typed, bool, error) {
		return transpile.Typed{Expr: field, Type: s.TypeNamed("text")}, e == field, nil
	})).Expr
}

// noteBase64 tells the author that the engine has null for the decimals that Debezium writes by default.
func (s *source) noteBase64(f *field, typ transpile.Type) {
	hasDecimals := typ.IsDecimal() || typ.HasPart(transpile.Type.IsDecimal)
	if hasDecimals && s.reader != "" && s.changes == "debezium" && !slices.ContainsFunc(s.reading.options, says("decimals", "base64")) {
		s.note(f.def.Name, "replaced: a decimal in base64, which is Debezium's default, by null, as in %s. "+
			"The option %sdecimals = 'base64' reads it, if its type has the database's scale, as DECIMAL(12, 2) does", s.Engine, ownPrefix)
	}
}

// decodingOf returns nothing for a column that Watershed reads as the engine does. $2 is the text that stands for null.
func (s *source) decodingOf(f *field, typ transpile.Type) (none decoding) {
	switch {
	case s.keepsEmpty && typ.String() == "text" && s.nullText == "":
		return decoding{"text", "coalesce($1, '')"}
	case s.keepsEmpty && typ.String() == "text":
		return decoding{"text", "nullif(coalesce($1, ''), $2)"}
	case s.nullText != "":
		return decoding{"text", "nullif($1, $2)"}
	case s.format == "csv" && typ.IsFloat() && s.Checks.Written: // its cast checks for -0
		return decoding{"text", "$1"}
	case s.reader != "" && f.def.Type.Name == "time": // it is handed on as a text, though it may be a number
		return decoding{"text", "$1"}
	case (s.format == "avro" || s.format == "protobuf") && f.def.Type.Name == "time" && f.def.Type.Args != nil: // a number of that unit
		return decoding{"time", "CAST($1 AS TEXT)"}
	case s.reader == "" && !s.isFlink() && typ.String() == "decimal":
		return decoding{"numeric", "decimal96($1)"}
	}
	return none
}
