package project

import "github.com/watershed-db/watershed/processor/sql"

// ReaderJob is the name of the job of ReaderOf.
const ReaderJob = "all-columns"

// ReaderOf returns a materialized view that selects all columns of a source or a plain view. Its translation checks that, and reads it.
// After those of a source it selects some of its metadata, such as "$offset".
func ReaderOf(declaration sql.Statement, metadata ...string) string {
	_, name := sql.Created(declaration)
	view := &sql.CreateView{Materialized: true, Name: sql.Name{Text: "all_columns", Written: "all_columns"}, Select: &sql.Select{From: &sql.From{Name: name}}}
	source, ok := declaration.(*sql.CreateSource)
	if !ok {
		view.Select.Items = []sql.Item{{Expr: &sql.Star{}}}
		return sql.Format(view)
	}
	for _, c := range source.Columns { // a view that names its columns may use those that rows reserve
		view.Columns = append(view.Columns, sql.ColumnDef{Name: c.Name})
		view.Select.Items = append(view.Select.Items, sql.Item{Expr: &sql.Column{Path: []sql.Name{c.Name}}})
	}
	for _, field := range metadata {
		view.Columns = append(view.Columns, sql.ColumnDef{Name: sql.NameAt(name, "metadata "+field)})
		view.Select.Items = append(view.Select.Items, sql.Item{Expr: sql.Reference(sql.NameAt(name, field))})
	}
	return sql.Format(view)
}
