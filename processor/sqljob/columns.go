package sqljob

import (
	"cmp"
	"context"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// ColumnsOf returns the columns of one of a text's views, as a source would declare them. The text is in Watershed's SQL, and the
// error is a strict.ErrorList.
func ColumnsOf(ctx context.Context, name, text string, view *sql.CreateView) ([]sql.ColumnDef, error) {
	reader := &sql.CreateView{
		Materialized: true, Name: sql.Name{Text: "all_columns_of_a_view", Written: "all_columns_of_a_view"}, Options: view.Options,
		Select: &sql.Select{Items: []sql.Item{{Expr: &sql.Star{}}}, From: &sql.From{Name: view.Name}},
	}
	t, err := dialect.TranslateContext(ctx, text+"\n;"+sql.Format(reader))
	if err != nil {
		return nil, inFile(name, text, err)
	}
	s, err := scriptOf(ctx, t.Statements, strict.JobName(reader.Name.Text))
	if err != nil {
		return nil, inFile(name, text, err)
	}
	s.listsColumns = true
	if _, err := s.translate(); s.columns == nil { // the reader need not be a valid job
		return nil, cmp.Or(ctx.Err(), inFile(name, text, err))
	}
	for i, declared := range view.Columns[:min(len(view.Columns), len(s.columns))] {
		s.columns[i].Name = declared.Name
	}
	return s.columns, nil
}

// listColumns notes those of the query's rows, if the script is to.
func (s *script) listColumns(rows *stage) error {
	if !s.listsColumns {
		return nil
	}
	var columns []sql.ColumnDef
	for _, item := range rows.items {
		t, err := rows.typeOfItem(item.Expr)
		if err != nil {
			return err
		}
		columns = append(columns, sql.ColumnDef{Name: sql.Name{Text: item.As.Text, Written: item.As.Text}, Type: scalar.Declaration(t)})
	}
	s.columns = columns
	return nil
}
