package sqljob

import (
	"cmp"
	"context"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Outline is what a source must declare to stand for a view.
type Outline struct {
	Columns []sql.ColumnDef
	Key     []sql.Name // nil unless the rows are those of a table, or one for each partition of a ranking
	Time    sql.Name   // the column with the event time; its Text is "" without
	// WindowSize is the length of the rows' windows. It is nil if they are in none, or if the lengths differ.
	WindowSize *sql.Interval
}

// OutlineOf returns that of one of a text's views. The text is in Watershed's SQL, and the error is a strict.ErrorList.
func OutlineOf(ctx context.Context, name, text string, view *sql.CreateView) (*Outline, error) {
	reader := &sql.CreateView{
		Materialized: true, Name: sql.Name{Text: "all_columns_of_a_view", Written: "all_columns_of_a_view"},
		Select: &sql.Select{Items: []sql.Item{{Expr: &sql.Star{}}}, From: &sql.From{Name: view.Name}},
	}
	t, err := dialect.TranslateContext(ctx, text+"\n;"+sql.Format(reader))
	if err != nil {
		return nil, inFile(name, text, err)
	}
	s, err := scriptOf(ctx, t.Statements, strict.JobName(reader.Name.Text))
	if err == nil {
		s.several = true // the reader need not be a valid job
		err = s.bind()
	}
	if err != nil {
		return nil, cmp.Or(ctx.Err(), inFile(name, text, err))
	}
	return outlineOf(s.bound.Root, view.Columns), nil
}

// outlineOf returns that of a plan, whose first columns are spelled as a view declares them.
func outlineOf(root logical.Node, declared []sql.ColumnDef) *Outline {
	rows, maker := logical.ChooseTiming(root, logical.KeepAlways).Of(root), logical.Maker(root)
	_, ranks := maker.(*logical.TopN)
	nameOf := func(c *logical.Column) sql.Name {
		if i := slices.Index(root.Columns(), c); i < len(declared) {
			return declared[i].Name
		}
		return sql.Name{Text: c.Name.Text, Written: c.Name.Text}
	}
	o := new(Outline)
	for _, c := range root.Columns() {
		o.Columns = append(o.Columns, sql.ColumnDef{Name: nameOf(c), Type: scalar.Declaration(c.Type)})
		fact := rows.Fact(c.At(root))
		datesVersions := (ranks || rows.Records != nil) && fact.Field != nil && fact.Field.Origin == fact.Field.Table.EventTime
		if o.Time.Text == "" && (datesVersions || (fact.IsEventTime() && fact.Bound == "")) {
			o.Time = nameOf(c)
		}
	}
	if len(rows.Keys) > 0 && (logical.IsGrouped(root) || rows.Records != nil) {
		own := rows.Keys[len(rows.Keys)-1] // those before it are of the rows that were ranked
		o.Key = lists.Map(lists.Filter(root.Columns(), func(c *logical.Column) bool { return slices.Contains(own, c) && rows.Fact(c.At(root)).Bound == "" }), nameOf)
	}
	if w := rows.Window; w != nil && (w.Call.Kind == logical.Tumble || w.Call.Kind == logical.Hop) {
		o.WindowSize = w.Size()
	}
	return o
}
