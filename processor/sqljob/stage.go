package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// stage is a stage of the job while the queries add to it. Its expressions are over what it reads: a view's column is replaced by what the
// view computes for it. So a projection or a filter costs no stage.
type stage struct {
	sql.Pos
	name        string
	in          *source // nil with a join
	join        *join
	union       *union    // nil without; in is then empty
	over        *sequence // nil without window functions
	versions    *versions // nil unless it reads a versioned view
	where       sql.Expr
	windows     *windowing // nil if the rows are in none
	storesItems bool       // it hands on its items as they are; see imported
	// counts is a condition on records that are in their sessions already. The others prolong a session, and add nothing to it.
	counts sql.Expr

	grouped bool
	groups  []sql.Expr // besides the window
	ranking *ranking   // nil without; it takes the place of aggregates
	having  sql.Expr

	items    []sql.Item // the columns of its rows, as the latest query names them
	next     *stage     // nil until it is closed; other readers are forks of it
	exploded bool       // its readers get a row for each element of a list
	// inOrder says that a later stage goes by the order of events.
	inOrder         bool
	global          bool         // its file says so; see markGlobal
	showsAppendOnly bool         // its aggregates shall show the plan that its rows never change, if that is so
	prompt          bool         // it selects records, and they shall wait for no watermark
	eventTime       sql.Expr     // of the rows that it reads, if its aggregates go by that; see followEvents
	expire          *node        // nil unless the clock deletes its records
	node            *node        // once it is written
	selected        *node        // its select; in a union, that of the last branch
	options         []sql.Option // of views, as far as they are written into the node
	showsNoValues   bool         // its rows have only their keys
	judgesLate      bool         // its own slices say which records are late, and not the windows of a reader

	keyed       []string                // the names of its key's members
	unselected  []string                // those of them that no item has
	packedTimes []*column               // that it hands on as numbers
	types       map[string]sqltype.Type // the same: those of its results' types that are known
}

// needsBounds reports whether an expression has a bound of the stage's windows outside its aggregates and its key.
func (s *stage) needsBounds(e sql.Expr) (needs bool) {
	sql.Walk(e, func(e sql.Expr) bool {
		needs = needs || s.windows.nameOf(e) != ""
		return !needs && !(s.grouped && (scalar.Aggregates(e) || sql.IndexOf(s.groups, e) >= 0))
	})
	return needs
}

// close ends the stage, and returns one that reads its rows and has the same items. It rewrites more expressions to be over those rows.
func (s *stage) close(more ...*sql.Expr) (*stage, error) {
	if s.join != nil {
		if err := s.settle(); err != nil {
			return nil, err
		}
	}
	rows := &source{before: s, node: tall(mapping(s, ""))}
	next := &stage{Pos: s.Pos, in: rows, windows: s.windows.next(), items: slices.Clone(s.items)}
	s.next = next
	if s.join != nil { // what is left of WHERE comes after the join
		next.where, s.where = s.where, nil
	}
	var err error
	for i, item := range next.items {
		next.items[i].Expr, err = s.handOn(item.Expr, item.As.Text)
		if err != nil {
			return nil, err
		}
	}
	for _, e := range append(more, &next.where) {
		if *e, err = s.handOn(*e, ""); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// handOn returns an expression as the next stage computes it. A stage with aggregates computes all of it but what needs a window's bounds.
// The others hand on the columns that it names. name is what the SQL calls it, or "".
func (s *stage) handOn(whole sql.Expr, name string) (_ sql.Expr, err error) {
	handed := sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
		if bound := s.windows.nameOf(e); bound != "" {
			return s.next.windows.find(bound).at(e)
		}
		var computed bool
		switch {
		case err != nil || isConstant(e):
			return e
		case s.storesItems:
			computed = true
		case s.ranking.explodes(): // the next stage reads what the ranking gives from its list
			computed = sql.IndexOf(s.groups, e) >= 0
		case s.grouped:
			computed = !s.needsBounds(e)
		default:
			computed = columnOf(e) != nil
		}
		if !computed {
			return nil
		}
		stem := stemOf(e)
		if e == whole && name != "" {
			stem = plainName(name)
		}
		var c *column
		c, err = s.newColumn(&s.next.in.columns, e, stem)
		return c.at(e)
	})
	return handed, err
}

