package dialect

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// addValues notes an INSERT of VALUES into a table of RisingWave that has no other rows.
func (s *script) addValues(in *sql.Insert) {
	o := s.find(in.Into)
	if s.isFlink() || o.table == nil || o.table.Options != nil || o.inserts != nil {
		refuse(in.Select, "these rows as records of a topic: `watershed produce` writes them", "INSERT of VALUES is not supported")
	}
	o.values = append(o.values, in)
}

// insertedConstants returns the rows that the script inserts into a table.
func (s *script) insertedConstants(o *object) *rewrite.Constants {
	t := o.table
	c := &rewrite.Constants{Names: rewrite.NamesOf(t.Columns)}
	index := func(names []sql.Name, n sql.Name) int {
		return slices.IndexFunc(names, func(other sql.Name) bool { return other.Text == n.Text })
	}
	keys := map[string]bool{}
	for _, in := range o.values {
		given := in.Columns
		if given == nil {
			given = c.Names
		}
		if len(given) != len(in.Select.Values[0]) || in.Select.Limited() || !lists.All(given, func(n sql.Name) bool { return index(c.Names, n) >= 0 }) {
			refuse(in, "a value for each of its columns, or for those that are listed", "these rows don't fit %s", o.written)
		}
		for _, values := range in.Select.Values {
			s.Count(in, len(t.Columns))
			var row []sql.Expr
			var key string
			for _, def := range t.Columns {
				e := cmp.Or[sql.Expr](def.As, t.Defaults[def.Name.Text], &sql.Literal{Pos: in.Pos})
				if i := index(given, def.Name); i >= 0 {
					e = values[i]
				}
				if index(t.Key, def.Name) >= 0 {
					key += strconv.Quote(keyText(e))
				}
				row = append(row, &sql.Cast{Pos: e.Place(), X: e, To: def.Type})
			}
			if t.Key != nil && keys[key] {
				refuse(values[0], "each key once", "a second row of %s has this primary key", o.written)
			}
			keys[key] = true
			c.Rows = append(c.Rows, row)
		}
	}
	s.note(o.name, "replaced: %s by the rows that this script inserts. They are part of the job, and change only with it", o.written)
	return c
}

func keyText(e sql.Expr) string {
	l, ok := e.(*sql.Literal)
	if !ok {
		refuse(e, "a plain text or number", "this primary key is computed")
	}
	return l.Text
}

// Written returns the query of a view, or the rows that the script inserts into a table.
func (r *result) Written(name sql.Name) (*sql.CreateView, *rewrite.Constants) {
	o := r.find(name)
	o.read = true
	if o.values != nil {
		return nil, r.insertedConstants(o)
	}
	return o.view, nil
}
