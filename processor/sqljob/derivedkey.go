package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// deriveKey gives a view without a key that of its rows, if a sink asks for upserts: a table's primary key or a GROUP BY, which may have
// passed filters and joins. The default form does not ask, since it has given such a topic another form from the start.
func (s *script) deriveKey() {
	asks := func(c *sql.CreateSink) bool { return c.Upserts() && !slices.Contains(s.formless, c) }
	if s.view.Key == nil && slices.ContainsFunc(s.sinks, asks) {
		s.derivedKey = s.uniqueColumns()
	}
}

// uniqueColumns returns the names of some columns that tell the view's rows apart, and of which none can be left out. It prefers the first
// ones, and puts those of a table's primary key in the order of that. It returns nil if there are none.
func (s *script) uniqueColumns() []sql.Name {
	rows, own, named := s.rows(), s.bound.Root.Columns(), s.viewColumns()
	nameOf := func(c *logical.Column) string { return named[slices.Index(own, c)].Name.Text }
	key := lists.Filter(own, func(c *logical.Column) bool { return nameOf(c) != "" && nameOf(c) != sql.Anonymous })
	if !rows.IsUnique(key...) {
		return nil
	}
	for i := len(key) - 1; i >= 0; i-- {
		if fewer := slices.Delete(slices.Clone(key), i, i+1); rows.IsUnique(fewer...) && len(fewer) > 0 {
			key = fewer
		}
	}
	if rows.Records != nil {
		place := func(c *logical.Column) int {
			return slices.Index(rows.Records.Table.Key, rows.Fact(c.At(s.view)).Field)
		}
		slices.SortStableFunc(key, func(a, b *logical.Column) int { return cmp.Compare(place(a), place(b)) })
	}
	return lists.Map(key, func(c *logical.Column) sql.Name { return sql.NameAt(s.view.Name, nameOf(c)) })
}
