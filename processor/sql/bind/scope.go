package bind

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// relation is what stands after FROM, as its SELECT names it.
type relation struct {
	names  []string   // that may stand before a column's
	items  []sql.Item // bound; those that * lists
	hidden []sql.Item // they can be named, and * leaves them out
	// unlisted finds further columns: the metadata of a source, or the bounds of a view's windows. It may be nil.
	unlisted func(path []sql.Name) *logical.Column
	node     logical.Node // that has its columns; nil for those of USING
	from     *sql.From    // nil if it can't be read by itself
	unnamed  bool         // no text can name its columns, and * leaves them out
	mayLack  bool         // an outer join has made rows without it
	isValue  bool         // it is a function of one column in a query, for which its name stands too
	merged   []string     // the columns that USING has replaced, unless the relation's name stands before them
}

func itemsOf(at sql.Node, columns []*logical.Column) []sql.Item {
	return lists.Map(columns, func(c *logical.Column) sql.Item { return sql.Item{Expr: c.At(at), As: c.Name} })
}

// maxNameParts bounds the work on a name with dots: a relation, a column, and its members.
const maxNameParts = job.MaxNesting + 2

// find returns the columns of a name.
func (r *relation) find(path []sql.Name) []sql.Item {
	name := sql.Dotted(path)
	for _, items := range [][]sql.Item{r.items, r.hidden} {
		if found := lists.Filter(items, func(item sql.Item) bool { return item.As.Text == name }); found != nil {
			return found
		}
	}
	if r.unlisted != nil {
		if c := r.unlisted(path); c != nil {
			return itemsOf(path[0], []*logical.Column{c})
		}
	}
	if len(path) > 1 && len(path) <= maxNameParts+1 && slices.Contains(r.names, path[0].Text) {
		if found := r.find(path[1:]); found != nil {
			return found
		}
	}
	if len(path) > 1 && len(path) <= maxNameParts {
		return membersOf(r.find(path[:len(path)-1]), path[len(path)-1])
	}
	return nil
}

// membersOf returns a member of each item that is a row and has it.
func membersOf(rows []sql.Item, name sql.Name) (members []sql.Item) {
	for _, row := range rows {
		if x, err := scalar.Translate(row.Expr, sqltype.Type{}, ofColumns); err == nil && x.Type.Member(name.Written) >= 0 {
			members = append(members, sql.Item{Expr: sql.MemberOf(row.Expr, name), As: name})
		}
	}
	return members
}

// rename gives the first columns of a relation the names after its alias.
func (r *relation) rename(names []sql.Name) {
	if len(names) > len(r.items) {
		fail(sql.TooManyNames(names, len(r.items)))
	}
	r.items = slices.Clone(r.items)
	for i, name := range names {
		r.items[i].As = name
		if _, isView := r.node.(*logical.View); !isView {
			r.unlisted = nil
		}
	}
}

// dropName leaves the relation only its alias, if it has one.
func (r *relation) dropName() { r.names = r.names[max(len(r.names)-1, 0):] }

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

// mention is a column as a name finds it.
type mention struct {
	sql.Item
	of *relation
}

// lookUp returns the different columns of a name.
func (n namespace) lookUp(name *sql.Column) (found []mention) {
	for _, r := range n {
		if slices.Contains(r.merged, sql.Dotted(name.Path)) {
			continue
		}
		for _, item := range r.find(name.Path) {
			if !slices.ContainsFunc(found, func(other mention) bool { return sql.Equal(other.Expr, item.Expr) }) {
				found = append(found, mention{placed(item, name.Pos), r})
			}
		}
	}
	return found
}

// placed returns a column as it is named at a place.
func placed(item sql.Item, at sql.Pos) sql.Item {
	item.Expr = sql.Rewrite(item.Expr, func(e sql.Expr) sql.Expr {
		if c := logical.ColumnOf(e); c != nil {
			return c.At(at)
		}
		return nil
	})
	return sql.Item{Expr: item.Expr, As: sql.Name{Pos: at, Text: item.As.Text}}
}

