package transpile

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
)

func (w *rewriting) cast(e *sql.Cast) Typed {
	x := w.expr(e.X)
	to := w.Engine.TypeOf(e.To)
	s, isWritten := written(x)
	switch {
	case isWritten && e.To.Name == "bytea" && w.keepsRecords():
		return w.asBytes(x)
	case to.kind == unknown, to.kind == opaque:
		return w.refuse(e.To, "", "cast to %s", e.To)
	case to.HasNanos() && x.Type.kind == text:
		return w.refuse(e.To, "at most 6 places", "cast of a text to %s", e.To)
	case to.isNested():
		return w.castNested(x, e.To)
	case isWritten && e.Pos == e.To.Pos && to.kind == timestamp: // TIMESTAMP '...' has the places that are written
		_, fraction, _ := strings.Cut(s, ".")
		return Typed{e, Type{kind: timestamp, size: len(fraction)}}
	case e.Try && w.Engine == RisingWave:
		return w.refuse(e, "CAST", "TRY_CAST")
	case x.Type.bytes && to.kind == text && w.followsRisingWave():
		x = inHex(x, to)
	case e.Try && x.Type.kind == text && to.kind != text:
		return w.checkedReading(w.tryReading(x, to), x)
	}
	x = w.convert(x, to)
	var fitted Typed
	switch l := to.length; {
	case w.Engine == Flink && l.padded:
		fitted = around(x, to, "rpad($1, %d)", l.most)
	case to.kind == text && e.To.Args != nil && l.most < unbounded:
		fitted = around(x, to, "left($1, %d)", l.most)
	case to.kind == text:
		return Typed{x.Expr, to}
	default:
		return x
	}
	if w.Engine == Flink {
		return flinkLength(x, fitted)
	}
	return fitted
}

// printed casts to text. A value of unknown type must be one.
func (w *rewriting) printed(x Typed) Typed {
	if x.Type.kind == unknown {
		return around(x, textType, "substr($1, 1)")
	}
	return w.convert(x, textType)
}

// inHex prints bytes as RisingWave does.
func inHex(x Typed, to Type) Typed { return around(x, to, `'\x' || to_hex($1)`) }

// convert casts as the engine does. It returns the same expression if no value changes.
func (w *rewriting) convert(x Typed, to Type) Typed {
	switch from := x.Type; {
	case from.kind == null && to.kind == opaque:
		return around(x, to, "$1::text")
	case from.kind == unknown, to.kind == unknown, to.kind == null, from.isNested(), to.isNested():
	case from.kind == to.kind && !to.IsNumber() && !to.isTime():
		return x
	case from.kind == opaque, to.kind == opaque:
	case from.kind == null && to.isTime():
		return around(x, to, "$1::%s", to.kind)
	case from.kind == null:
		return around(x, to, "$1::%s", to)
	case from.isTime() && to.isTime():
		return w.toTime(x, to)
	case w.keepsRecords():
		return w.castOrNull(x, to)
	case w.Engine == RisingWave:
		return w.postgresCast(x, to)
	case to.kind == text && from.kind != interval:
		return w.toText(x)
	case from.kind == text:
		return w.checkedReading(w.reading(x, to), x)
	case from.kind == boolean && to.IsNumber():
		return toNumber(around(x, Type{kind: integer, size: 8}, "$1::int"), to)
	case from.IsNumber() && to.IsNumber():
		return toNumber(x, to)
	case from.kind == integer && to.kind == boolean:
		return around(x, to, "$1 <> 0")
	}
	return w.refuseCast(x, to)
}

func (w *rewriting) refuseCast(x Typed, to Type) Typed {
	return w.refuse(x.Expr, "", "cast of %s to %s", x.Type, to)
}

// toNumber casts between Flink's numbers. An integer is cut and keeps its low bits, and a decimal that does not fit is null.
func toNumber(x Typed, to Type) Typed {
	from := x.Type
	exact := from.kind != float
	switch {
	case to.kind == float && !exact && from.size == to.size,
		from.kind == to.kind && exact && from.scale == to.scale && from.size <= to.size:
		return Typed{x.Expr, to}
	case to.isReal():
		return around(x, to, "round_float32($1)")
	case to.kind == float && !exact:
		return exactly(x)
	case to.kind == float, to.kind == decimal && exact && from.whole() <= to.whole() && from.scale <= to.scale:
		return around(x, to, "$1::%s", to)
	case to.kind == decimal:
		return around(exactly(x), to, "TRY_CAST($1 AS %s)", to)
	case !exact:
		wide := Type{kind: integer, size: max(to.size, 32)}
		return toNumber(around(exactly(x), wide, "saturate($1, %d)", wide.size), to)
	case from.whole() < to.whole():
		return around(x, to, "div($1, 1)")
	}
	return around(x, to, "wrap($1, %d)", to.size)
}

