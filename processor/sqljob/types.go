package sqljob

import (
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file tells a job file what it is to SQL: the types of its columns, and the views that it reads.

// writeTypes lists the view's columns with their types, and the times that earlier stages hand on as numbers.
func (s *script) writeTypes(root *node, last *stage) {
	types := mapping(s.view, "types")
	for _, name := range s.ownColumns(last) {
		t, known := last.types[name]
		if !known {
			t = last.typeOfBound(name)
		}
		types.add(text(s.view, name, t.Notation()))
	}
	root.add(types)
	if name := s.view.Name; strings.ReplaceAll(name.Text, "_", "-") != strict.JobName(name.Text) && s.jobKey == nil {
		root.add(text(name, "view", name.Text))
	}
	for _, st := range s.stages {
		if st.packedTimes != nil {
			st.node.add(st.packedTypes())
		}
	}
}

// typeOfBound returns the type of the item that is a bound of the stage's windows under its own name. It is Any for other names.
func (s *stage) typeOfBound(name string) sqltype.Type {
	if item, ok := lists.Find(s.items, func(item sql.Item) bool { return item.As.Text == name }); ok && isBound(name) {
		if t, err := s.typeOfItem(item.Expr); err == nil {
			return t
		}
	}
	return sqltype.Of(sqltype.Any)
}

func (s *stage) packedTypes() *node {
	types := mapping(s, "types")
	for _, c := range s.packedTimes {
		types.member(text(s, c.name, c.Type.Notation())) // each branch of a union has noted it
	}
	return types
}

// writeReads lists the materialized views that the job or pipe reads.
func (s *script) writeReads(root *node) {
	if s.reads != nil {
		root.add(list(s.job(), "reads", lists.Map(s.reads, func(name string) *node { return text(s.job(), "", name) })...))
	}
	if s.reads != nil && s.view != nil && s.imported.copiesViews() {
		root.add(bare(s.view, "copy_views", "true"))
	}
}

// knownTypes returns the types of some results. The bounds of the stage's own windows have none.
func (s *stage) knownTypes(items []sql.Item) map[string]sqltype.Type {
	types := map[string]sqltype.Type{}
	for _, item := range items {
		if t, err := s.typeOf(item.Expr); err == nil {
			types[item.As.Text] = t
		}
	}
	return types
}
