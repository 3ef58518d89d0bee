package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

const lookupExample = "FROM orders o JOIN rates FOR SYSTEM_TIME AS OF o.ts AS r ON o.currency = r.currency"

// join is the two sources of a stage. settle sorts its conditions.
type join struct {
	sql.Pos
	typ     string // inner, left or full
	sides   [2]*side
	lookup  bool
	on      sql.Expr
	settled bool
	// low and high bound the second side's time minus the first's, if interval is set. Both are included.
	low, high int64
	interval  bool
}

// side is one source of a join, with its own conditions.
type side struct {
	*stage
	as   string
	asOf sql.Expr
	key  []sql.Expr
	// inPair is the source as expressions over a pair name its fields.
	inPair *source
}

// join returns the join of a SELECT, whose first relation is known, and the names that its other clauses see.
func (p *planner) join(q *sql.Select, first *stage, left *relation, sees []*definition) (*stage, namespace, error) {
	second, right, err := p.from(q.Join.With, sees)
	if err != nil {
		return nil, nil, err
	}
	j, names := &join{Pos: q.Join.Pos, typ: q.Join.Type}, namespace{left, right}
	for i, f := range []*sql.From{q.From, q.Join.With} {
		j.sides[i], err = j.newSide([]*stage{first, second}[i], f)
		if err != nil {
			return nil, nil, err
		}
	}
	s := &stage{Pos: q.Pos, version: p.version, join: j, windows: first.windows}
	if err := j.shareWindows(right); err != nil {
		return nil, nil, err
	}
	b := &binder{planner: p, names: names}
	j.on = b.record(q.Join.On)
	for _, side := range j.sides {
		side.asOf = b.record(side.asOf)
	}
	shared, err := j.using(q.Join.Using, names)
	if err = cmp.Or(b.err, err); err != nil {
		return nil, nil, err
	}
	for i, r := range names {
		if j.typ == "full" || j.typ == []string{"right", "left"}[i] {
			r.present = j.sides[i].in.always()
		}
	}
	if j.typ == "right" {
		j.typ = "left"
		j.swap()
	}
	if shared.items != nil {
		names = namespace{shared, left, right}
	}
	return s, names, j.checkLookup()
}

func (j *join) newSide(s *stage, f *sql.From) (_ *side, err error) {
	if s.grouped || s.join != nil || s.in.before != nil {
		return nil, sql.Errorf(f.Name, sql.Unsupported, "the join first, and GROUP BY after it; or a job for these rows, whose topic this one reads with envelope = 'rows'",
			"a join of aggregates, of a ranking or of another join is not supported")
	}
	var taken []string
	if j.sides[0] != nil {
		taken = []string{j.sides[0].as}
	}
	side := &side{stage: s, as: freeName(plainName(cmp.Or(f.As.Text, f.Name.Text, s.in.create.Name.Text)), taken), asOf: f.AsOf}
	s.in.node.add(text(f.Name, "as", side.as))
	side.inPair, err = newSource(s.version, s.in.create, false, side.as)
	return side, err
}

// always returns a column that has a value in each record.
func (s *source) always() *column {
	if s.version >= scalar.Corrected && (s.table || s.time == recordTime) { // a file has no timestamps, and a table's row may lack its time
		return s.find(sql.Name{Written: "$partition"})
	}
	return s.find(sql.Name{Written: s.time})
}

func (j *join) swap() {
	j.sides[0], j.sides[1] = j.sides[1], j.sides[0]
	j.low, j.high = -j.high, -j.low
}

// shareWindows checks that both sides are in the same windows or in none, and gives the second one the bounds of the first.
func (j *join) shareWindows(second *relation) error {
	a, b := j.sides[0].windows, j.sides[1].windows
	switch {
	case a == nil && b == nil:
		return nil
	case a == nil || b == nil:
		return sql.Errorf(cmp.Or(a, b).call, sql.Unsupported, "the same TUMBLE on both sides; or the join in a view, and windows of that view",
			"only one side of the join has windows")
	case a.call.Kind != "tumble" || b.call.Kind != "tumble" || !slices.EqualFunc(a.call.Args, b.call.Args, sql.Equal):
		return sql.Errorf(b.call, sql.Unsupported, "TUMBLE with the same intervals on both sides; or BETWEEN, to bound the time between two records",
			"a join of these windows is not supported")
	}
	second.windows, second.items = a, slices.Clone(second.items)
	for i, item := range second.items {
		second.items[i].Expr = sql.Rewrite(item.Expr, func(e sql.Expr) sql.Expr {
			if bound := b.nameOf(e); bound != "" {
				return a.find(bound).at(e)
			}
			return nil
		})
	}
	return nil
}

// using adds the equalities of USING, and returns the columns that stand for both sides.
func (j *join) using(columns []sql.Name, sides namespace) (*relation, error) {
	shared := &relation{shared: true}
	for _, name := range columns {
		var pair [2]sql.Expr
		for i := range pair {
			item, err := sides[i : i+1].find(&sql.Column{Pos: name.Pos, Path: []sql.Name{name}})
			if err != nil {
				return nil, err
			}
			pair[i] = item.Expr
		}
		j.on = both(j.on, &sql.Binary{Pos: name.Pos, Op: "=", X: pair[0], Y: pair[1]})
		e := pair[0]
		if j.typ == "right" {
			e = pair[1]
		} else if j.typ == "full" && !sql.Equal(pair[0], pair[1]) {
			for i := range pair {
				pair[i] = (&relation{present: j.sides[i].in.always()}).mention(sql.Item{Expr: pair[i]}, name.Pos).Expr
			}
			e = &sql.Call{Pos: name.Pos, Name: "coalesce", Args: pair[:]}
		}
		shared.items = append(shared.items, sql.Item{Expr: e, As: name})
	}
	return shared, nil
}

