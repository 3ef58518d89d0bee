package sqljob

import (
	"cmp"
	"context"
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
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
	var refusal error
	for _, chosen := range []timing{{keeps: true}, {keeps: true, sorts: true}, {}, {sorts: true}} { // any that a job may get
		t, err := dialect.TranslateContext(ctx, text+"\n;"+sql.Format(reader))
		if err != nil {
			return nil, inFile(name, text, err)
		}
		s, err := scriptOf(ctx, t.Statements, strict.JobName(reader.Name.Text))
		if err != nil {
			return nil, inFile(name, text, err)
		}
		s.timing, s.listsColumns = chosen, true
		if _, err = s.translate(); s.outline != nil { // the reader need not be a valid job
			return s.outline, nil
		}
		refusal = cmp.Or(refusal, err)
	}
	return nil, cmp.Or(ctx.Err(), inFile(name, text, refusal))
}

// listColumns notes the outline of the query's rows, if the script is to.
func (s *script) listColumns(rows *stage) error {
	if !s.listsColumns {
		return nil
	}
	o := new(Outline)
	key := rows.keyOfVersions()
	for _, item := range rows.items {
		t, err := rows.typeOfItem(item.Expr)
		if err != nil {
			return err
		}
		name := sql.Name{Text: item.As.Text, Written: item.As.Text}
		o.Columns = append(o.Columns, sql.ColumnDef{Name: name, Type: scalar.Declaration(t)})
		if i := indexOf(key, item.Expr); i >= 0 {
			o.Key, key = append(o.Key, name), slices.Delete(key, i, i+1)
		}
		if o.Time.Text == "" && t.IsTime() && rows.isDatedBy(item.Expr) {
			o.Time = name
		}
	}
	if len(key) > 0 {
		o.Key = nil
	}
	if w := rows.windows; w != nil && w.call.Kind == "tumble" {
		o.WindowSize = w.interval(0)
	} else if w != nil && w.call.Kind == "hop" {
		o.WindowSize = w.interval(1)
	}
	s.outline = o
	return nil
}

// keyOfVersions returns the key by which a temporal join would look up the stage's rows, or nil.
func (s *stage) keyOfVersions() (key []sql.Expr) {
	if s.grouped {
		return slices.Clone(s.groups)
	}
	if s.readsTopic() {
		for _, c := range s.in.key {
			key = append(key, c.at(s))
		}
	}
	return key
}

// isDatedBy is goesBy that also knows from when the versions of a table or of a ranking hold.
func (s *stage) isDatedBy(e sql.Expr) bool {
	if c := columnOf(e); s.ranking.gives(c) && c.of != nil {
		return s.in.isTime(c.of)
	}
	return s.goesBy(e) || (s.readsTopic() && s.in.isEventTime(e))
}
