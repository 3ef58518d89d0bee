package sql

// declared reads the list after the name of a materialized view: its columns, perhaps with types, and its primary key.
func (p *parser) declared() ([]ColumnDef, []Name) {
	var list CreateSource
	if !p.sees("(") {
		return nil, nil
	}
	enclosed(p, func() bool {
		if p.sees("primary", "key") {
			p.primaryKey(&list, nil)
			return true
		}
		c := ColumnDef{Name: p.label("the name of a column")}
		if !p.seesAny(",", ")", "not", "primary") {
			c.Type = p.typeName()
		}
		c.NotNull = p.take("not", "null")
		list.Columns = append(list.Columns, c)
		if p.sees("primary", "key") {
			p.primaryKey(&list, []Name{c.Name})
		}
		return true
	})
	return list.Columns, list.Key
}
