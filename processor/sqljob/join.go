package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

const lookupExample = "FROM orders o JOIN rates FOR SYSTEM_TIME AS OF o.ts AS r ON o.currency = r.currency"

// join is the two sources of a stage. settle sorts its conditions.
type join struct {
	sql.Pos
	typ     string // inner, left, full, semi or anti
	sides   [2]*side
	lookup  bool
	on      sql.Expr
	settled bool
	loose   bool // it may lack a key; see keyOfKeyless
	timed   bool // a later stage goes by the time of the first side, so the sides keep their order
	// low and high bound the second side's time minus the first's, if interval is set. Both are included.
	low, high int64
	interval  bool
	ttl       int64 // the view's joinTTL
	expires   bool  // that bounds the time between its records
	freezes   bool  // as in choices

	sorting *sorting
	within  *joinRange // nil without
	nearest *nearest   // nil without
	// filtered says that the range was in WHERE after an outer join. A further stage then gives the job's rows, as it does without sorting.
	filtered bool
}

// side is one source of a join, with its own conditions.
type side struct {
	*stage
	as   string
	asOf sql.Expr
	key  []sql.Expr
	// inPair is a topic as expressions over a pair name its fields.
	inPair *source
}

// input returns what the join reads for the side. A table that is joined by other columns than its primary key is a stage of its own.
func (s *side) input() *stage { return cmp.Or(s.next, s.stage) }

// has reports whether a column is the side's.
func (s *side) has(c *column) bool { return c != nil && cmp.Or(c.source, c.fork) == s.in }

// join returns the join of two operands. open has the conditions that are tested on its rows next.
func (p *planner) join(written *sql.Join, left, right *operand, open []*conditions) (*operand, error) {
	if err := cmp.Or(p.advance(left, (*stage).reader), p.advance(right, (*stage).reader)); err != nil {
		return nil, err
	}
	operands := [2]*operand{left, right}
	keyed, loose, err := p.keyOfKeyless(written, operands, open)
	if err != nil {
		return nil, err
	}
	w, err := windowsOf(written, left, right, open)
	if err != nil {
		return nil, err
	}
	j := &join{Pos: written.Pos, typ: written.Type, loose: loose, ttl: p.joinTTL, freezes: p.choices.freezes, sorting: p.sorting}
	for i, o := range operands {
		j.sides[i], err = j.newSide(o, w)
		if err != nil {
			return nil, err
		}
	}
	b := &binder{planner: p, names: slices.Concat(left.names, right.names)}
	j.on = b.record(sql.And(keyed, written.On))
	for _, side := range j.sides {
		side.asOf = b.record(side.asOf)
		if side.versions != nil {
			j.on = sql.And(j.on, side.versions.shown)
		}
	}
	pairs, err := pairsOf(written.Using, operands)
	if err = cmp.Or(b.err, err); err != nil {
		return nil, err
	}
	for i, o := range operands {
		if sql.MayLack(j.typ, i) {
			o.names.pass(j.sides[i].orNull)
			for _, r := range o.names {
				r.mayLack = true
			}
		}
	}
	for _, r := range b.names {
		r.joined = true
		r.merged = append(r.merged, lists.Map(written.Using, func(n sql.Name) string { return n.Text })...)
	}
	if pairs != nil {
		b.names = slices.Insert(b.names, 0, j.using(written.Using, pairs))
	}
	if j.typ == "right" {
		j.typ = "left"
		j.swap()
	}
	s := &stage{Pos: j.Pos, join: j, windows: w}
	return &operand{from: &sql.From{Name: sql.Name{Pos: j.Pos}}, names: b.names, rows: s}, j.checkLookup()
}

// newSide makes an operand a side of the join, whose rows are in the windows w.
func (j *join) newSide(o *operand, w *windowing) (_ *side, err error) {
	var taken []string
	if j.sides[0] != nil {
		taken = []string{j.sides[0].as}
	}
	s := o.rows
	side := &side{stage: s, as: freeName(plainName(cmp.Or(o.from.As.Text, o.from.Name.Text, s.kind())), taken), asOf: o.from.AsOf}
	move := func(e sql.Expr) sql.Expr { return s.windows.as(w, e) }
	if s.readsTopic() {
		side.inPair, err = newSource(s.in.create, false, side.as)
	} else {
		side.stage, move = s.fork(w)
	}
	o.names.move(move)
	return side, err
}

// orNull is the passage into an outer join whose rows may lack the side. The join makes its fields null there. What is computed from them
// must be null too.
func (s *side) orNull(e sql.Expr, at sql.Pos, asValue bool) sql.Expr {
	c := columnOf(e)
	computed := c == nil || (c.source != nil && c.field == "")
	if before := s.in.before; before != nil && before.ranking != nil && c != nil {
		computed = c.original() == before.ranking.place
	}
	if computed || (asValue && isWindow(e)) {
		return &sql.Case{Pos: at, When: []sql.Expr{isNotNull(s.in.always().at(at))}, Then: []sql.Expr{e}}
	}
	return e
}

