package logical

import (
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Values has rows that the text writes out. A SELECT without FROM reads one row without columns.
type Values struct {
	sql.Pos
	Own  []*Column
	Rows [][]sql.Expr
}

// Columns implements Node.
func (v *Values) Columns() []*Column { return v.Own }

// Exprs implements Node.
func (v *Values) Exprs() []sql.Expr { return nil }

func (v *Values) inputs() []*Node { return nil }

func (v *Values) sources(note func(*Column, sql.Expr)) {
	for _, row := range v.Rows {
		for i, e := range row {
			note(v.Own[i], e)
		}
	}
}

func (v *Values) derive(*Deriver) *Properties { return unknown() }

func (v *Values) describe(*Deriver) string {
	if v.Own == nil {
		return "One row"
	}
	return "Values " + strings.Join(lists.Map(v.Rows, func(row []sql.Expr) string { return "(" + format(row...) + ")" }), ", ") + " AS " + names(v.Own)
}
