package rewrite

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// This file rewrites to_jsonb(t) and jsonb_agg(t), where t names a relation, into the object of its columns.

var writesJSON = []string{"to_json", "to_jsonb", "row_to_json", "json_agg", "jsonb_agg"}

// rowNamed returns the name that such a call has for its argument, or nil.
func (p *Pass) rowNamed(e sql.Expr) *sql.Column {
	c, ok := e.(*sql.Call)
	if !ok || c.Declared || len(c.Args) != 1 || !slices.Contains(writesJSON, c.Name) || !p.isNative() {
		return nil
	}
	if name, ok := c.Args[0].(*sql.Column); ok && len(name.Path) == 1 {
		return name
	}
	return nil
}

// hasRelation reports whether a FROM, which may be nil, has a relation of some name.
func (p *Pass) hasRelation(f *sql.From, name string) bool {
	if f != nil && f.Join != nil {
		return p.hasRelation(f.Join.Left, name) || p.hasRelation(f.Join.Right, name)
	}
	return f != nil && f.Call == nil && p.nameOf(f) == name
}

// wholeRow translates such a call. It returns nothing for others, and if a column has the name.
func (sc *Scope) wholeRow(c *sql.Call) (none transpile.Typed) {
	name := sc.rowNamed(c)
	if name == nil || sc.Has(name) {
		return none
	}
	r, ok := lists.Find(sc.Relations, func(r *Relation) bool { return r.name == name.Path[0].Text && r.whole == nil })
	switch {
	case !ok:
		return none
	case sc.lacksSides:
		refuse(name, "jsonb_build_object('a', "+r.name+".a)", "a whole row beside an outer join is not supported")
	}
	object := &sql.Call{Pos: name.Pos, Name: "jsonb_build_object"}
	for _, column := range r.Columns {
		key := &sql.Literal{Pos: name.Pos, Kind: sql.String, Text: column.Name}
		object.Args = append(object.Args, key, sql.Reference(name.Path[0], sql.NameAt(name, column.Name)))
	}
	with := *c
	with.Args = []sql.Expr{object}
	return sc.Expr(&with)
}
