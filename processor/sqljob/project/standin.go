package project

import (
	"slices"
	"strings"
	"unicode"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sqljob"
)

const windowStart, windowEnd, windowTime = "window_start", "window_end", "window_time"

// standIn is a view whose rows a test gives in a topic.
type standIn struct {
	*sqljob.Outline
	name  sql.Name
	topic string
	file  *file // with its readers
}

// statements returns those that take the view's place, on one line: a source, and perhaps a view of its latest rows.
func (s standIn) statements() string {
	option := func(name, value string) sql.Option {
		return sql.Option{Path: []string{name}, Value: &sql.Literal{Kind: sql.String, Text: value}}
	}
	source := &sql.CreateSource{Name: s.name, Columns: s.columns(), Options: []sql.Option{option("topic", s.topic), option("format", "json")}}
	looksUp := s.Key != nil && slices.ContainsFunc(s.readers(), func(f *sql.From) bool { return f.AsOf != nil })
	if time := s.eventTime(source.Columns); time.Text != "" {
		source.Watermark = s.watermark(time)
	}
	if !looksUp {
		return oneLine(source)
	}
	source.Name = sql.NameAt(s.name, "rows_of_"+s.name.Text)
	since := sql.NameAt(s.name, "$timestamp")
	if source.Watermark != nil {
		since = source.Watermark.Column
	}
	latest := &sql.Call{Name: "row_number", Over: &sql.Over{
		PartitionBy: lists.Map(s.Key, func(n sql.Name) sql.Expr { return sql.Reference(n) }),
		OrderBy:     []sql.Order{{Expr: sql.Reference(since), Descending: true, NullsFirst: true}},
	}}
	place := sql.NameAt(s.name, "place_among_versions")
	numbered := &sql.Select{Items: []sql.Item{{Expr: &sql.Star{}}, {Expr: latest, As: place}}, From: &sql.From{Name: source.Name}}
	versions := &sql.Select{
		Items: lists.Map(s.Columns, func(c sql.ColumnDef) sql.Item { return sql.Item{Expr: sql.Reference(c.Name)} }),
		From:  &sql.From{Query: numbered}, Where: sql.Fill(s.name, "$1 = 1", sql.Reference(place)),
	}
	return oneLine(source) + oneLine(&sql.CreateView{Name: s.name, Select: versions})
}

func oneLine(s sql.Statement) string { return strings.ReplaceAll(sql.Format(s), "\n", " ") + ";" }

// readers returns the places at which the file reads the view.
func (s standIn) readers() (all []*sql.From) {
	for _, statement := range s.file.statements {
		all = append(all, lists.Filter(sql.UsesOf(statement.Statement).Relations, func(f *sql.From) bool { return f.Name.Text == s.name.Text })...)
	}
	return all
}

// columns returns those of the view, and the bounds of its windows that it does not select. Its readers have those anyway, so they are
// computed from the others wherever a reader names them.
func (s standIn) columns() []sql.ColumnDef {
	columns := slices.Clone(s.Columns)
	has := func(name string) bool { return hasColumn(columns, name) }
	compute := func(name, from, how string, args ...sql.Expr) {
		if !has(name) && has(from) {
			as := sql.Fill(s.name, how, append([]sql.Expr{sql.Reference(sql.NameAt(s.name, from))}, args...)...)
			columns = append(columns, sql.ColumnDef{Name: sql.NameAt(s.name, name), As: as})
		}
	}
	if s.WindowSize != nil && s.isNamed(windowStart) {
		compute(windowStart, windowEnd, "$1 - $2", s.WindowSize)
	}
	if s.WindowSize != nil && (s.isNamed(windowEnd) || s.isNamed(windowTime)) {
		compute(windowEnd, windowStart, "$1 + $2", s.WindowSize)
	}
	if s.isNamed(windowTime) {
		compute(windowTime, windowEnd, "$1 - $2", &sql.Interval{Millis: 1})
	}
	return columns
}

func hasColumn(columns []sql.ColumnDef, name string) bool {
	return slices.ContainsFunc(columns, func(c sql.ColumnDef) bool { return c.Name.Text == name })
}

// isNamed reports whether a statement that reads the view has a word.
func (s standIn) isNamed(word string) bool {
	partsWords := func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return slices.ContainsFunc(s.file.statements, func(reader *statement) bool {
		reads := slices.ContainsFunc(sql.UsesOf(reader.Statement).Relations, func(f *sql.From) bool { return f.Name.Text == s.name.Text })
		return reads && slices.ContainsFunc(strings.FieldsFunc(reader.String(), partsWords), func(w string) bool { return strings.EqualFold(w, word) })
	})
}

// eventTime returns the column that gets a watermark: that of the readers' windows, or else the view's own event time, or no name.
func (s standIn) eventTime(columns []sql.ColumnDef) sql.Name {
	cutsBy := func(f *sql.From) bool { return f.Window != nil && hasColumn(columns, f.Window.Time.Text) }
	if f, ok := lists.Find(s.readers(), cutsBy); ok {
		return f.Window.Time
	}
	goesByTime := func(reader *statement) bool {
		return slices.ContainsFunc(sql.OptionsOf(reader.Statement), func(o sql.Option) bool { return o.Path[0] == "start" || o.Path[len(o.Path)-1] == "ttl" })
	}
	if s.Time.Text != "" && (s.isNamed(s.Time.Text) || s.hasOther(goesByTime)) { // otherwise a test may leave it out
		return s.Time
	}
	for _, statement := range s.file.statements { // they may read it through other views
		if f, ok := lists.Find(sql.UsesOf(statement.Statement).Relations, cutsBy); ok {
			return f.Window.Time
		}
	}
	return sql.Name{}
}

// hasOther reports whether a test is true of any other view in the file.
func (s standIn) hasOther(test func(*statement) bool) bool {
	return slices.ContainsFunc(s.file.statements, func(other *statement) bool {
		return other.view() != nil && other.name.Text != s.name.Text && test(other)
	})
}

// watermark returns one behind which no row is, since a view's rows have no order. Only a ttl needs it to pass them.
func (s standIn) watermark(time sql.Name) *sql.Watermark {
	w := &sql.Watermark{Column: time, As: sql.Reference(time)}
	hasTTL := func(reader *statement) bool {
		return slices.ContainsFunc(sql.OptionsOf(reader.Statement), func(o sql.Option) bool { return o.Path[0] == "ttl" })
	}
	if !s.hasOther(hasTTL) {
		w.As = sql.Fill(time, "$1 - INTERVAL '3650' DAY", w.As)
	}
	return w
}
