package sqljob

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// union is the sources of a stage that reads several without joining them. The stage's expressions are over columns that stand for one of
// each branch, and are written once for each.
type union struct {
	op       string
	branches []*stage
	columns  []*column // each is of a call whose arguments are the branches' values
	counts   []*column // of a key's rows in each branch; nil for UNION ALL
	timed    map[*column]bool
}

// union returns the rows of UNION, INTERSECT or EXCEPT.
func (p *planner) union(c *logical.Union) (*operand, error) {
	branches, err := p.branches(c)
	if err != nil {
		return nil, err
	}
	u := &union{op: c.Op, branches: branches, timed: map[*column]bool{}}
	s := &stage{Pos: c.Pos, in: &source{}, union: u}
	if w := branches[0].windows; lists.All(branches, func(b *stage) bool { return w.same(b.windows) }) {
		s.windows = w.next()
	}
	for i, item := range branches[0].items {
		column, err := s.unite(i, p.Of(c).Fact(c.Own[i].At(c)).NotNull)
		if err != nil {
			return nil, err
		}
		s.items = append(s.items, sql.Item{Expr: column.at(item.Expr), As: item.As})
	}
	if c.All {
		return p.operandOf(s, c.Own), nil
	}
	for i := range branches {
		count := &column{Expr: scalar.Field(bigint, "count"), name: "count"}
		u.counts = append(u.counts, count)
		test := &sql.Binary{Pos: c.Pos, Op: ">", X: count.at(c), Y: sql.Whole(c, 0)}
		if c.Op == "EXCEPT" && i > 0 {
			test.Op = "="
		}
		if c.Op != "UNION" {
			s.having = sql.And(s.having, test)
		}
	}
	return p.operandOf(s, c.Own), s.group(c, sql.Expressions(s.items))
}

// branches returns the readers of a union's queries. Either all read events of topics, or all read stages.
func (p *planner) branches(c *logical.Union) (branches []*stage, err error) {
	for _, query := range c.Branches {
		b, err := p.rowsOf(query)
		if err == nil {
			b, err = b.reader()
		}
		switch {
		case err != nil:
			return nil, err
		case b.cuts():
			return nil, sql.Errorf(b.windows.call, sql.Unsupported, "GROUP BY here; or the "+c.Op+" in a view, and windows of that view",
				"%s of records in windows is not supported", c.Op)
		}
		branches = append(branches, b)
	}
	if lists.All(branches, func(b *stage) bool { return b.readsTopic() && !b.in.table }) {
		return branches, nil
	}
	for i, b := range branches {
		if !b.readsTopic() {
			continue
		}
		if !c.All && !b.in.table { // no record need be kept
			if err := b.group(c, lists.Filter(sql.Expressions(b.items), func(e sql.Expr) bool { return !isConstant(e) })); err != nil {
				return nil, err
			}
		}
		branches[i], err = b.close()
		if err != nil {
			return nil, err
		}
	}
	return branches, nil
}

// unite returns the column that stands for item i of each branch.
func (s *stage) unite(i int, notNull bool) (*column, error) {
	u := s.union
	item := u.branches[0].items[i]
	bound := s.windows.find(u.branches[0].windows.nameOf(item.Expr))
	if bound != nil && lists.All(u.branches, func(b *stage) bool { return b.windows.nameOf(b.items[i].Expr) == bound.name }) {
		return bound, nil
	}
	each := &sql.Call{Pos: item.Expr.Place()}
	c := &column{name: cmp.Or(item.As.Text, stemOf(item.Expr)), of: each, notNull: notNull}
	for _, b := range u.branches {
		e := b.items[i].Expr
		each.Args = append(each.Args, e)
		c.given = c.given || b.in.needsFunction(e) != nil
	}
	u.columns = append(u.columns, c)
	typ, err := scalar.Common(each.Args, s.in.scope, "column "+strconv.Itoa(i+1)+" of "+u.op)
	c.Expr = scalar.Field(typ, c.name)
	return c, err
}

// inBranch returns what a union's column is in branch i.
func (c *column) inBranch(i int) sql.Expr { return c.of.(*sql.Call).Args[i] }

// goesBy reports whether an expression is the time of the rows in each branch. It keeps its answers, since branches may share their stages.
func (u *union) goesBy(e sql.Expr) bool {
	c := columnOf(e)
	if _, known := u.timed[c]; !known && slices.Contains(u.columns, c) {
		u.timed[c] = true
		for i, b := range u.branches {
			u.timed[c] = u.timed[c] && b.in.isTime(c.inBranch(i))
		}
	}
	return u.timed[c]
}

// gives reports whether a column is one of the counts. u may be nil.
func (u *union) gives(c *column) bool { return u != nil && slices.Contains(u.counts, c) }

// eachBranch calls write for each branch, while the union's columns have that branch's values.
func (s *stage) eachBranch(write func(i int, b *stage) error) (err error) {
	for i, b := range s.union.branches {
		for _, c := range s.union.columns {
			c.Expr, err = scalar.TranslateAs(c.inBranch(i), c.Type, b.in.scope)
			if err != nil {
				return err
			}
		}
		b.where = sql.And(b.where, s.where)
		if err := cmp.Or(b.writeWhere(), write(i, b)); err != nil {
			return err
		}
	}
	return nil
}

// addCounts gives a row one aggregate for each branch.
func (u *union) addCounts(r *row) {
	for _, c := range u.counts {
		name := r.freeName(c.name)
		c.Expr = scalar.Field(bigint, name)
		r.aggregates = append(r.aggregates, member{node: formula(r.stage, name, scalar.Call("count", bigint))})
	}
}

// writeCounts gives each branch the key of a row, and its own count.
func (r *row) writeCounts() error {
	names := lists.Map(r.keys, func(m member) sql.Name { return sql.Name{Pos: m.nameAt, Text: m.name} })
	key := lists.Map(r.keys, func(m member) sql.Expr { return m.of })
	return r.eachBranch(func(i int, b *stage) error {
		b.in.node.add(mapping(r.stage, "aggregates", r.aggregates[i].node))
		return b.in.addKey(names, key)
	})
}
