package expr

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr/internal/numberformat"
)

// NumberPattern is what messages ask for as the pattern of a number.
const NumberPattern = "a pattern such as FM$999,990.00, perhaps with S, MI or PR for the sign"

// IsNumberPattern reports whether format_number takes a pattern.
func IsNumberPattern(pattern string) bool {
	_, ok := numberformat.Compile(pattern)
	return ok
}

func prepareFormatNumber(c *check, call *Node) evaluator {
	written, isLiteral := c.literal(call, 1, crdt.KindText, NumberPattern)
	pattern, ok := numberformat.Compile(written.Text())
	if isLiteral && !ok {
		c.fail(call.Args[1].At, NumberPattern, "the pattern %.40q is not supported", written.Text())
	}
	return func(x, _, _ crdt.Value) (crdt.Value, string) {
		if x.Kind() == crdt.KindFloat {
			return crdt.Text(pattern.Float(x.Float())), ""
		}
		return crdt.Text(pattern.Exact(plain(x))), ""
	}
}
