package logical

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// Identity is the key of a deduplication by event time, among the columns of a later node. Each of that node's rows is made of one
// row that the deduplication has kept.
type Identity struct {
	Key    []*Column
	Within int64 // as in TopN
}

// IdentityOf returns the Identity of a node's rows, or nil if they have none, or lack a column of the key.
func (d *Deriver) IdentityOf(n Node) *Identity {
	switch n := n.(type) {
	case *TopN:
		if key := lists.Map(n.Partition, ColumnOf); d.DropsLaterRows(n) && len(key) > 0 && !slices.Contains(key, nil) {
			return &Identity{key, n.Within}
		}
	case *Filter:
		return d.IdentityOf(n.Input)
	case *Over:
		return d.IdentityOf(n.Input)
	case *Join:
		if side := n.LookedUp(); side >= 0 {
			return d.IdentityOf(n.Sides[1-side])
		}
	case *Project:
		if n.Extends {
			return d.IdentityOf(n.Input)
		}
		return d.identityAmong(n.Input, n.Items)
	case *View:
		if n.declaredKey() == nil {
			return d.identityAmong(n.Query, n.items())
		}
	}
	return nil
}

// identityAmong is IdentityOf for some items that are computed from each row of a node.
func (d *Deriver) identityAmong(input Node, items []Item) *Identity {
	id, rows := d.IdentityOf(input), d.Of(input)
	if id == nil {
		return nil
	}
	own := &Identity{Within: id.Within}
	for _, c := range id.Key {
		item, ok := lists.Find(items, func(item Item) bool {
			return IsColumn(item.Expr) && rows.classOf(ColumnOf(item.Expr)) == rows.classOf(c)
		})
		if !ok {
			return nil
		}
		own.Key = append(own.Key, item.Column)
	}
	return own
}
