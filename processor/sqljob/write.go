package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// write makes the node of a stage whose rows have some items.
func (s *stage) write(items []sql.Item) (err error) {
	s.node = tall(mapping(s, s.name))
	inputs := s.inputs()
	sources := tall(list(inputs[0].in.node, "sources"))
	for _, input := range inputs {
		if input.in.before != nil {
			input.in.connect(s)
		}
		if s.union == nil { // a branch also gets the union's condition
			if err := input.writeWhere(); err != nil {
				return err
			}
		}
		sources.add(input.in.node)
	}
	s.node.add(sources)
	if s.expire != nil {
		s.node.add(s.expire)
	}
	switch own := s.cuts(); {
	case own && !s.grouped && s.join == nil:
		return sql.Errorf(s.windows.call, sql.Unsupported, "GROUP BY window_start, window_end; or date_bin(INTERVAL '1' HOUR, ts, '2000-01-03') for a record's window",
			"a window without aggregates, a ranking or a join is not supported")
	case own:
		s.node.add(s.windows.node)
	case s.global:
		s.node.add(globalWindow(s))
	}
	switch {
	case s.grouped:
		err = s.writeGroups(items)
	case s.join != nil:
		err = s.writeJoin(items)
	case s.over != nil:
		err = s.writeOver(items)
	case s.union != nil:
		err = s.eachBranch(func(_ int, b *stage) error { return s.writeSelect(b.in.node, items, b.in.scope) })
	default:
		err = s.writeRecords(items)
	}
	for _, n := range sources.parts {
		n.order("as", "stage", "topic", "format", "*", "columns", "not_null", "time", "out_of_orderness", "where", "process", "key", "aggregates", "select")
	}
	return err
}

func (s *stage) writeWhere() error {
	if e := s.in.needsFunction(s.where); e != nil {
		return sql.Errorf(e, sql.Unsupported, "FILTER (WHERE ...) after an aggregate", "WHERE comes before the source's function, which gives this column")
	}
	return s.addCondition(s.in.node, "where", "WHERE", s.where, s.in.scope)
}

// addCondition adds the condition of a clause to a node, unless it is nil.
func (s *stage) addCondition(to *node, name, clause string, e sql.Expr, scope scalar.Scope) error {
	if e == nil {
		return nil
	}
	x, err := scalar.Translate(e, sqltype.Type{Kind: sqltype.Bool}, scope)
	if k := x.Type.Kind; err == nil && k != sqltype.Bool && k != sqltype.Unknown && k != sqltype.Any {
		err = sql.Errorf(e, sql.WrongType, "a condition such as x > 0", "argument of %s must be type boolean, not type %s", clause, x.Type)
	}
	to.add(formula(e, name, x))
	return err
}

// writeRecords writes a stage that has a row for each record of its source, or for each row of its table.
func (s *stage) writeRecords(items []sql.Item) error {
	key := lists.Map(s.in.key, func(c *column) sql.Expr { return c.at(s.in.create) })
	names, rest := s.takeKey(items, key, func(i int, e sql.Expr) bool { return sql.Equal(e, key[i]) })
	if key != nil {
		if err := s.in.addKey(names, key); err != nil {
			return err
		}
	}
	return s.writeSelect(s.node, rest, s.in.scope)
}

// takeKey names the members of a key. One that an item is has its name, and takes its place. It returns the other items too.
func (s *stage) takeKey(items []sql.Item, key []sql.Expr, is func(member int, e sql.Expr) bool) (names []sql.Name, rest []sql.Item) {
	taken, rest := lists.Map(items, func(item sql.Item) string { return item.As.Text }), slices.Clone(items)
	for member, e := range key {
		name := sql.Name{Pos: e.Place(), Text: freeName(stemOf(e), taken)}
		if i := slices.IndexFunc(rest, func(item sql.Item) bool { return is(member, item.Expr) && mayNameKey(item.As.Text) }); i >= 0 {
			name = rest[i].As
			rest = slices.Delete(rest, i, i+1)
		} else if !slices.ContainsFunc(items, func(item sql.Item) bool { return is(member, item.Expr) }) {
			s.unselected = append(s.unselected, name.Text)
		}
		s.keyed = append(s.keyed, name.Text)
		names, taken = append(names, name), append(taken, name.Text)
	}
	return names, rest
}

// mayNameKey reports whether the key of a stage without aggregates can have a member of a name.
func mayNameKey(name string) bool { return !isBound(name) && name != plan.RowMember }

func (s *source) addKey(names []sql.Name, key []sql.Expr) error {
	var members []member
	for i, e := range key {
		if err := addKeyMember(&members, sql.Item{Expr: e, As: names[i]}, s.scope); err != nil {
			return err
		}
	}
	s.writeKey(s.node, nodesOf(members))
	return nil
}

// writeSelect writes the values of a stage without aggregates. Those for the next stage are packed.
func (s *stage) writeSelect(to *node, items []sql.Item, scope scalar.Scope) error {
	var values []member
	for _, item := range items {
		if err := addMember(&values, item, scope); err != nil {
			return err
		}
		if m := values[len(values)-1]; s.next != nil {
			c, _ := lists.Find(s.next.in.columns, func(c *column) bool { return c.name == m.name })
			m.expr = scalar.Pack(m.expr)
			c.Expr = scalar.Unpack(scalar.Field(c.Type, c.name), c.Type)
			if c.Type.IsTime() {
				s.packedTimes = append(s.packedTimes, c)
			}
		}
	}
	s.selected = tall(mapping(s, "select", nodesOf(values)...))
	to.add(s.selected)
	return nil
}
