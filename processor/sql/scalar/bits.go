package scalar

import (
	"github.com/watershed-db/watershed/processor/sql"
)

// bitOperators has the function of a job file for each operator on the bits of integers.
var bitOperators = map[string]string{"&": "bit_and", "|": "bit_or", "#": "bit_xor"}

func (t *translator) bitwise(e *sql.Binary) Expr {
	x, y := t.typed(e.X, Int, "the left of "+e.Op), t.typed(e.Y, Int, "the right of "+e.Op)
	return Call(bitOperators[e.Op], Type{Kind: Int, Narrow: x.Type.Narrow && y.Type.Narrow}, x, y)
}

// shiftOrSubnet translates << and >>, which shift an integer and compare networks.
func (t *translator) shiftOrSubnet(e sql.Binary) Expr {
	if isUntyped(e.X) {
		return t.subnet(&e)
	}
	x := t.expr(e.X, Type{})
	if x.Type.Kind != Int {
		e.X = translated{e.X.Place(), x}
		return t.subnet(&e)
	}
	typ, by := Type{Kind: Int, Narrow: x.Type.Narrow}, t.typed(e.Y, Int, "the right of "+e.Op)
	switch {
	case e.Op == ">>":
		return Call("shift_right", typ, x, by)
	case typ.Narrow:
		return Call("wrap", typ, Call("shift_left", typ, x, by), Whole(32))
	}
	return Call("shift_left", typ, x, by)
}