// newColumn returns the column of a list that stands for an expression of the stage, and adds it if there is none.
func (s *stage) newColumn(to *[]*column, e sql.Expr, stem string) (*column, error) {
	if c, ok := lists.Find(*to, func(c *column) bool { return sql.Equal(c.of, e) }); ok {
		return c, nil
	}
	name := freeName(stem, lists.Map(*to, func(c *column) string { return c.name }))
	typ, err := s.typeOf(e)
	c := &column{Expr: scalar.Field(typ, name), name: name, of: e, notNull: s.neverNull(e)}
	if sql.IndexOf(s.groups, e) >= 0 {
		c.Expr = scalar.OfKey(c.Expr)
	}
	if *to = append(*to, c); len(*to) > job.MaxFields {
		err = sql.Errorf(e, sql.TooComplex, "", "more than %d columns", job.MaxFields)
	}
	return c, err
}

func isConstant(e sql.Expr) bool {
	return sql.FirstPart(e, func(e sql.Expr) bool { return columnOf(e) != nil || scalar.Aggregates(e) }) == nil
}

// typeOf returns the type of an expression of the stage.
func (s *stage) typeOf(e sql.Expr) (sqltype.Type, error) {
	x, err := scalar.Translate(e, sqltype.Type{}, bind.GroupScope(e, new(source).scope))
	return x.Type, err
}

// neverNull reports whether an expression of the stage is known to have a value in every row.
func (s *stage) neverNull(e sql.Expr) bool {
	if s.join != nil && s.join.lacks(e) {
		return false
	}
	if call, ok := e.(*sql.Call); ok {
		return call.Name == "count"
	}
	c := columnOf(e)
	return c != nil && (c.notNull || c.source != nil && c.source.isEventTime(e) && !c.source.table)
}

// finish makes the stage the last one, and returns all stages, each with its node. They all get showsAppendOnly.
func (s *stage) finish(showsAppendOnly bool) (stages []*stage, err error) {
	if s.join != nil {
		computes := func(item sql.Item) bool {
			bound := s.windows.nameOf(item.Expr)
			return (bound == "" || (s.join.fed() && (bound != item.As.Text || bound == windowTime))) && s.needsBounds(item.Expr)
		}
		if err = s.settle(); err == nil && (s.where != nil || s.join.filtered || slices.ContainsFunc(s.items, computes)) {
			s, err = s.close()
		}
	}
	if err == nil && slices.ContainsFunc(s.items, s.needsReader) {
		s, err = s.close()
	}
	if err != nil {
		return nil, err
	}
	items, err := s.results()
	if err != nil {
		return nil, err
	}
	for _, item := range items {
		use(item.Expr)
	}
	stages = s.appendTo(nil)
	if len(stages) > plan.MaxStages+1 {
		return nil, bind.TooManyStages(stages[plan.MaxStages+1])
	}
	for _, s := range slices.Backward(stages) {
		if err := s.useOwn(); err != nil {
			return nil, err
		}
		s.markKey()
		s.showsAppendOnly = showsAppendOnly
		s.askForOrder()
		s.followEvents()
	}
	markGlobal(stages)
	readByEventTime(stages)
	for _, s := range stages[:len(stages)-1] {
		s.markComputed(s.handed())
	}
	stages[len(stages)-1].markComputed(items)
	var names []string
	for _, s := range stages[:len(stages)-1] {
		s.name = freeName(plainName(cmp.Or(s.name, s.kind())), names)
		names = append(names, s.name)
		if err := s.write(s.handed()); err != nil {
			return nil, err
		}
	}
	last := stages[len(stages)-1]
	last.name = ""
	if err := last.write(items); err != nil {
		return nil, err
	}
	last.types = last.knownTypes(items)
	return stages, nil
}