// all returns the columns that a * stands for.
func (n namespace) all(star *sql.Star) (items []sql.Item) {
	of := lists.Filter(n, func(r *relation) bool { return star.Of.Text == "" || slices.Contains(r.names, star.Of.Text) })
	if of == nil {
		of = n.named(star.Of.Text)
	}
	switch {
	case len(n) == 0:
		fail(sql.Errorf(star, sql.Syntax, "FROM and a job or table", "SELECT * with no tables specified is not valid"))
	case of == nil:
		fail(sql.NotInFrom(star, star.Of.Text))
	}
	for _, r := range of {
		for _, item := range r.items {
			if !r.unnamed && (star.Of.Text != "" || !slices.Contains(r.merged, item.As.Text)) {
				items = append(items, placed(item, star.Pos))
			}
		}
	}
	return items
}

// itemName returns the name of an item without AS, or "". weak is as for sql.ItemName.
func (n namespace) itemName(e sql.Expr) (name string, weak bool) {
	name, weak = sql.ItemName(e, func(c *sql.Column) string {
		if found := n.lookUp(c); found != nil {
			return found[0].As.Text
		}
		return c.Path[len(c.Path)-1].Text
	})
	if name == sql.Anonymous && !isName(e) {
		return "", false
	}
	return name, weak
}

// nameOf returns the name of an item as other clauses of its query know it, or "".
func nameOf(item sql.Item) string {
	if name, weak := (namespace{}).itemName(item.Expr); item.As.Text == "" && !weak {
		return name
	}
	return item.As.Text
}

// weakName is the name of a CASE, or of the array that an item takes an element of. It must not hide another column, so its columns
// only get it when a name finds nothing else, or when they are a view's own.
type weakName struct {
	text    string
	columns []*logical.Column
}

func (b *binder) inheritWeakName(c, from *logical.Column) {
	if name := b.weak[from]; name != nil {
		b.weak[c], name.columns = name, append(name.columns, c)
	}
}

// claim gives a column its weak name, if it has one.
func (b *binder) claim(c *logical.Column) {
	if name := b.weak[c]; name != nil {
		for _, c := range name.columns {
			c.Name.Text, c.Name.Written = name.text, name.text
		}
	}
}

func (b *binder) claimAll(n logical.Node) {
	for _, c := range n.Columns() {
		b.claim(c)
	}
}

// claimFor gives their weak names to the columns that a name may mean.
func (b *binder) claimFor(name *sql.Column, n namespace) {
	for _, r := range n {
		for i, item := range r.items {
			c := logical.ColumnOf(item.Expr)
			if weak := b.weak[c]; weak != nil && item.As.Text == "" && slices.ContainsFunc(name.Path, func(n sql.Name) bool { return n.Text == weak.text }) {
				b.claim(c)
				r.items[i].As = c.Name
			}
		}
	}
}

// mentions returns the different columns that a name may mean among some relations. around has those of outer queries.
func (b *binder) mentions(name *sql.Column, n namespace, around []namespace) []mention {
	if b.inQuery() {
		return resolve(name, n, around)
	}
	return n.lookUp(name)
}

// find returns the column of a name.
func (b *binder) find(name *sql.Column, n namespace, around []namespace) sql.Item {
	found := b.mentions(name, n, around)
	if found == nil {
		b.claimFor(name, n)
		found = n.lookUp(name)
	}
	switch last := name.Path[len(name.Path)-1].Text; {
	case len(found) == 1:
		return found[0].Item
	case len(found) > 1:
		return b.sharedBound(name, found)
	case b.inQuery():
		fail(noColumnInQuery(name, n, around))
	case slices.Concat(around...).having(name) != nil:
		refuse(name, "it in the WHERE of a subquery of its own query", "a column of an outer query can't be used here")
	case last == logical.WindowStart || last == logical.WindowEnd:
		fail(MisplacedBound(name, last))
	}
	fail(n.noColumn(name))
	return sql.Item{}
}

func (n namespace) noColumn(name *sql.Column) error {
	path := name.Path
	if len(path) > 1 && slices.ContainsFunc(n, func(r *relation) bool { return slices.Contains(r.names, path[0].Text) }) {
		path = path[1:]
	}
	var known []string
	for _, r := range n {
		known = append(known, lists.Map(r.items, func(item sql.Item) string { return item.As.Text })...)
	}
	expected := sql.ColumnInFrom
	if len(n) == 1 {
		rows := n[0].node
		if w, ok := rows.(*logical.Window); ok {
			rows = w.Input
		}
		if scan, ok := rows.(*logical.Scan); ok {
			expected = "a column of CREATE SOURCE " + scan.Table.Declaration.Name.Text
		}
	}
	return sql.NoColumn(name, sql.Dotted(path), known, expected)
}