// toText writes a value as Flink does.
func (w *rewriting) toText(x Typed) Typed {
	switch t := x.Type; t.kind {
	case boolean:
		return around(x, textType, "upper($1::text)")
	case float:
		return w.floatText(x, "float_text($1)", "-0.0")
	case date:
		return around(x, textType, "date_format($1, 'yyyy-MM-dd')")
	case timestamp, instant:
		fraction := strings.TrimSuffix("."+strings.Repeat("S", min(t.size, 9)), ".")
		return around(w.onClocks(x), textType, "date_format($1, 'yyyy-MM-dd HH:mm:ss%s')", fraction)
	}
	return around(x, textType, "$1::text")
}

// toTime casts between dates and times.
func (w *rewriting) toTime(x Typed, to Type) Typed {
	switch {
	case to.kind != instant:
		x = w.onClocks(x)
	case x.Type.kind != instant:
		x = w.offClocks(w.toTime(x, Type{kind: timestamp, size: x.Type.size}))
	}
	switch {
	case x.Type.kind != to.kind:
		return around(x, to, "$1::%s", to.kind)
	case to.size >= min(x.Type.size, 6):
		return Typed{x.Expr, to}
	case to.size == 0:
		return around(x, to, "date_trunc('second', $1)")
	case to.size < 3:
		return around(x, to, "date_bin(INTERVAL '%s ms', $1, 'epoch')", "1000"[:4-to.size])
	case to.size == 3:
		return around(x, to, "$1::%s", to)
	}
	return w.refuseCast(x, to)
}

// reading casts one of Flink's texts. Where Flink's job would fail, the record is invalid, or the text is read all the same.
func (w *rewriting) reading(x Typed, to Type) Typed {
	switch to.kind {
	case boolean:
		return around(x, to, "$1::boolean")
	case integer:
		return around(x, to, "div($1::text::numeric, 1)")
	case float:
		return w.narrowed(around(x, to, "$1::double"))
	case decimal:
		return around(x, to, "TRY_CAST($1::text::numeric AS %s)", to)
	case date:
		return around(x, to, "coalesce(read_date($1), $1::text::date)")
	case timestamp, instant:
		return w.toTime(around(x, localType, "coalesce(read_timestamp($1), $1::text::timestamp)"), to)
	}
	return w.refuseCast(x, to)
}

// tryReading is reading for TRY_CAST, which must give null for just the texts that Flink does not read.
func (w *rewriting) tryReading(x Typed, to Type) Typed {
	switch to.kind {
	case boolean:
		return around(x, to, "regexp_extract($1, '^(?i:t|true|y|yes|1|f|false|n|no|0)$')::boolean")
	case integer:
		most := int64(math.MaxInt64) >> (64 - to.size)
		return around(x, to, `nullif_outside(TRY_CAST(regexp_replace(regexp_extract($1, '^ *([-+]?(?:\d+|\d*\.\d*)) *$'), '(\d*)\.\d*', '0\1') AS bigint), %d, %d)`, -most-1, most)
	case float:
		// What only Java reads fails: NaN, infinity and base 16.
		return w.narrowed(around(x, to, `coalesce(TRY_CAST(regexp_replace($1, '([\d.])[dDfF] *$', '\1') AS double),
			regexp_extract($1, '^\s*[-+]?(?:NaN|Infinity|[\d.]+[eE]\+?\d{3,}|0[xX]\S+[pP]\S+)\s*$')::double)`))
	case decimal:
		if to.size <= 18 { // Flink overlooks one character after such a number
			x = around(x, textType, `regexp_replace($1, '^( *[-+]?)([\d.]{0,17})[^\d\s.eE+[:^ascii:]-] *$', '\10\2')`)
		}
		return around(x, to, "TRY_CAST($1 AS %s)", to)
	case date:
		return around(x, to, "read_date($1)")
	case timestamp, instant:
		return w.toTime(around(x, localType, "read_timestamp($1)"), to)
	}
	return w.refuseCast(x, to)
}

var endsInOffset = regexp.MustCompile(`:[\d.]+ ?(Z|[+-][\d:]+)$`)

// hasZone matches a time with anything after its digits.
const hasZone = `:[\d.]+\s*[^\d.:\s]`

