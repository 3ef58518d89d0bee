package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// deriveKey gives a view without a key that of its rows, if a sink asks for upserts: a table's primary key or a GROUP BY, which may have
// passed filters and joins. The default form does not ask, since it has given such a topic another form from the start.
func (s *script) deriveKey(rows *stage) {
	asks := func(c *sql.CreateSink) bool { return c.Upserts() && !slices.Contains(s.formless, c) }
	hasOwn := rows.grouped && !slices.ContainsFunc(rows.items, rows.needsReader) // the job's parser finds that
	if s.view.Key != nil || !slices.ContainsFunc(s.sinks, asks) || hasOwn || rows.ranking.pending() {
		return
	}
	s.view.Key = lists.Map(rows.uniqueItems(), func(item sql.Item) sql.Name {
		return sql.Name{Pos: s.view.Name.Pos, Text: item.As.Text, Written: item.As.Text}
	})
	s.derivesKey = s.view.Key != nil
}

// uniqueItems returns some items that tell the stage's rows apart, and of which none can be left out. It prefers the first ones, and puts
// those of a table's primary key in the order of that. It returns nil if there are none.
func (s *stage) uniqueItems() []sql.Item {
	suffice := func(items []sql.Item) bool { return s.isUniqueBy(expressions(items), proof{totals: true}) }
	key := lists.Filter(s.items, func(item sql.Item) bool { return item.As.Text != "" && item.As.Text != sql.Anonymous })
	if !suffice(key) {
		return nil
	}
	for i := len(key) - 1; i >= 0; i-- {
		if fewer := slices.Delete(slices.Clone(key), i, i+1); suffice(fewer) {
			key = fewer
		}
	}
	if table := s.maker(); table.readsTopic() {
		place := func(item sql.Item) int { return slices.Index(table.in.key, columnOf(s.asMade(item.Expr))) }
		slices.SortStableFunc(key, func(a, b sql.Item) int { return cmp.Compare(place(a), place(b)) })
	}
	return key
}
