package logical

import (
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Union is UNION, INTERSECT or EXCEPT of two or more queries.
type Union struct {
	sql.Pos
	Op       string // in upper case
	All      bool   // in the plan of a job, only UNION has it
	Branches []Node
	// Own has a column for each position among those of a branch.
	Own []*Column
}

// Columns implements Node.
func (u *Union) Columns() []*Column { return u.Own }

// Exprs implements Node.
func (u *Union) Exprs() []sql.Expr {
	if u.All {
		return nil
	}
	return lists.Map(u.Own, func(c *Column) sql.Expr { return c.At(u) })
}

func (u *Union) inputs() (inputs []*Node) {
	for i := range u.Branches {
		inputs = append(inputs, &u.Branches[i])
	}
	return inputs
}

func (u *Union) sources(note func(*Column, sql.Expr)) {
	for _, branch := range u.Branches {
		for i, c := range branch.Columns() {
			note(u.Own[i], c.At(u))
		}
	}
}

func (u *Union) derive(d *Deriver) *Properties {
	p := &Properties{Window: d.Of(u.Branches[0]).Window, Updating: u.Op != "UNION", facts: map[*Column]Fact{}}
	for n, branch := range u.Branches {
		rows := d.Of(branch)
		p.Updating, p.Waits, p.Global = p.Updating || rows.Updating, p.Waits || rows.Waits, p.Global || rows.Global
		if !p.Window.Same(rows.Window) {
			p.Window = nil
		}
		for i, c := range branch.Columns() {
			f, all := rows.facts[c], p.facts[u.Own[i]]
			if n == 0 {
				all = f
			}
			both := Fact{NotNull: f.NotNull && all.NotNull, fine: f.fine || all.fine}
			if f.Timed && all.Timed && f.Offset == all.Offset {
				both.Timed, both.Offset = true, f.Offset
			}
			if f.Bound == all.Bound {
				both.Bound, both.ofBounds = f.Bound, f.Bound != ""
			}
			both.rises = min(f.rises, all.rises)
			p.facts[u.Own[i]] = both
		}
	}
	if p.Window == nil {
		p.leaveWindows()
		p.keepTimes(Fact.IsEventTime)
	} else {
		p.keepTimes(isBound)
	}
	if !u.All {
		p.groupBy(u.Exprs())
		p.addKey(u.Own)
	}
	return p
}

func (u *Union) describe(*Deriver) string {
	op := u.Op[:1] + strings.ToLower(u.Op[1:])
	if u.All {
		op += " all"
	}
	return op + " AS " + names(u.Own)
}
