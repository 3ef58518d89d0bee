package expr

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// Shape is what is known of the items of a list. It carries their types from one stage to the next.
type Shape struct {
	Items []Binding // of a row, by position
	Each  *Binding  // of a list whose items are alike; else nil
}

// item returns what is known of the item at an index. s may be nil.
func (s *Shape) item(index *Node) (b Binding, known bool) {
	switch {
	case s == nil:
	case s.Each != nil:
		return *s.Each, true
	case index.Op == Literal && index.Value.Kind() == crdt.KindInt && uint64(index.Value.Int()) < uint64(len(s.Items)):
		return s.Items[index.Value.Int()], true
	}
	return b, false
}

// Gives returns what is known of a part's values once they are stored, without a Slot.
func (n *Node) Gives() Binding {
	b := Binding{Type: n.Type | Null, Numbers: n.Numbers, Scale: n.Scale, Time: n.Time, Texts: n.Texts, Shape: n.Shape, Declared: true}
	switch {
	case n.Numbers == Written: // only a literal is exact
		b.Numbers, b.Scale = 0, 0
	case n.Op == Row:
		b.Shape = &Shape{Items: lists.Map(n.Args, (*Node).Gives)}
	case n.Op == Call && n.Name == "split":
		b.Shape = &Shape{Each: &Binding{Type: Text | Null, Declared: true}}
	}
	return b
}
