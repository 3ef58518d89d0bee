package dialect

import (
	"fmt"
	"math"
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/meaning"
	"github.com/watershed-db/watershed/processor/sql/translation"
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
	if e := s.table.Defaults[f.def.Name.Text]; e != nil {
		refuse(e, "coalesce() where the column is read", "DEFAULT for a field of records is not supported")
	}
	if typ.HasNanos() {
		refuse(f.def.Type, "at most 6 places, which cuts the times", "%s has nanoseconds", strict.Shorten(f.def.Name.Written))
	}
	s.noteBase64(f, typ)
	if s.inKey(f.def) || (s.changes != "" && s.inPrimaryKey(f.def)) {
		return
	}
	name := s.Spelled(f.def.Name)
	raw := sql.NameAt(name, bind.UnusedName(name.Text+"_field", s.columns))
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
		e = must(s.Assign(meaning.Typed{Expr: e, Type: s.TypeNamed("text")}, s.Engine.Declare(f.def.Type))).Expr
	}
	f.raw = &sql.ColumnDef{Name: raw, Type: sql.Type{Pos: f.def.Type.Pos, Name: d.typ}, NotNull: f.def.NotNull, Metadata: text(name, "field."+f.def.Name.Written)}
	s.defs = append(s.defs, sql.ColumnDef{Name: name, As: e})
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
	return must(s.Rewrite(&sql.Cast{Pos: field.Place(), X: field, To: to, Try: true}, func(e sql.Expr) (meaning.Typed, bool, error) {
		return meaning.Typed{Expr: field, Type: s.TypeNamed("text")}, e == field, nil
	})).Expr
}

// noteBase64 tells the author that the engine has null for the decimals that Debezium writes by default.
func (s *source) noteBase64(f *field, typ meaning.Type) {
	hasDecimals := typ.IsDecimal() || typ.HasPart(meaning.Type.IsDecimal)
	if hasDecimals && s.reader != "" && s.changes == "debezium" && !slices.ContainsFunc(s.reading.options, says("decimals", "base64")) {
		s.note(f.def.Name, "replaced: a decimal in base64, which is Debezium's default, by null, as in %s. "+
			"The option %sdecimals = 'base64' reads it, if its type has the database's scale, as DECIMAL(12, 2) does", s.Engine, ownPrefix)
	}
}

// decodingOf returns nothing for a column that Watershed reads as the engine does. $2 is the text that stands for null.
func (s *source) decodingOf(f *field, typ meaning.Type) (none decoding) {
	saysTimes := slices.ContainsFunc(s.reading.options, func(o sql.Option) bool { return o.Path[0] == "time" })
	switch {
	case s.keepsEmpty && typ.String() == "text" && s.nullText == "":
		return decoding{"text", "coalesce($1, '')"}
	case s.keepsEmpty && typ.String() == "text":
		return decoding{"text", "nullif(coalesce($1, ''), $2)"}
	case s.nullText != "":
		return decoding{"text", "nullif($1, $2)"}
	case s.Version.Has(translation.EngineReaders):
		return s.besideReader(f, typ)
	case typ.IsTimestamp() && (saysTimes || f.hasWatermark()): // a record without its event time is invalid
	case typ.IsFloat() && s.givesNulls() && s.Version.Has(translation.MistypedNulls):
		return decoding{"scalar", s.floatOrNull()}
	case s.skipsErrors:
		return s.flinkOrNull(typ)
	case !s.isFlink() && s.format == "json" && s.changes != "debezium":
		return s.risingWaveOrNull(typ)
	}
	return none
}

// besideReader is decodingOf for what the option read_as does not cover.
func (s *source) besideReader(f *field, typ meaning.Type) (none decoding) {
	switch {
	case s.format == "csv" && typ.IsFloat() && s.Checks.Written: // its cast checks for -0
		return decoding{"text", "$1"}
	case s.reader != "" && f.def.Type.Name == "time": // it is handed on as a text, though it may be a number
		return decoding{"text", "$1"}
	case s.reader == "" && !s.isFlink() && typ.String() == "decimal":
		return decoding{"numeric", "decimal96($1)"}
	}
	return none
}