// always returns a column that has a value in each record.
func (s *source) always() *column {
	if before := s.before; before != nil {
		c, _ := before.newColumn(&before.next.in.columns, truthAt(before), "present") // a constant has its type, and the job's parser counts columns
		return s.copyOf(c, before)
	}
	if s.table || s.time == recordTime || s.computedTime != nil { // a file has no timestamps, and a table's row may lack its time
		return s.find(sql.Name{Written: "$partition"})
	}
	return s.find(sql.Name{Written: s.time})
}

func (j *join) swap() {
	j.sides[0], j.sides[1] = j.sides[1], j.sides[0]
	j.low, j.high = -j.high, -j.low
}

// windowsOf returns the windows that the rows of a join are in, or nil: the bounds of a side's windows are then values like others.
func windowsOf(j *sql.Join, left, right *operand, open []*conditions) (*windowing, error) {
	a, b := left.rows.windows, right.rows.windows
	if sql.HasPart(j.On, isNearestOf) && !left.rows.cuts() {
		return nil, nil
	}
	if sql.HasPart(j.On, isNearestOf) {
		return nil, orAsColumns(sql.Errorf(a.call, sql.Unsupported, "the join in a view, and windows of that view", "the nearest row for records in windows is not supported"), a)
	}
	if left.rows.cuts() || right.rows.cuts() {
		switch {
		case a == nil || b == nil:
			return nil, orAsColumns(sql.Errorf(cmp.Or(a, b).call, sql.Unsupported, "the same TUMBLE on both sides; or the join in a view, and windows of that view",
				"only one side of the join has windows"), a, b)
		case a.call.Kind != "tumble" || !a.same(b):
			return nil, orAsColumns(sql.Errorf(b.call, sql.Unsupported, "TUMBLE with the same intervals on both sides; or BETWEEN, to bound the time between two records",
				"a join of these windows is not supported"), a, b)
		case left.rows.cuts():
			return a, nil
		}
		return b, nil
	}
	w := cmp.Or(a, b)
	lookup := left.from.AsOf != nil || right.from.AsOf != nil
	if (lookup && w != nil && w.call.Kind != "session") || (a.same(b) && equatesWindows(j, left, right, open)) {
		kept := newWindowing(w.call, w.typ)
		kept.moves = w.moves
		return kept, nil
	}
	return nil, nil
}

// equatesWindows reports whether a join's conditions let only rows of one window meet.
func equatesWindows(j *sql.Join, left, right *operand, open []*conditions) bool {
	all := []*conditions{newConditions(j.On, slices.Concat(left.names, right.names))}
	if j.Type == "inner" {
		all = append(all, open...)
	}
	pairs, _ := pairsOf(j.Using, [2]*operand{left, right}) // the join reports an unknown name
	for _, names := range equalities(all, left, right) {
		pairs = append(pairs, [2]sql.Expr{left.names.value(names[0]), right.names.value(names[1])})
	}
	return slices.ContainsFunc(pairs, func(pair [2]sql.Expr) bool {
		_, apart := left.rows.windows.apart(pair[:1])
		return apart && left.rows.windows.nameOf(pair[0]) == right.rows.windows.nameOf(pair[1])
	})
}

// pairsOf returns the columns of both sides for each name of USING.
func pairsOf(using []sql.Name, sides [2]*operand) (pairs [][2]sql.Expr, _ error) {
	for _, name := range using {
		var pair [2]sql.Expr
		for i, side := range sides {
			item, err := side.names.find(&sql.Column{Pos: name.Pos, Path: []sql.Name{name}})
			if err != nil {
				return nil, err
			}
			pair[i] = item.Expr
		}
		pairs = append(pairs, pair)
	}
	return pairs, nil
}

// using adds the equalities of USING, and returns the columns that stand for both sides.
func (j *join) using(names []sql.Name, pairs [][2]sql.Expr) *relation {
	shared := new(relation)
	for n, pair := range pairs {
		at := names[n].Pos
		j.on = sql.And(j.on, &sql.Binary{Pos: at, Op: "=", X: pair[0], Y: pair[1]})
		e := pair[0]
		if j.typ == "right" {
			e = pair[1]
		} else if j.typ == "full" && !sql.Equal(pair[0], pair[1]) {
			e = &sql.Call{Pos: at, Name: "coalesce", Args: []sql.Expr{j.sides[0].orNull(pair[0], at, false), j.sides[1].orNull(pair[1], at, false)}}
		}
		shared.items = append(shared.items, sql.Item{Expr: e, As: names[n]})
	}
	return shared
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
	case table.in.before != nil:
		return sql.Errorf(table.asOf, sql.Unsupported, versionedExample, "FOR SYSTEM_TIME reads rows that have no history")
	case !table.in.table:
		return sql.Errorf(table.asOf, sql.WrongValue, "a PRIMARY KEY in CREATE TABLE "+table.in.create.Name.Written, "FOR SYSTEM_TIME reads a table, and this is a source of events")
	case events.in.table:
		return sql.Errorf(table.asOf, sql.Unsupported, "a join without it, for the current rows of both", "FOR SYSTEM_TIME needs events, and the other side is a table")
	case events.windows.nameOf(table.asOf) == windowTime:
		return nil
	case events.windows != nil:
		return sql.Errorf(table.asOf, sql.WrongValue, "window_time, the last millisecond of a row's window", "FOR SYSTEM_TIME names no time of these rows")
	case j.sideOf(table.asOf) != 0:
		return sql.Errorf(table.asOf, sql.WrongValue, "the event time of "+events.as, "FOR SYSTEM_TIME names no time of the events")
	}
	return events.in.requireEventTime(table.asOf, sql.Name{Pos: table.asOf.Place(), Written: stemOf(table.asOf)})
}

