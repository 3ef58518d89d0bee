package sqljob

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// relation is what stands after FROM, as its SELECT names it.
type relation struct {
	names   []string // that may stand before a column's
	items   []sql.Item
	windows *windowing // their bounds can be named, selected or not
	source  *source    // if it is read as it is; it has more spellings than items
	shared  bool       // it has the columns of USING
	// present is nil, unless it is a side that a row of an outer join may lack. Then it is a column that is null only in such a row.
	present *column
}

// find returns the columns of a name.
func (r *relation) find(path []sql.Name) []sql.Item {
	item := func(c *column) []sql.Item { return []sql.Item{{Expr: c.at(path[0]), As: sql.Name{Text: c.name}}} }
	if r.source != nil {
		if c := r.source.find(path...); c != nil && (r.windows == nil || !isBound(c.name)) { // the bounds of new windows hide the source's
			return item(c)
		}
	}
	name := dotted(path)
	if found := lists.Filter(r.items, func(item sql.Item) bool { return item.As.Text == name }); found != nil {
		return found
	}
	if c := r.windows.find(name); c != nil {
		return item(c)
	}
	if len(path) > 1 && slices.Contains(r.names, path[0].Text) {
		return r.find(path[1:])
	}
	return nil
}

// mention returns a column as it is named at a place.
func (r *relation) mention(item sql.Item, at sql.Pos) sql.Item {
	item.As = sql.Name{Pos: at, Text: item.As.Text}
	c := columnOf(item.Expr)
	if c != nil {
		item.Expr = c.at(at)
	}
	// A join makes the fields of a missing side null. What is computed from them must be null too.
	if computed := c == nil || c.source != nil && c.field == ""; r.present != nil && computed {
		item.Expr = r.ifPresent(item.Expr, at)
	}
	return item
}

// ifPresent returns an expression that is null in a row which lacks the relation.
func (r *relation) ifPresent(e sql.Expr, at sql.Pos) sql.Expr {
	there := &sql.Unary{Pos: at, Op: "NOT", X: &sql.Unary{Pos: at, Op: "IS NULL", X: r.present.at(at)}}
	return &sql.Case{Pos: at, When: []sql.Expr{there}, Then: []sql.Expr{e}}
}

// namespace has the relations of a FROM. After USING, the first has the columns that stand for those of both sides.
type namespace []*relation

// lookUp returns the different columns of a name.
func (n namespace) lookUp(name *sql.Column) (found []sql.Item) {
	for _, r := range n {
		for _, item := range r.find(name.Path) {
			item = r.mention(item, name.Pos)
			if !slices.ContainsFunc(found, func(other sql.Item) bool { return sql.Equal(other.Expr, item.Expr) }) {
				found = append(found, item)
			}
		}
		if r.shared && found != nil {
			break
		}
	}
	return found
}

// find returns the column of a name.
func (n namespace) find(name *sql.Column) (sql.Item, error) {
	found := n.lookUp(name)
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return sql.Item{}, sql.Errorf(name, sql.UnknownColumn, "its relation's name before it, or AS and a name of its own where it is selected",
			"several columns are named %q", strict.Shorten(dotted(name.Path)))
	case len(n) == 1 && n[0].source != nil:
		return sql.Item{}, n[0].source.unknown(name.Path...)
	}
	var relations, columns []string
	for _, r := range n {
		relations = append(relations, r.names...)
		columns = append(columns, lists.Map(r.items, func(item sql.Item) string { return item.As.Text })...)
	}
	return sql.Item{}, unknown(name.Path, relations, columns, "a column of what stands after FROM")
}

// all returns the columns that a * stands for.
func (n namespace) all(star *sql.Star) (items []sql.Item, _ error) {
	of := lists.Filter(n, func(r *relation) bool { return star.Of.Text == "" || slices.Contains(r.names, star.Of.Text) })
	if of == nil {
		return nil, sql.Errorf(star, sql.UnknownTable, "", "FROM has no %q", strict.Shorten(star.Of.Text))
	}
	for _, r := range of {
		for _, item := range r.items {
			if r.shared || !of[0].shared || of[0].find([]sql.Name{item.As}) == nil {
				items = append(items, r.mention(item, star.Pos))
			}
		}
	}
	return items, nil
}

// unknown returns the error for a name that no column has.
func unknown(path []sql.Name, relations, columns []string, expected string) error {
	at := path[0]
	if len(path) > 1 && slices.Contains(relations, at.Text) {
		path = path[1:]
	}
	name := dotted(path)
	if isBound(name) {
		return misplacedBound(at, name)
	}
	return sql.Errorf(at, sql.UnknownColumn, expected, "unknown column %q%s", strict.Shorten(name), strict.DidYouMean(name, columns))
}

func dotted(path []sql.Name) string {
	return strings.Join(lists.Map(path, func(n sql.Name) string { return n.Text }), ".")
}

// defaultName returns what PostgreSQL calls a column without AS, or "" where that is ?column?.
func (n namespace) defaultName(e sql.Expr) string {
	switch e := e.(type) {
	case *sql.Column:
		if found := n.lookUp(e); found != nil {
			return found[0].As.Text
		}
		return e.Path[len(e.Path)-1].Text
	case *sql.Call:
		return e.Name
	case *sql.Cast:
		return n.defaultName(e.X)
	}
	return ""
}

// stemOf returns a name for an expression that the SQL has none for.
func stemOf(e sql.Expr) string {
	switch e := e.(type) {
	case *sql.Ref:
		return plainName(columnOf(e).name)
	case *sql.Call:
		return plainName(e.Name)
	}
	return "value"
}

var (
	oddLetters = regexp.MustCompile(`^[^A-Za-z]+|\W`)
	// reserved has the names that rows, or the expressions of a job file, have a use for.
	reserved = strings.Fields("window_start window_end key revision complete retracted row shard sweep")
)

// plainName returns a name that suits every part of a job file.
func plainName(name string) string {
	name = strings.Trim(oddLetters.ReplaceAllString(name, "_"), "_")
	name = name[:min(len(name), 40)]
	if slices.Contains(reserved, name) || !scalar.IsPlain(name) {
		return strings.TrimSuffix("the_"+name, "_")
	}
	return name
}

// freeName returns a name that is not taken: the stem, or that with a number.
func freeName(stem string, taken []string) string {
	name := stem
	for n := 2; slices.Contains(taken, name); n++ {
		name = stem + "_" + strconv.Itoa(n)
	}
	return name
}
