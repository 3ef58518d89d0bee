package query

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// matching says how rows are compared with the members of a set: by keys that are equal where = is true.
type matching struct {
	*planner
	at     sql.Node
	sought []*term
	// pair has the values of sought, then those of a member. The terms of the two keys read it.
	pair                 []crdt.Value
	soughtKey, memberKey []*term
	key                  []crdt.Value
}

func (p *planner) matching(at sql.Node, sought []*term, member []sqltype.Type) (*matching, error) {
	n := len(sought)
	m := &matching{planner: p, at: at, sought: sought, pair: make([]crdt.Value, 2*n), key: make([]crdt.Value, n)}
	s, values := p.over(at, append(lists.Map(sought, func(t *term) sqltype.Type { return t.Type }), member...)...)
	for i := range n {
		t, err := s.result(&sql.Binary{Pos: at.Place(), Op: "=", X: values[i], Y: values[n+i]})
		if err != nil {
			return nil, err
		}
		sides, err := s.sidesOf(t)
		if sides == nil {
			return nil, cmp.Or[error](err, sql.Errorf(at, sql.Unsupported, "EXISTS", "IN of %s is not supported", member[i]))
		}
		m.soughtKey = append(m.soughtKey, sides[0])
		m.memberKey = append(m.memberKey, sides[1])
	}
	return m, nil
}

// tallyBytes is about what an empty tally takes.
const tallyBytes = 400

// members is the right side of IN.
type members struct {
	*matching
	seen           *tally
	whole, partial [][]crdt.Value // the keys without nulls, and those with some
}

func (m *matching) members(memory *memory) *members {
	return &members{matching: m, seen: newTally(memory)}
}

func (m *members) add(row []crdt.Value) error {
	copy(m.pair[len(m.sought):], row)
	if err := evalAll(m.key, m.memberKey, m.pair); err != nil {
		return err
	}
	if first, err := m.seen.add(m.key); !first || err != nil {
		return err
	}
	list := &m.whole
	if slices.ContainsFunc(m.key, crdt.Value.IsNull) {
		list = &m.partial
	} else if len(m.key) == 1 && m.whole != nil { // a single null may equal any of them, so one will do
		return nil
	}
	kept, err := m.seen.memory.keep(m.key)
	*list = append(*list, kept)
	return err
}

// contain is true if a member equals what is sought in a row. It is null if none does, and a null leaves a comparison unknown.
func (m *members) contain(row []crdt.Value) (crdt.Value, error) {
	if err := evalAll(m.pair, m.sought, row); err != nil {
		return crdt.Null(), err
	}
	if err := evalAll(m.key, m.soughtKey, m.pair); err != nil {
		return crdt.Null(), err
	}
	doubtful := [][][]crdt.Value{m.partial, nil}
	if slices.ContainsFunc(m.key, crdt.Value.IsNull) {
		doubtful[1] = m.whole
	} else if m.seen.count(m.key) > 0 {
		return crdt.Bool(true), nil
	}
	for _, some := range doubtful {
		for _, member := range some {
			if err := m.spend(m.at); err != nil || slices.EqualFunc(m.key, member, mayEqual) {
				return crdt.Null(), err
			}
		}
	}
	return crdt.Bool(false), nil
}

func mayEqual(a, b crdt.Value) bool { return a.IsNull() || b.IsNull() || equal(a, b) }

// quantified translates a comparison with any or all items of an array.
func (s scope) quantified(e *sql.Quantified) (scalar.Expr, error) {
	x, array, err := s.operandsOf(e)
	if err != nil {
		return scalar.Expr{}, err
	}
	if e.Op == "=" && !e.All {
		return s.inArray(e, x, array)
	}
	over, pair := s.over(e, x.Type, array.Type.Element())
	comparison, err := over.result(&sql.Binary{Pos: e.Pos, Op: e.Op, X: pair[0], Y: pair[1]})
	return s.apply(fmt.Sprint(e.Op, e.All), boolType, []*term{x, array}, func(args []crdt.Value) (crdt.Value, error) {
		items := args[1]
		if items.IsNull() {
			return items, nil
		}
		result := crdt.Bool(e.All)
		for args[1] = range elements(items, array.Type) {
			v, err := comparison.eval(args)
			if err = cmp.Or(err, s.spend(e)); err != nil || v == crdt.Bool(!e.All) {
				return v, err
			}
			if v.IsNull() {
				result = v
			}
		}
		return result, nil
	}), err
}

// operandsOf translates first the operand that has a type, and gives it to the other.
func (s scope) operandsOf(e *sql.Quantified) (x, array *term, err error) {
	want := textType
	if !isUntyped(e.X) {
		if x, err = s.result(e.X); err != nil {
			return nil, nil, err
		}
		want = x.Type
	}
	array, err = s.typed(e.Of, sqltype.ArrayOf(want), "what follows ANY or ALL")
	if err != nil {
		return nil, nil, err
	}
	array.Expr = array.AsArray()
	if x == nil {
		x, err = s.term(e.X, array.Type.Element())
	}
	return x, array, err
}

// inArray translates x = ANY (array). Most arrays are the same for all rows, so the last one is kept as a set.
func (s scope) inArray(at sql.Node, x, array *term) (scalar.Expr, error) {
	match, err := s.matching(at, []*term{x}, []sqltype.Type{array.Type.Element()})
	memory := s.memory.part()
	var last crdt.Value
	var set *members
	return s.compute("in"+idOf([]*term{x, array}), boolType, x.needs|array.needs, func(row []crdt.Value) (crdt.Value, error) {
		if !last.IsNull() && array.needs == 0 {
			return set.contain(row)
		}
		items, err := array.eval(row)
		if err != nil || items.IsNull() {
			return items, err
		}
		if items != last {
			last = crdt.Null()
			memory.release()
			set = match.members(memory)
			for item := range elements(items, array.Type) {
				if err := cmp.Or(s.spend(at), set.add([]crdt.Value{item})); err != nil {
					return item, err
				}
			}
			if err := memory.take(len(items.Text())); err != nil {
				return items, err
			}
			last = items.Clone()
		}
		return set.contain(row)
	}), err
}