// sideOf returns the side whose columns alone an expression has, or -1.
func (j *join) sideOf(e sql.Expr) int {
	return slices.IndexFunc(j.sides[:], func(s *side) bool {
		return !isConstant(e) && first(e, func(e sql.Expr) bool { return columnOf(e) != nil && !s.has(columnOf(e)) }) == nil
	})
}

// lacks reports whether a row may lack the side of a column.
func (j *join) lacks(e sql.Expr) bool { return j.typ == "full" || j.typ == "left" && j.sideOf(e) != 0 }

// fed reports whether a side is the rows of a stage.
func (j *join) fed() bool { return j.sides[0].in.before != nil || j.sides[1].in.before != nil }

// global reports whether records meet whatever their times are.
func (j *join) global() bool { return !j.lookup && !j.interval }

// requirePairTime checks that e is the time of a join's rows: that of the first side's record. An inner join can begin with either side.
func (s *stage) requirePairTime(e sql.Expr, name sql.Name) error {
	if err := s.settle(); err != nil {
		return err
	}
	j := s.join
	if j.interval && j.typ == "inner" && !j.timed && j.sideOf(e) == 1 && (!j.fed() || j.sides[1].in.isTime(e)) {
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
	err := j.sides[0].in.requireEventTime(e, name)
	j.timed = j.timed || err == nil
	return err
}

// useOwn marks the columns that decide which pairs there are. A table with a stage of its own then hands on all that is used of it.
func (j *join) useOwn() error {
	use(j.on)
	for _, side := range j.sides {
		for _, e := range side.key {
			use(e)
		}
		if side.next == nil {
			continue
		}
		metadata := lists.Map(lists.SortedKeys(side.in.metadata), func(name string) *column { return side.in.metadata[name] })
		for _, c := range lists.Filter(slices.Concat(side.in.columns, metadata), func(c *column) bool { return c != nil && c.used }) {
			handed, err := side.handOn(c.at(side), "")
			if err != nil {
				return err
			}
			use(handed)
		}
	}
	return nil
}

// inInput returns a used expression of the side as the join's source has it.
func (s *side) inInput(e sql.Expr) sql.Expr {
	if s.next != nil {
		e, _ = s.handOn(e, "") // useOwn has made its columns
	}
	return e
}

// writeJoin writes a stage that has a join.
func (s *stage) writeJoin(items []sql.Item) error {
	j := s.join
	named := j.sides[0] // the side whose columns name the key
	if j.lookup || (named.key != nil && columnOf(named.key[0]) == nil) {
		named = j.sides[1]
	}
	names, rest := s.takeKey(items, named.key, j.isKey)
	for _, side := range j.sides {
		in := side.input().in
		in.node.add(text(side, "as", side.as))
		if err := in.addKey(names, lists.Map(side.key, side.inInput)); err != nil {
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
	on, err := s.addRange(n)
	return cmp.Or(err, s.addCondition(n, "on", "ON", on, j.scope), s.writeSelect(s.node, rest, j.scope))
}

// isKey reports whether an expression is a member of the key in every row, also in those that lack a side.
func (j *join) isKey(member int, e sql.Expr) bool {
	a, b := j.sides[0].key[member], j.sides[1].key[member]
	if c := columnOf(e); c != nil && j.fed() && !scalar.OfKey(c.Expr).Equal(c.Expr) { // a key would lose its type
		return false
	}
	either := func(x, y sql.Expr) bool { return sql.Equal(e, &sql.Call{Name: "coalesce", Args: []sql.Expr{x, y}}) }
	plain := columnOf(a) != nil && columnOf(b) != nil && columnOf(a).field != "" && columnOf(b).field != ""
	return sql.Equal(e, a) && j.typ != "full" || sql.Equal(e, b) && j.typ == "inner" ||
		plain && (either(a, b) || either(b, a))
}

// scope is the scalar.Scope of a pair.
func (j *join) scope(e sql.Expr, want sqltype.Type) (scalar.Expr, bool, error) {
	c := columnOf(e)
	switch side, ok := lists.Find(j.sides[:], func(s *side) bool { return s.has(c) }); {
	case !ok:
		return j.sides[0].in.scope(e, want)
	case side.input().readsTopic() && c.derived && !c.needsLayout:
		return c.Under(side.as), true, nil
	case side.input().readsTopic():
		return side.inPair.find(sql.Name{Text: c.name, Written: c.name}).read(e)
	default:
		return columnOf(side.inInput(e)).Under(side.as), true, nil
	}
}
