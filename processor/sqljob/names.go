package sqljob

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// relation is what stands after FROM, as its SELECT names it.
type relation struct {
	names   []string // that may stand before a column's
	items   []sql.Item
	from    *sql.From  // nil if it can't be read by itself
	hidden  []sql.Item // they can be named, and * leaves them out
	windows *windowing // their bounds can be named, selected or not
	source  *source    // if it is read as it is; it has more spellings than items
	unnamed bool       // it is a subquery in an expression, whose columns no text names
	joined  bool       // its join is made, with its ON
	mayLack bool       // an outer join has made rows without it
	merged  []string   // the columns that USING has replaced, unless the relation's name stands before them
	// path has what has happened to its rows since. A column follows it only when it is named, so joins hand on no others.
	path []passage
}

// passage takes an expression through a stage or into a join. A window's bound is the row's window, unless it is asked for as a value.
type passage func(e sql.Expr, at sql.Pos, asValue bool) sql.Expr

// find returns the columns of a name.
func (r *relation) find(path []sql.Name) []sql.Item {
	item := func(c *column) []sql.Item { return []sql.Item{{Expr: c.at(path[0]), As: sql.Name{Text: c.name}}} }
	if r.source != nil {
		if c := r.source.find(path...); c != nil && ((r.windows == nil && r.hidden == nil) || !isBound(c.name)) { // the bounds of new windows hide the source's
			return item(c)
		}
	}
	name := sql.Dotted(path)
	for _, items := range [][]sql.Item{r.items, r.hidden} {
		if found := lists.Filter(items, func(item sql.Item) bool { return item.As.Text == name }); found != nil {
			return found
		}
	}
	if c := r.windows.find(name); c != nil {
		return item(c)
	}
	if len(path) > 1 && slices.Contains(r.names, path[0].Text) {
		if found := r.find(path[1:]); found != nil {
			return found
		}
	}
	if mayNameMember(path) {
		return membersOf(r.find(path[:len(path)-1]), path[len(path)-1])
	}
	return nil
}

// mention returns a column as it is named at a place.
func (r *relation) mention(item sql.Item, at sql.Pos) sql.Item {
	e := r.follow(item.Expr, at, false)
	if isWindow(item.Expr) && !isWindow(e) {
		e = r.follow(item.Expr, at, true)
	}
	if r.unnamed {
		item.As.Text = ""
	}
	return sql.Item{Expr: e, As: sql.Name{Pos: at, Text: item.As.Text}}
}

// follow takes an expression along the relation's path.
func (r *relation) follow(e sql.Expr, at sql.Pos, asValue bool) sql.Expr {
	placed := func(e sql.Expr) sql.Expr {
		if c := columnOf(e); c != nil {
			return c.at(at)
		}
		return e
	}
	for _, pass := range r.path {
		e = pass(placed(e), at, asValue)
	}
	return placed(e)
}

// dropName leaves the relation only its alias, if it has one.
func (r *relation) dropName() {
	r.names = r.names[max(len(r.names)-1, 0):]
	if r.source != nil {
		r.source.names = r.names
	}
}

// namespace has the relations of a FROM. Before the sides of a join with USING stands one that has the columns of both.
type namespace []*relation

// preferAliases gives a name to the relation that has no other, as in FROM v JOIN v AS w.
func (n namespace) preferAliases() {
	for _, r := range n {
		if len(r.names) == 2 && slices.ContainsFunc(n, func(other *relation) bool { return slices.Equal(other.names, r.names[:1]) }) {
			r.dropName()
		}
	}
}

// pass adds to the path of each relation.
func (n namespace) pass(p passage) {
	for _, r := range n {
		r.path = append(r.path, p)
	}
}

// move is pass for what treats all expressions alike.
func (n namespace) move(rewrite func(sql.Expr) sql.Expr) {
	n.pass(func(e sql.Expr, _ sql.Pos, _ bool) sql.Expr { return rewrite(e) })
}

func isName(e sql.Expr) bool {
	_, ok := e.(*sql.Column)
	return ok
}

// having returns the relations that have a column of the name that an expression is. It is nil for other expressions.
func (n namespace) having(e sql.Expr) namespace {
	name, ok := e.(*sql.Column)
	if !ok {
		return nil
	}
	return lists.Filter(n, func(r *relation) bool { return r.find(name.Path) != nil })
}

// lookUp returns the different columns of a name.
func (n namespace) lookUp(name *sql.Column) (found []sql.Item) {
	for _, r := range n {
		if slices.Contains(r.merged, sql.Dotted(name.Path)) {
			continue
		}
		for _, item := range r.find(name.Path) {
			item = r.mention(item, name.Pos)
			if !slices.ContainsFunc(found, func(other sql.Item) bool { return sql.Equal(other.Expr, item.Expr) }) {
				found = append(found, item)
			}
		}
	}
	return found
}

// value returns the column that an expression names, or nil. A window's bound is a value here: null if the row lacks its side of a join.
func (n namespace) value(e sql.Expr) sql.Expr {
	name, ok := e.(*sql.Column)
	if !ok {
		return nil
	}
	item, err := n.find(name)
	having := lists.Filter(n.having(name), func(r *relation) bool { return !slices.Contains(r.merged, sql.Dotted(name.Path)) })
	if err == nil && len(having) == 1 {
		return having[0].follow(having[0].find(name.Path)[0].Expr, name.Pos, true)
	}
	return item.Expr
}

// find returns the column of a name. Package bind has rejected wrong names, except where that depends on types or on the plan.
func (n namespace) find(name *sql.Column) (sql.Item, error) {
	switch found, last := n.lookUp(name), name.Path[len(name.Path)-1].Text; {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return sql.Item{}, sql.Ambiguous(name, sql.Dotted(name.Path))
	case isBound(last):
		return sql.Item{}, misplacedBound(name, last)
	}
	return sql.Item{}, sql.NoColumn(name, sql.Dotted(name.Path), nil, sql.ColumnInFrom)
}

// all returns the columns that a * stands for.
func (n namespace) all(star *sql.Star) (items []sql.Item, _ error) {
	of := lists.Filter(n, func(r *relation) bool { return star.Of.Text == "" || slices.Contains(r.names, star.Of.Text) })
	if of == nil {
		return nil, sql.NotInFrom(star, star.Of.Text)
	}
	for _, r := range of {
		for _, item := range r.items {
			if !r.unnamed && (star.Of.Text != "" || !slices.Contains(r.merged, item.As.Text)) {
				items = append(items, r.mention(item, star.Pos))
			}
		}
	}
	return items, nil
}

// defaultName returns the name of an item without AS, or "". Package bind adds AS for a weak name that is needed.
func (n namespace) defaultName(e sql.Expr) string {
	name, weak := sql.ItemName(e, func(c *sql.Column) string {
		if found := n.lookUp(c); found != nil {
			return found[0].As.Text
		}
		return c.Path[len(c.Path)-1].Text
	})
	if weak || (name == sql.Anonymous && !isName(e)) {
		return ""
	}
	return name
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
