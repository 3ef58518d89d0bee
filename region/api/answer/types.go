package answer

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// ListTypes gives a listed job the types that its plan has. others are the generations that serve some of its windows. A type is left
// out while one of them serves values under the column's name that need not be of it.
func ListTypes(j *watershedv1.Job, p *plan.Plan, others []*plan.Plan) {
	j.ViewName = p.Types.View
	types := p.ColumnTypes()
	j.Types = make(map[string]string, len(types))
	for _, name := range lists.SortedKeys(types) {
		t := types[name]
		if !lists.All(others, func(other *plan.Plan) bool { return serves(other, name, t) }) {
			continue
		}
		j.Types[name] = t.Notation()
		switch t.Kind {
		case sqltype.Date:
			j.Dates = append(j.Dates, name)
		case sqltype.JSON:
			j.Documents = append(j.Documents, name)
		}
	}
}

// serves reports whether all values that a generation has under a name are of a type.
func serves(p *plan.Plan, name string, t sqltype.Type) bool {
	c, has := lists.Find(slices.Concat(p.Last().ValueColumns(), p.Last().KeyColumns()), func(c plan.RowColumn) bool { return p.Last().NameOf(c) == name })
	if !has || (t.Kind == sqltype.Timestamp && c.Type == plan.RowTime) {
		return true
	}
	own, known := p.ColumnTypes()[name]
	return known && own.Notation() == t.Notation()
}