// checkLookup checks FOR SYSTEM_TIME, and makes its table the second side.
func (j *join) checkLookup() error {
	if j.sides[0].asOf != nil && j.typ == "inner" {
		j.swap()
	}
	events, table := j.sides[0], j.sides[1]
	j.lookup = table.asOf != nil
	switch {
	case events.asOf != nil || j.lookup && j.typ == "full":
		return sql.Errorf(j, sql.Unsupported, "JOIN or LEFT JOIN, with the table second", "a table's row has no time at which it lacks a record")
	case !j.lookup:
		return nil
	case !table.in.table:
		return sql.Errorf(table.asOf, sql.WrongValue, "a PRIMARY KEY in CREATE TABLE "+table.in.create.Name.Written, "FOR SYSTEM_TIME reads a table, and this is a source of events")
	case events.in.table:
		return sql.Errorf(table.asOf, sql.Unsupported, "a join without it, for the current rows of both", "FOR SYSTEM_TIME needs events, and the other side is a table")
	case j.sideOf(table.asOf) != 0:
		return sql.Errorf(table.asOf, sql.WrongValue, "the event time of "+events.as, "FOR SYSTEM_TIME names no time of the events")
	}
	return events.in.requireEventTime(table.asOf, sql.Name{Pos: table.asOf.Place(), Written: stemOf(table.asOf)})
}

// sideOf returns the side whose columns alone an expression has, or -1.
func (j *join) sideOf(e sql.Expr) int {
	return slices.IndexFunc(j.sides[:], func(s *side) bool {
		return !isConstant(e) && first(e, func(e sql.Expr) bool { return columnOf(e) != nil && columnOf(e).source != s.in }) == nil
	})
}

// lacks reports whether a row may lack the side of a column.
func (j *join) lacks(e sql.Expr) bool { return j.typ == "full" || j.typ == "left" && j.sideOf(e) != 0 }

// global reports whether records meet whatever their times are.
func (j *join) global() bool { return !j.lookup && !j.interval }

// requirePairTime checks that e is the time of a join's rows: that of the first side's record. An inner join can begin with either side.
func (s *stage) requirePairTime(e sql.Expr, name sql.Name) error {
	if err := s.settle(); err != nil {
		return err
	}
	j := s.join
	if j.interval && j.typ == "inner" && j.sideOf(e) == 1 {
		j.swap()
	}
	switch {
	case j.global():
		return sql.Errorf(name, sql.Unsupported, "a bound on the time between the two records, or FOR SYSTEM_TIME AS OF", "the rows of this join are for all time, and have no time of their own")
	case j.typ == "full":
		return sql.Errorf(name, sql.Unsupported, "JOIN or LEFT JOIN; or TUMBLE on both sides", "no column of a FULL JOIN has the time of every row")
	case j.sideOf(e) == 1:
		return sql.Errorf(name, sql.WrongValue, "the event time of "+j.sides[0].as, "%s is not the time of the join's rows", name.Written)
	}
	return j.sides[0].in.requireEventTime(e, name)
}

// writeJoin writes a stage that has a join.
func (s *stage) writeJoin(items []sql.Item) error {
	j := s.join
	named := j.sides[0] // the side whose columns name the key
	if j.lookup || columnOf(named.key[0]) == nil {
		named = j.sides[1]
	}
	names, rest := takeKey(items, named.key, j.isKey)
	for _, side := range j.sides {
		if err := side.in.addKey(names, side.key); err != nil {
			return err
		}
	}
	n := mapping(j, "join", text(j, "type", j.typ))
	if j.lookup {
		n.add(text(j.sides[1].asOf, "lookup", j.sides[1].as))
	} else if j.interval {
		n.add(list(j, "between", text(j, "", strict.FormatDuration(j.low)), text(j, "", strict.FormatDuration(j.high))))
	}
	s.node.add(n)
	return cmp.Or(s.addCondition(n, "on", "ON", j.on, j.scope), s.writeSelect(rest, j.scope))
}

// isKey reports whether an expression is a member of the key in every row, also in those that lack a side.
func (j *join) isKey(member int, e sql.Expr) bool {
	a, b := j.sides[0].key[member], j.sides[1].key[member]
	either := func(x, y sql.Expr) bool { return sql.Equal(e, &sql.Call{Name: "coalesce", Args: []sql.Expr{x, y}}) }
	plain := columnOf(a) != nil && columnOf(b) != nil && columnOf(a).field != "" && columnOf(b).field != ""
	return sql.Equal(e, a) && j.typ != "full" || sql.Equal(e, b) && j.typ == "inner" ||
		plain && (either(a, b) || either(b, a))
}

// scope is the scalar.Scope of a pair.
func (j *join) scope(e sql.Expr, want scalar.Type) (scalar.Expr, bool, error) {
	c := columnOf(e)
	if side, ok := lists.Find(j.sides[:], func(s *side) bool { return c != nil && c.source == s.in }); ok {
		return side.inPair.find(sql.Name{Text: c.name, Written: c.name}).read(e)
	}
	return j.sides[0].in.scope(e, want)
}