// The rest of this file is for the versions without translation.EngineReaders, which have no read_as.

const (
	datePattern   = `\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])`
	minutePattern = `(?:[01]\d|2[0-4]):[0-5]\d`
	secondPattern = `:[0-5]\d(?:\.\d{0,9})?`
	wholeText     = `TRY_CAST(regexp_extract($1, '^\s*([-+]?\d+)\s*$') AS bigint)`
)

// flinkOrNull gives null for what Flink's JSON does not read, and Watershed's would.
func (s *source) flinkOrNull(typ meaning.Type) decoding {
	if !typ.IsTimestamp() {
		return map[string]decoding{
			"tinyint":  {"text", "nullif_outside(" + wholeText + ", -128, 127)"},
			"smallint": {"text", "nullif_outside(" + wholeText + ", -32768, 32767)"},
			"int":      {"int", "nullif_outside($1, -2147483648, 2147483647)"},
			"date":     {"text", "regexp_extract($1, '^" + datePattern + "$')::date"},
		}[typ.String()]
	}
	pattern := datePattern + " " + minutePattern + secondPattern
	if s.isoTimes {
		pattern = datePattern + "[Tt]" + minutePattern + "(?:" + secondPattern + ")?"
	}
	if typ.IsInstant() {
		pattern += "Z"
	}
	return decoding{"text", fmt.Sprintf("regexp_extract($1, '^%s$')::%s", pattern, storedTime(typ))}
}

// storedTime returns the type that a stored column of times has: an instant of milliseconds or microseconds.
func storedTime(typ meaning.Type) string {
	if typ.Places() <= 3 {
		return "timestamptz(3)"
	}
	return "timestamptz(6)"
}

// guessedTime reads a text as a time, or a number as RisingWave does: up to 11 digits are seconds, up to 14 milliseconds, up to 17
// microseconds, and more nanoseconds. So its length says how many of its digits, with zeros after them, are the microseconds.
const guessedTime = `coalesce(TRY_CAST($1 AS %s), to_timestamp_ltz(left(regexp_extract($1, '^\d+$') || '000000', 15 + length($1) %% 3)::bigint, 6))`

// risingWaveOrNull reads what RisingWave's JSON reads, and gives null for the rest.
func (s *source) risingWaveOrNull(typ meaning.Type) (none decoding) {
	switch {
	case typ.IsTimestamp():
		return decoding{"text", fmt.Sprintf(guessedTime, storedTime(typ))}
	case typ.String() == "boolean":
		return decoding{"jsonb", "CASE $1::text WHEN 'true' THEN true WHEN 'false' THEN false END"}
	case !s.Version.Has(translation.MistypedNulls):
		return none
	}
	return map[string]decoding{
		"text":     {"scalar", "$1::text"},
		"smallint": wholeUpTo(math.MaxInt16),
		"int":      wholeUpTo(math.MaxInt32),
		"bigint":   wholeUpTo(math.MaxInt64),
	}[typ.String()]
}

// wholeUpTo gives null for a number with a point, even 5.0. Reading the field as a text would cost a second pass over its record.
func wholeUpTo(most int64) decoding {
	return decoding{"numeric", fmt.Sprintf("CASE WHEN strpos($1::text, '.') = 0 THEN nullif_outside($1, %d, %d)::bigint END", -most-1, most)}
}

// givesNulls reports whether the engine has null for a field that it can't read.
func (s *source) givesNulls() bool { return s.skipsErrors || (!s.isFlink() && s.format == "json") }

// floatOrNull fails for a text that only the engine reads, such as NaN. Null in its place would silently change a sum.
func (s *source) floatOrNull() string {
	onlyThere := `(?i)^[-+]?(?:nan|inf|infinity|[\d.]+e\+?\d+)$`
	if s.isFlink() {
		onlyThere = `^\s*[-+]?(?:NaN|Infinity|\.?\d[-+\d.eE]*[dDfF]|[\d.]+[eE]\+?\d+|0[xX]\S+[pP]\S+)\s*$`
	}
	return "coalesce(TRY_CAST($1 AS double), TRY_CAST($1::text AS double), regexp_extract($1::text, '" + onlyThere + "')::double)"
}
