package expr

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decimal"
)

// guardPlaces is how many more places than its Scale a quotient of decimals has while an expression computes on with it.
const guardPlaces = 20

// hasQuotient reports whether a part is a quotient of decimals, or takes its digits from one.
func (n *Node) hasQuotient() bool {
	passes := n.Op == Binary || n.Op == Unary || n.choices() != nil || (n.Op == Call && n.Name == "abs")
	return n.Numbers == Decimals && passes && (n.Name == "/" || slices.ContainsFunc(n.Args, (*Node).hasQuotient))
}

// UsesQuotient reports whether a part computes with a quotient of decimals, which is then rounded only once, at the end.
func (n *Node) UsesQuotient() bool {
	numeric := n.Op == Binary || (n.Op == Call && slices.Contains([]string{decimalName, "round", "float", "sqrt", "sign", "quotient"}, n.Name))
	return numeric && slices.ContainsFunc(n.Args, (*Node).hasQuotient)
}

// roundedOnce compiles a part that UsesQuotient. Where the guard places would make too many digits, it goes without them.
func (c *compiler) roundedOnce(n *Node) evalFn {
	plain := *c
	plain.roundsAtOnce = true
	coarse, fine := plain.compile(n), c.unrounded(n)
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := fine(rec)
		if err != nil {
			return coarse(rec)
		}
		if n.Numbers == Decimals && !v.IsNull() {
			var ok bool
			if v, ok = decimal.Round(v, n.Scale); !ok {
				return coarse(rec)
			}
		}
		return v, nil
	}
}

// unrounded compiles a part whose quotients keep their guard places.
func (c *compiler) unrounded(n *Node) evalFn {
	args := make([]evalFn, len(n.Args))
	for i, arg := range n.Args {
		if arg.hasQuotient() {
			args[i] = c.unrounded(arg)
		} else {
			args[i] = c.compile(arg)
		}
	}
	guarded := *n
	if n.hasQuotient() && (n.Name == "/" || n.choices() != nil) {
		guarded.Scale += guardPlaces
	}
	return c.refusingNull(n, c.padded(&guarded, c.part(&guarded, args)))
}