// postgresCast casts as RisingWave does.
func (w *rewriting) postgresCast(x Typed, to Type) Typed {
	from := x.Type
	s, isWritten := written(x)
	switch {
	case from.kind == float && to.kind == text:
		return w.floatText(x, "$1::text", "-0")
	case from.kind == integer && to.kind == integer && from.size > to.size:
		return w.orNull(Typed{x.Expr, to})
	case w.has96Bits(to) && to.size == 0 && (from.kind == float || from.kind == text):
		return toDecimal96(x)
	case from.kind == to.kind && (to.kind == integer || (to.kind == decimal && to.size == 0) || (to.kind == float && from.size == to.size)):
		return Typed{x.Expr, to}
	case to.kind == instant && w.zoned() && isWritten && !endsInOffset.MatchString(s):
		return w.offClocks(x)
	case to.kind == instant && w.zoned() && !isWritten && from.kind == text:
		return fill(x.Expr, to, "CASE WHEN $1 ~ $2 THEN $1::timestamptz ELSE $3 END", x, quoted(x.Expr, hasZone), w.offClocks(Typed{x.Expr, to}))
	case to.kind == instant && w.zoned() && !isWritten, to.kind == text && (from.summed || from.kind == jsonb):
		return w.refuseCast(x, to)
	case from.kind == timestamp && to.kind == text:
		return around(x, to, `regexp_replace(to_char($1, 'YYYY-MM-DD HH24:MI:SS.US'), '(\.000)?000$', '')`)
	case from.kind == instant && to.kind == text:
		offset := renamed(&sql.Call{Pos: x.Expr.Place()}, "date_format", to, w.inZone(x.Expr, []Typed{x, quoted(x.Expr, "XXX")})...)
		return fill(x.Expr, to, "$1 || replace($2, 'Z', '+00:00')", w.postgresCast(w.onClocks(x), to), offset)
	case from.kind == jsonb:
		x = around(x, textType, "nullif($1::json::text, 'null')")
	case to.kind == float:
		x = exactly(x)
	case from.isReal():
		x = w.narrowed(x)
	}
	return w.checkedReading(w.narrowed(around(x, to, "$1::%s", to)), x)
}

// castNested casts a row, an array or a map. Watershed casts their parts by its own rules, so those must keep their values.
func (w *rewriting) castNested(x Typed, to sql.Type) Typed {
	t := w.Engine.TypeOf(to)
	if call, ok := Unnamed(x.Expr).(*sql.Call); ok && call.Name == "row" && t.kind == row && len(x.Type.parts) == len(to.Parts) {
		members := &sql.Call{Pos: call.Pos, Name: "row"}
		for i, part := range to.Parts {
			member, err := w.Assign(Typed{call.Args[i], x.Type.parts[i]}, part.Type)
			w.err = cmp.Or(w.err, err)
			members.Args = append(members.Args, member.Expr)
		}
		x.Expr = members
	} else if list, ok := w.listedAs(x, to); ok {
		x.Expr = list
	} else if !keepsValues(x.Type, t) {
		return w.refuse(x.Expr, "the same types in both, or ROW(...) with a CAST of each member", "cast of this %s to %s", x.Type, to)
	}
	return Typed{&sql.Cast{Pos: x.Expr.Place(), X: x.Expr, To: w.Engine.Declare(to)}, t}
}

// listedAs returns an ARRAY_AGG of rows that casts each of them to the element of an array, and reports whether x is that. No cast
// changes the elements of an array.
func (w *rewriting) listedAs(x Typed, to sql.Type) (sql.Expr, bool) {
	call, ok := x.Expr.(*sql.Call)
	if !ok || call.Name != "array_agg" || to.Name != "array" || x.Type.Element().kind != row {
		return nil, false
	}
	element, err := w.Assign(Typed{call.Args[0], x.Type.Element()}, to.Parts[0].Type)
	w.err = cmp.Or(w.err, err)
	return with(call, x.Type, element).Expr, true
}

func keepsValues(from, to Type) bool {
	switch {
	case from.kind == null, from.kind == integer && to.kind == decimal, from.IsNumber() && !from.isReal() && to.kind == float && !to.isReal():
		return true
	case from.kind != to.kind:
		return false
	case from.kind == float:
		return from.size == to.size
	case from.kind == decimal && to.size == 0:
		return true
	}
	return from.size-from.scale <= to.size-to.scale && slices.EqualFunc(from.parts, to.parts, keepsValues)
}
