package bind

import (
	"slices"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Where a local time meets an instant, it becomes one by the view's time zone. The plan has that as a cast, since a join takes its
// conditions apart, and a union its columns: nothing would convert the value afterwards.

// converts reports whether local times differ from instants at a place. In UTC both have the same values.
func converts(at sql.Pos) bool { return at.Zone != "" && at.Zone != "UTC" }

func asInstant(at sql.Pos, e sql.Expr) sql.Expr {
	return &sql.Cast{Pos: at, X: e, To: sql.Type{Pos: at, Name: "timestamptz"}}
}

// mayMeetInstant reports whether an operator compares or subtracts operands that may need the cast.
func mayMeetInstant(e *sql.Binary) bool {
	return converts(e.Pos) && (sql.Mirrored[e.Op] != "" || slices.Contains([]string{"<>", "IS DISTINCT FROM", "-"}, e.Op))
}

// localSide returns which of two bound expressions is a local time beside an instant, or -1.
func (b *binder) localSide(sides [2]sql.Expr) int {
	var types [2]sqltype.Type
	for i, e := range sides {
		x, err := scalar.Translate(e, sqltype.Type{}, b.ofRows)
		if err != nil || !x.Type.IsTime() { // an error is reported with the whole expression
			return -1
		}
		types[i] = x.Type
	}
	if types[0].IsLocal() == types[1].IsLocal() {
		return -1
	}
	return slices.IndexFunc(types[:], sqltype.Type.IsLocal)
}

// ofInstants returns an operator over two bound expressions, with the cast if they need it.
func (b *binder) ofInstants(at sql.Pos, op string, x, y sql.Expr) sql.Expr {
	sides := [2]sql.Expr{x, y}
	if converts(at) {
		if i := b.localSide(sides); i >= 0 {
			sides[i] = asInstant(at, sides[i])
		}
	}
	return &sql.Binary{Pos: at, Op: op, X: sides[0], Y: sides[1]}
}

// withInstants returns a branch of a union with the cast of each column that needs it.
func (b *binder) withInstants(at sql.Pos, branch logical.Node, united []*logical.Column) logical.Node {
	converted, needed := &logical.Project{Pos: at, Input: branch}, false
	for i, c := range branch.Columns() {
		var e sql.Expr = c.At(at)
		if c.Type.IsLocal() && united[i].Type.Kind == sqltype.Timestamptz {
			e, needed = asInstant(at, e), true
		}
		converted.Items = append(converted.Items, b.newItem(c.Name, e))
	}
	if !needed {
		return branch
	}
	return converted
}