// kind returns a name for a stage that ends in no view.
func (s *stage) kind() string {
	switch {
	case s.join != nil:
		return "joined"
	case s.union != nil:
		return "united"
	case s.over != nil && s.over.match != nil:
		return "matched"
	case s.over != nil:
		return "framed"
	case s.ranking != nil:
		return "ranked"
	case s.grouped:
		return "grouped"
	case s.in.before != nil:
		return cmp.Or(s.in.before.name, s.in.before.kind())
	}
	return s.in.create.Name.Text
}

// use marks the columns that an expression depends on. No stage keeps the others.
func use(e sql.Expr) {
	if columnOf(e) == nil {
		compute(e)
	}
	sql.Walk(e, func(e sql.Expr) bool {
		if c := columnOf(e); c != nil && !c.used {
			c.used = true
			use(c.of)
		}
		return true
	})
}

// useOwn marks the columns that decide which rows the stage has.
func (s *stage) useOwn() error {
	own := append([]sql.Expr{s.where, s.having}, s.groups...)
	if s.ranking != nil {
		own = append(own, lists.Map(s.ranking.order, func(o sql.Order) sql.Expr { return o.Expr })...)
	}
	for _, input := range s.inputs() {
		own = append(own, input.where)
	}
	for _, e := range s.over.parts() {
		own = append(own, *e)
	}
	for _, e := range own {
		use(e)
	}
	if s.join != nil {
		return s.join.useOwn()
	}
	return nil
}

// markKey marks the columns whose values the stage's key may have as they are.
func (s *stage) markKey() {
	var mark func(e sql.Expr) bool
	mark = func(e sql.Expr) bool {
		switch e.(type) {
		case *sql.Binary, *sql.Cast:
			return false
		}
		if c := columnOf(e); c != nil && !c.inKey {
			c.inKey = true
			sql.Walk(c.of, mark)
		}
		return true
	}
	key, _ := s.ownKey()
	if s.join != nil {
		key = slices.Concat(s.join.sides[0].key, s.join.sides[1].key)
	}
	for _, e := range key {
		sql.Walk(e, mark)
	}
}

// handed returns the items that the next stage reads.
func (s *stage) handed() []sql.Item {
	used := lists.Filter(s.next.in.columns, func(c *column) bool { return c.used })
	return lists.Map(used, func(c *column) sql.Item { return sql.Item{Expr: c.of, As: sql.Name{Pos: c.of.Place(), Text: c.name}} })
}

// results returns the items of the job's rows besides the window's bounds, each with a name of its own.
func (s *stage) results() (items []sql.Item, _ error) {
	const most = job.MaxKeyParts + job.MaxAggregates + job.MaxDerived
	// One value with the name of a bound hides both, so then the other is a value too.
	hides := slices.ContainsFunc(s.items, func(item sql.Item) bool { return isBound(item.As.Text) && !s.isOwnBound(item) })
	for _, item := range s.items {
		switch name, bound := item.As.Text, s.windows.nameOf(item.Expr); {
		case s.isOwnBound(item) && !hides:
			continue
		case isBound(bound) && (s.grouped || s.join != nil):
			return nil, sql.Errorf(item.As, sql.Unsupported, "no AS here; a query of the rows can rename it", "%s has this name in every row", bound)
		case name == "" || name == sql.Anonymous:
			return nil, sql.Errorf(item.Expr, sql.Syntax, "AS and a name after it", "this column has no name")
		case slices.ContainsFunc(items, func(other sql.Item) bool { return other.As.Text == name }):
			return nil, sql.Errorf(item.As, sql.Syntax, "AS and a name of its own", "column %q specified more than once", name)
		case len(items) == most:
			return nil, sql.Errorf(item.As, sql.TooComplex, "", "more than %d columns", most)
		}
		items = append(items, item)
	}
	return items, nil
}
