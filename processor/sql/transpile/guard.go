package transpile

import (
	"regexp"

	"github.com/watershed-db/watershed/processor/sql"
)

// A guard makes an expression fail for the values of which it would not give what the engine gives. Their records are then invalid.

// failing returns a text that can't be computed. It reads the reason as a boolean, since that error quotes up to 60 characters of it.
func failing(at sql.Node, reason string) Typed {
	return around(quoted(at, reason), textType, "$1::text::boolean::text")
}

// guarded returns a text, or fails if a condition holds.
func guarded(x, condition Typed, reason string) Typed {
	return fill(x.Expr, x.Type, "CASE WHEN $1 THEN $2 ELSE $3 END", condition, failing(x.Expr, reason), x)
}

// hazard is a kind of texts that a function of the engine treats in its own way.
type hazard struct {
	in     *regexp.Regexp
	reason string
}

var (
	surrogates = hazard{regexp.MustCompile(`[\x{10000}-\x{10ffff}]`), "Flink counts a character beyond U+FFFF twice here"}
	ligatures  = hazard{regexp.MustCompile(`[ŉǰΐΰևẖ-ẚὐ-ὖᾀ-ῼﬀ-ﬗ]`), "Flink's UPPER takes this letter apart"}
	byContext  = hazard{regexp.MustCompile(`İ|Σ(?:\PL|$)`), "Flink's LOWER has its own rules for İ and a last Σ"}
	lastBreaks = hazard{regexp.MustCompile(`[\n\r\x85\x{2028}\x{2029}]$`), "Flink's $ may stand before a line break"}
	lineBreaks = hazard{regexp.MustCompile(`[\r\x85\x{2028}\x{2029}]|\n$`), "Flink's (?m) sees other lines"}
	wordEdges  = hazard{regexp.MustCompile(`[^[:ascii:]\pP\pS\pZ]`), "the engine has other bounds of words beyond ASCII"}
)

// guard returns a text that fails if it has the hazard.
func (h hazard) guard(x Typed) Typed {
	if s, ok := written(x); ok && !h.in.MatchString(s) {
		return x
	}
	return guarded(x, fill(x.Expr, booleanType, "$1 ~ $2", x, quoted(x.Expr, h.in.String())), h.reason)
}

// before guards the first argument of a function.
func (h hazard) before(write writer) writer {
	return func(w *rewriting, c *sql.Call, args []Typed) Typed {
		args[0] = h.guard(args[0])
		return write(w, c, args)
	}
}
