package expr

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
)

// converted returns p with a Convert node over its tree.
func (p *Program) converted(function string, eval evalFn) *Program {
	tree := &Node{Op: Convert, Type: p.tree.Type, Numbers: p.tree.Numbers, Scale: p.tree.Scale, Time: p.tree.Time, At: p.tree.At, Name: function, Args: []*Node{p.tree}, Texts: p.tree.Texts}
	return &Program{source: p.source, place: p.place, tree: tree, eval: eval, bare: p.bare}
}

// As returns a program that gives what p gives as a value of one type, as the built-in function string, int or float does. Null
// stays null. where names it in messages.
func As(p *Program, function, where string) *Program {
	f := functions[function]
	eval := call(&Node{Name: function, evaluate: f.evaluate}, []evalFn{p.eval}, &EvalError{Where: where, At: 1, Place: p.place})
	out := p.converted(function, eval)
	out.tree.Time = false
	out.tree.Type, out.tree.Numbers, out.tree.Texts = f.gives|p.tree.Type&Null, f.numbers, nil
	return out
}

// AsBool is As for true and false, which an untyped text may spell.
func AsBool(p *Program, where string) *Program {
	eval, wrong := p.eval, &EvalError{Where: where, At: 1, Reason: "neither true nor false", Place: p.place}
	out := p.converted("", func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if v.Kind() == crdt.KindRaw {
			if b, ok := word(v.Text()); ok {
				v = crdt.Bool(b)
			}
		}
		if err == nil && !v.IsNull() && v.Kind() != crdt.KindBool {
			return v, wrong.of(v)
		}
		return v, err
	})
	out.tree.Type, out.tree.Numbers, out.tree.Texts = Bool|p.tree.Type&Null, 0, nil
	return out
}

// Spelled returns a program that converts an untyped text which spells a number, and leaves other values alone. A text that is a
// number only in another notation is a crdt.ErrArgument.
func Spelled(p *Program) *Program {
	eval := p.eval
	return p.converted("", func(rec []crdt.Value) (crdt.Value, error) {
		v, err := eval(rec)
		if v.Kind() == crdt.KindRaw {
			if n, ok := v.Spelled(); ok {
				return n, err
			}
			if v.Elsewhere() {
				_, err := crdt.ParseNumber(v.Text())
				return v, Refuse(p, v, fmt.Errorf("%w: %w", crdt.ErrArgument, err))
			}
		}
		return v, err
	})
}
