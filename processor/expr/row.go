package expr

import (
	"slices"
	"sync"

	"github.com/expr-lang/expr/ast"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// rowName is the function that makes a list. Its version is that of indexes too.
const rowName = "row"

// maxRowDepth bounds what row makes. Derived values can put rows into rows, so it is checked when one is made.
const maxRowDepth = 8

// RowOf returns the expression row(items...), or the item if there is only one.
func RowOf(items []Parsed) Parsed {
	if len(items) == 1 {
		return items[0]
	}
	call := &ast.CallNode{Callee: &ast.IdentifierNode{Value: rowName}, Arguments: lists.Map(items, func(p Parsed) ast.Node { return p.root })}
	call.SetLocation(items[0].root.Location())
	return Parsed{items[0].source, call}
}

// True returns the program of the literal true.
func True() *Program {
	v := crdt.Bool(true)
	return &Program{source: "true", tree: &Node{Op: Literal, Type: Bool, Name: "true", Value: v}, eval: constant(v), bare: -1}
}

// row checks row(a, b, ...).
func (c *check) row(at int, n *ast.CallNode) *Node {
	if given := len(n.Arguments); given == 0 || given > MaxArguments {
		return c.fail(at, "row(x, y, ...) of 1 to 16 values", "row with %d arguments", given)
	}
	return &Node{Op: Row, Type: List, At: at, Name: rowName, Args: lists.Map(n.Arguments, c.node)}
}

// index checks list[i].
func (c *check) index(at int, n *ast.MemberNode) *Node {
	before := len(c.problems)
	list, i := c.node(n.Node), c.node(n.Property)
	switch {
	case len(c.problems) > before:
	case list.Type&List == 0 && list.Shape == nil:
		c.fail(at, "a row, or the result of topn, topk or the like; explode reads the arrays of a record", "an index is not supported of what is no list")
	case i.Op == Unary && i.Name == "-" && i.Args[0].Op == Literal:
		c.fail(i.At, "0 for the first item", "an index below 0")
	default:
		c.want(i, Number, "the index")
	}
	if b, known := list.Shape.item(i); known {
		return &Node{Op: Index, Type: b.Type | Null, Numbers: b.Numbers, Scale: b.Scale, Time: b.Time, Shape: b.Shape, At: at, Name: "[]", Args: []*Node{list, i}}
	}
	item := Any | List
	if list.Op == Call && list.Name == "split" {
		item = Text | Null
	}
	return &Node{Op: Index, Type: item, At: at, Name: "[]", Args: []*Node{list, i}}
}

// index is the item of a list, from 0. It is null if the list has no such item.
func index(list, number evalFn, f *EvalError) evalFn {
	return func(rec []crdt.Value) (crdt.Value, error) {
		v, err := list(rec)
		if err != nil || v.IsNull() {
			return v, err
		}
		i, err := number(rec)
		if err != nil || i.IsNull() {
			return i, err
		}
		if v.Kind() == crdt.KindList && i.Kind() == crdt.KindInt {
			return v.Item(i.Int()), nil
		}
		if i, _ = argument(i, Number); v.Kind() != crdt.KindList || i.Canonical().Kind() != crdt.KindInt {
			return crdt.Value{}, f
		}
		return v.Item(i.Canonical().Int()), nil
	}
}

// fnIndexOf is the position of a list's first item that equals x, or -1.
func fnIndexOf(list, x, _ crdt.Value) (crdt.Value, string) {
	if list.Kind() != crdt.KindList {
		return crdt.Null(), ""
	}
	if len(list.Text()) >= longList && x.Kind() != crdt.KindBig {
		index := listIndexes.Get().(*listIndex)
		defer listIndexes.Put(index)
		if i, ok := index.find(list, Item(x)); ok {
			return crdt.Int(i), ""
		}
	}
	var i int64
	for item := range list.Items() {
		if crdt.Compare(item, Item(x)) == 0 {
			return crdt.Int(i), ""
		}
		i++
	}
	return crdt.Int(-1), ""
}

// longList is the size in bytes from which a list that is searched again and again is worth an index.
const longList = 256

// listIndex finds the items of the long list that was searched last. RANK() searches one list for each of its items.
type listIndex struct {
	list  crdt.Value
	first map[string]int64 // by an item's key: its first position, from 1; nil until the list comes a second time
}

var listIndexes = sync.Pool{New: func() any { return new(listIndex) }}

// find returns what fnIndexOf does, unless the list is another than the last time.
func (l *listIndex) find(list, x crdt.Value) (int64, bool) {
	if list != l.list {
		*l = listIndex{list: list.Clone()}
		return 0, false
	}
	if l.first == nil {
		l.first = map[string]int64{}
		for i, item := range slices.Backward(slices.Collect(list.Items())) {
			l.first[string(item.AppendKey(nil))] = int64(i) + 1
		}
	}
	return l.first[string(x.AppendKey(nil))] - 1, true
}

// rowMaker is a compiled call of row.
type rowMaker struct {
	items    []Program
	tooLarge *EvalError
	whole    bool // a null item makes the row null
}

func (c *compiler) row(n *Node) *rowMaker {
	m := &rowMaker{tooLarge: c.fault(n, BadValue, "a row of more than %d bytes, or more than %d lists deep,", MaxValue, maxRowDepth)}
	for _, arg := range n.Args {
		item := Program{bare: -1}
		switch {
		case arg.Op == Row:
			item.row = c.row(arg)
		case arg.Op == Field && c.Scope.Record: // a long id is not to lose digits as a float
			item.eval = c.copying(arg, c.Scope.bareField(arg.Slot, arg.Path, c.Scope.place(arg.At)))
		default:
			item.eval = c.compile(arg)
		}
		if arg.Op == Field && !c.Scope.Digits && arg.Texts == nil {
			item.bare = arg.Slot
		}
		m.items = append(m.items, item)
	}
	return m
}

// NullIfAnyIs returns a call of row that gives null if any of its items is null. It returns other programs as they are.
func NullIfAnyIs(p *Program) *Program {
	if p.row == nil {
		return p
	}
	m := &rowMaker{items: p.row.items, tooLarge: p.row.tooLarge, whole: true}
	return &Program{source: p.source, tree: p.tree, eval: m.eval, row: m, bare: -1}
}

func (m *rowMaker) eval(rec []crdt.Value) (crdt.Value, error) {
	v, _, err := m.evalInto(nil, rec)
	return v, err
}

func (m *rowMaker) evalInto(b []byte, rec []crdt.Value) (v crdt.Value, _ []byte, err error) {
	items := make([]crdt.Value, 0, MaxArguments)
	size := 0
	for i := range m.items {
		if slot := m.items[i].bare; slot >= 0 && rec[slot].Kind() != crdt.KindBig {
			v = rec[slot]
		} else if v, b, err = EvalInto(b, &m.items[i], rec); err != nil {
			return v, b, err
		}
		if size += len(v.Text()); size > MaxValue || (v.Kind() == crdt.KindList && v.DeeperThan(maxRowDepth-1)) {
			return crdt.Value{}, b, m.tooLarge
		}
		if m.whole && Item(v).IsNull() {
			return crdt.Null(), b, nil
		}
		items = append(items, Item(v))
	}
	v, b = crdt.AppendList(b, items...)
	return v, b, nil
}

// Item returns a value of an expression as a list holds it: an untyped text is a text, or null if it is empty.
func Item(v crdt.Value) crdt.Value {
	switch {
	case v.Kind() != crdt.KindRaw:
		return v
	case v.Text() == "":
		return crdt.Null()
	}
	return crdt.Text(v.Text())
}

// EvalInto is Program.Eval, except that a call of row appends its bytes to b, and so need not allocate. The row is valid until they are
// overwritten.
func EvalInto(b []byte, p *Program, rec []crdt.Value) (crdt.Value, []byte, error) {
	if p.row != nil {
		return p.row.evalInto(b, rec)
	}
	v, err := p.eval(rec)
	return v, b, err
}
