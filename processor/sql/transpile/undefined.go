package transpile

import (
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// In RisingWave's views the innermost expression that fails is null, and its record still counts. So each operation that can fail gets
// an if_defined of its own. That lets the failures of guards through, where try would hide them.

// keepsRecords reports whether the rules are RisingWave's, in which a failed expression is null.
func (w *rewriting) keepsRecords() bool {
	return w.Engine == RisingWave
}

// ifDefined returns a result that is null where it fails. One of constants stays, since the planner may need its value.
func (w *rewriting) ifDefined(x Typed, operands ...Typed) Typed {
	if !w.keepsRecords() || lists.All(exprsOf(operands), isConstant) {
		return x
	}
	return around(x, x.Type, "if_defined($1)")
}

// partial writes a function that is not defined for all arguments.
func partial(write writer) writer {
	return func(w *rewriting, c *sql.Call, args []Typed) Typed { return w.ifDefined(write(w, c, args), args...) }
}

// mayFail reports whether RisingWave's arithmetic can fail for a type of results and a right operand. Floats become infinite instead.
// The overflows of decimals and of narrower integers are null already.
func mayFail(op string, t Type, y Typed) bool {
	if op == "/" || op == "%" {
		return t.kind != float && !isAboveZero(y.Expr)
	}
	return t.isBigint()
}

// isAboveZero reports whether an expression is a number above zero that is written out.
func isAboveZero(e sql.Expr) bool {
	l, ok := e.(*sql.Literal)
	if !ok {
		return false
	}
	f, _ := strconv.ParseFloat(l.Text, 64)
	return f > 0
}

// partOfText writes substr and overlay, which fail only by their arguments after the second.
func partOfText(w *rewriting, c *sql.Call, args []Typed) Typed {
	return w.ifDefined(with(c, textType, args...), args[2:]...)
}

// character gives the empty text for a number that is no character.
func character(w *rewriting, c *sql.Call, args []Typed) Typed {
	if !w.keepsRecords() || isConstant(args[0].Expr) {
		return with(c, textType, args...)
	}
	return fill(c, textType, "CASE WHEN $1 < 0 OR $1 > 1114111 OR $1 BETWEEN 55296 AND 57343 THEN '' ELSE chr($1) END", args...)
}

// spellings has the texts that RisingWave reads as a type, where Watershed's cast would read more.
var spellings = map[kind]string{integer: `^\s*([-+]?\d+)\s*$`, date: `^\s*(\d{4}-\d\d-\d\d)\s*$`}

const truthOfText = `CASE WHEN $1 ~* '^\s*(t|tr|tru|true|on|1|y|ye|yes)\s*$' THEN true WHEN $1 ~* '^\s*(f|fa|fal|fals|false|of|off|0|n|no)\s*$' THEN false END`

// extendedTime rewrites the short forms of ISO 8601 that only RisingWave reads, such as 20260301T0915 and 2026-03-01 09.
const extendedTime = `regexp_replace(rtrim(regexp_replace($1,
	'^\s*(\d{4})(\d\d)(\d\d)(?:[ Tt](\d\d)(\d\d)?(\d\d)?)?', '\1-\2-\3 \4:\5:\6'), ' :'), '^(\S+[ Tt]\d\d)$', '\1:00')`

// timeOrNull reads a text as a timestamp. One without a zone ignores the text's offset.
func (w *rewriting) timeOrNull(x Typed, to Type) Typed {
	if to.kind == timestamp {
		x = fill(x.Expr, textType, `regexp_replace($1, '(:[\d.]+) ?[-+][\d:]+\s*$', '\1')`, x)
	}
	return w.ifDefined(w.postgresCast(fill(x.Expr, textType, extendedTime, x), to), x)
}

// castOrNull is postgresCast with null for the values that RisingWave can't cast.
func (w *rewriting) castOrNull(x Typed, to Type) Typed {
	switch from := x.Type; {
	case from.kind == jsonb && to.kind == boolean:
		return around(x, to, "CASE $1::json::text WHEN 'true' THEN true WHEN 'false' THEN false END")
	case from.kind == jsonb && to.IsNumber(): // its numbers are doubles
		return w.castOrNull(w.ifDefined(w.postgresCast(x, doubleType), x), to)
	case isConstant(x.Expr):
	case from.kind == text && to.kind == boolean:
		return fill(x.Expr, to, truthOfText, x)
	case from.kind == text && to.IsTimestamp():
		return w.timeOrNull(x, to)
	case from.kind == text && spellings[to.kind] != "":
		return w.ifDefined(w.postgresCast(around(x, textType, "regexp_extract($1, '%s')", spellings[to.kind]), to), x)
	case from.kind == text, to.kind == integer && (from.kind == float || from.kind == decimal), to.isReal() && from.IsFloat() && !from.isReal():
		return w.ifDefined(w.postgresCast(x, to), x)
	}
	return w.postgresCast(x, to)
}
