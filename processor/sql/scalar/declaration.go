package scalar

import "github.com/watershed-db/watershed/processor/sql"

// The digits and places of a declared decimal, where a Type does not tell them.
const declaredDigits, declaredPlaces = 38, 12

// Declaration returns a column's type that holds the values of t. It is JSON if those are not known.
func Declaration(t Type) sql.Type {
	switch {
	case t.Kind == Int && t.Narrow:
		return sql.Type{Name: "int"}
	case t.Kind == Decimal && t.Scale < 0:
		return sql.Type{Name: "decimal", Args: []int{declaredDigits, declaredPlaces}}
	case t.Kind == Decimal:
		return sql.Type{Name: "decimal", Args: []int{declaredDigits, t.Scale}}
	case t.IsTime() && !t.IsDate():
		declared := sql.Type{Name: "timestamptz", Args: []int{3}}
		if t.IsLocal() {
			declared.Name = "timestamp"
		}
		if t.Micros {
			declared.Args = []int{6}
		}
		return declared
	case t.Kind == List && t.Nested != nil:
		declared := sql.Type{Name: string(t.Nested.Form)}
		for i, part := range t.Nested.Parts {
			declared.Parts = append(declared.Parts, sql.ColumnDef{Type: Declaration(part)})
			if i < len(t.Nested.Names) {
				declared.Parts[i].Name = NameOf(t.Nested.Names[i], sql.Pos{})
			}
		}
		return declared
	case t.Kind == List, t.Kind == Any:
		return sql.Type{Name: "json"}
	case t.Kind == Unknown:
		return sql.Type{Name: "text"}
	}
	return sql.Type{Name: t.String()}
}
