package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// writeOutward tells the job what its rows have beyond the view's columns.
func (s *script) writeOutward(root *node, last *stage) {
	if last.unselected != nil {
		root.add(list(s.view, "hide", lists.Map(last.unselected, func(name string) *node { return text(s.view, "", name) })...))
	}
}

// ownColumns returns the names that the view's columns have in the rows of its last stage. That may have further items; see showBound.
func (s *script) ownColumns(last *stage) (names []string) {
	all := lists.Map(last.items, func(item sql.Item) string { return item.As.Text })
	for i, name := range all[:cmp.Or(len(s.outputs), len(all))] {
		if s.outputs != nil && isBound(s.outputs[i].Name) && slices.Contains(all, s.outputs[i].Name) {
			name = s.outputs[i].Name
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
