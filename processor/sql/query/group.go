package query

import (
	"cmp"
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// grouping makes a row of each group: its keys, the number of its set, then its aggregates.
type grouping struct {
	*level
	keys       []*term
	sets       [][]int // indexes of keys
	aggregates []*aggregation
	alone      []sql.Expr // the whole entries of the statement's select list and ORDER BY
}

// ofGroups stands for the origins of a group's values.
const ofGroups = ^outside

func isAggregate(e sql.Expr) bool {
	c, ok := e.(*sql.Call)
	return ok && c.Over == nil && (scalar.IsAggregate(c) || gatherers[c.Name].finish != nil)
}

func isGrouping(e sql.Expr) bool {
	c, ok := e.(*sql.Call)
	return ok && c.Name == "grouping"
}

// group translates GROUP BY.
func (p *selection) group(n *logical.Aggregate) (*grouping, error) {
	g := &grouping{level: p.level}
	if n == outermost(p.plan) {
		g.alone = p.items
	}
	keys, err := each(n.Keys, func(e sql.Expr) (int, error) {
		key, err := p.rows().result(e)
		if err == nil {
			key, err = p.asKey(key)
		}
		if err != nil {
			return 0, err
		}
		if g.keyOf(key.Expr) < 0 {
			g.keys = append(g.keys, key)
		}
		return g.keyOf(key.Expr), nil
	})
	if err != nil {
		return nil, err
	}
	for _, set := range n.Sets {
		g.sets = append(g.sets, lists.Map(set, func(i int) int { return keys[i] }))
	}
	if g.sets == nil {
		g.sets = [][]int{keys}
	}
	for _, d := range p.dependencies {
		if err := g.addDependents(d); err != nil {
			return nil, err
		}
	}
	return g, nil
}

// outermost returns the node that groups the rows of a plan's own SELECT, or nil.
func outermost(plan logical.Node) *logical.Aggregate {
	switch n := plan.(type) {
	case *logical.Aggregate:
		if !n.Distinct {
			return n
		}
	case *logical.Sort:
	default:
		return nil
	}
	return outermost(logical.Inputs(plan)[0])
}

// dependency says that rows which agree in some slots agree in others too, as with a primary key or the bounds of a window.
type dependency struct{ from, to []*slot }

// addDependents adds the slots that depend on the keys of all sets to those. The groups stay the same, and the query can select the slots.
func (g *grouping) addDependents(d dependency) error {
	for _, set := range g.sets {
		if !lists.All(d.from, func(s *slot) bool { return g.hasKey(set, s) }) {
			return nil
		}
	}
	for _, s := range d.to {
		key, err := g.rows().result(s.reader.At(g.sel))
		if err != nil {
			return err
		}
		if g.keyOf(key.Expr) >= 0 {
			continue
		}
		g.keys = append(g.keys, key)
		for i := range g.sets {
			g.sets[i] = append(g.sets[i], len(g.keys)-1)
		}
	}
	return nil
}

// hasKey reports whether a set groups by a slot. window_time counts as its window_end.
func (g *grouping) hasKey(set []int, s *slot) bool {
	forms := []sql.Expr{s.reader.At(g.sel)}
	if s.Name == windowEnd {
		forms = append(forms, logical.LastMillisecond(forms[0]))
	}
	return slices.ContainsFunc(forms, func(e sql.Expr) bool {
		x, err := g.rows().translate(e, sqltype.Type{})
		return err == nil && slices.Contains(set, g.keyOf(x))
	})
}

// keyOf returns the index of a key, or -1. Translations are compared, so that t.a is a.
func (g *grouping) keyOf(x scalar.Expr) int {
	return slices.IndexFunc(g.keys, func(key *term) bool { return key.Equal(x) })
}

func (g *grouping) width() int { return len(g.keys) + 1 + len(g.aggregates) }

// answer translates keys and aggregates, and refuses other columns.
func (g *grouping) answer(e sql.Expr) (x scalar.Expr, ok bool, err error) {
	switch {
	case isAggregate(e):
		x, err = g.rows().aggregate(e.(*sql.Call), slices.Contains(g.alone, e), g.add)
		return x, true, err
	case isGrouping(e):
		x, err = g.leftOut(e.(*sql.Call))
		return x, true, err
	case slices.ContainsFunc(g.keys, func(key *term) bool { return key.at == e }) && (len(g.sets) > 1 || !isUntyped(e)):
	case !logical.HasPart(e, logical.IsColumn) || logical.HasPart(e, isAggregate) || logical.HasPart(e, is[*sql.Subquery]):
		return x, false, nil
	}
	x, err = g.rows().translate(e, sqltype.Type{}) // what fails here fails again in one of its parts, or is no key
	if i := g.keyOf(x); i >= 0 && err == nil {
		if x.Type.Kind == sqltype.Unknown { // a cast may change the type, and not the translation
			x.Type = g.keys[i].Type
		}
		return g.field(ofGroup, i, x.Type, ofGroups), true, nil
	}
	if g.slotOf(e) == nil {
		return x, false, nil
	}
	name := cmp.Or(logical.ColumnOf(e).Name.Text, g.slotOf(e).Name)
	return x, true, sql.Errorf(e, sql.WrongGrouping, "GROUP BY "+name+", or an aggregate such as max("+name+")",
		"column %q must appear in the GROUP BY clause or be used in an aggregate function", name)
}

// add adds an aggregate unless the query has it already, and returns its field.
func (g *grouping) add(a *aggregation) (scalar.Expr, error) {
	if needsOf(a.args) == outside {
		return scalar.Expr{}, sql.Errorf(a.at, sql.Unsupported, "it in a subquery after FROM, or in WITH", "an aggregate of an outer query is not supported in a subquery")
	}
	i := slices.IndexFunc(g.aggregates, func(other *aggregation) bool { return other.id == a.id })
	if i < 0 {
		i = len(g.aggregates)
		g.aggregates = append(g.aggregates, a)
	}
	if i == crdt.MaxColumns {
		return scalar.Expr{}, sql.Errorf(a.at, sql.TooComplex, "", "the query has more than %d aggregates", crdt.MaxColumns)
	}
	return g.field(ofGroup, len(g.keys)+1+i, a.gives, ofGroups), nil
}

// maxGroupingArguments is PostgreSQL's limit.
const maxGroupingArguments = 31

// leftOut translates grouping(a, b), which has a bit for each key that the row's set lacks.
func (g *grouping) leftOut(c *sql.Call) (scalar.Expr, error) {
	args, err := g.rows().results(c.Args)
	if err != nil {
		return scalar.Expr{}, err
	}
	keys := lists.Map(args, func(t *term) int { return g.keyOf(t.Expr) })
	if len(keys) == 0 || len(keys) > maxGroupingArguments || slices.Contains(keys, -1) {
		return scalar.Expr{}, sql.Errorf(c, sql.WrongGrouping, "", "grouping takes 1 to %d expressions of GROUP BY", maxGroupingArguments)
	}
	return g.compute(c.Name+idOf(args), scalar.Integer, ofGroups, func(row []crdt.Value) (crdt.Value, error) {
		var bits int64
		for _, key := range keys {
			bits <<= 1
			if !slices.Contains(g.sets[row[len(g.keys)].Int()], key) {
				bits |= 1
			}
		}
		return crdt.Int(bits), nil
	}), nil
}

// group is what is known of one group so far.
type group struct {
	keys     []crdt.Value
	set      int
	cell     *crdt.Cell
	gathered []gathering // one for each aggregate; nil until one gathers
}

// groupBytes is about what a group takes beside its values and its cell.
const groupBytes = int(unsafe.Sizeof(group{})) + entryBytes

// groups is the step that gathers rows into groups.
type groups struct {
	*grouping
	next   step
	memory *memory
	schema crdt.Schema
	index  map[string]int
	all    []group // in the order of their first rows
	order  crdt.Order

	row []crdt.Value
	id  []byte
}

func newGroups(g *grouping, m *memory, next step) *groups {
	s := &groups{grouping: g, next: next, memory: m, index: map[string]int{}, row: make([]crdt.Value, g.width())}
	s.order.Source = &crdt.Source{}
	for _, a := range g.aggregates {
		s.schema.Ops = append(s.schema.Ops, a.op)
		s.schema.Params = append(s.schema.Params, a.param)
	}
	return s
}

func (s *groups) add(row []crdt.Value) error {
	taken, err := s.memory.evalAll(s.row, s.keys, row)
	defer s.memory.give(taken)
	s.order.Offset++
	for set := 0; set < len(s.sets) && err == nil; set++ {
		var g *group
		if g, err = s.groupOf(set); err == nil {
			err = s.addTo(g, row)
		}
	}
	return err
}

// groupOf returns the group of a set for the keys in s.row.
func (s *groups) groupOf(set int) (*group, error) {
	s.id = binary.AppendUvarint(s.id[:0], uint64(set))
	for _, key := range s.sets[set] {
		s.id = s.row[key].AppendKey(s.id)
	}
	if i, ok := s.index[string(s.id)]; ok {
		return &s.all[i], s.tick()
	}
	g := group{keys: make([]crdt.Value, len(s.keys)), set: set, cell: crdt.NewCell(&s.schema)}
	for _, key := range s.sets[set] {
		g.keys[key] = s.row[key].Clone()
	}
	s.index[string(s.id)] = len(s.all)
	s.all = append(s.all, g)
	return &s.all[len(s.all)-1], s.memory.take(g.size() + len(s.id))
}

func (s *groups) addTo(g *group, row []crdt.Value) error {
	before := g.cell.Size()
	for col, a := range s.aggregates {
		if a.finish != nil {
			if err := s.gather(g, col, row); err != nil {
				return err
			}
			continue
		}
		v, err := a.value(row)
		if err != nil {
			return err
		}
		g.cell.Add(col, v, s.order)
		if len(v.Text()) >= largeValue { // a thousand such values must not all come before they are counted
			size := g.cell.Size()
			if err := s.memory.take(size - before); err != nil {
				return err
			}
			before = size
		}
	}
	return s.memory.take(g.cell.Size() - before)
}

func (s *groups) gather(g *group, col int, row []crdt.Value) error {
	if g.gathered == nil {
		g.gathered = make([]gathering, len(s.aggregates))
		if err := s.memory.take(len(g.gathered) * int(unsafe.Sizeof(gathering{}))); err != nil {
			return err
		}
	}
	return g.gathered[col].add(s.aggregates[col], row, s.memory)
}

func (g group) size() int { return groupBytes + sizeOf(g.keys) + g.cell.Size() }

func (s *groups) end() error {
	for set, keys := range s.sets {
		if len(keys) == 0 { // aggregates of no rows have a row too
			if _, err := s.groupOf(set); err != nil {
				return err
			}
		}
	}
	for i, g := range s.all {
		if err := s.fill(g); err != nil {
			return err
		}
		s.all[i] = group{}
		s.memory.give(g.size() - groupBytes) // so that sorting can have it
		if err := s.next.add(s.row); err != nil {
			return err
		}
	}
	return s.next.end()
}

// fill makes the row of a group.
func (s *groups) fill(g group) (err error) {
	copy(s.row, g.keys)
	s.row[len(s.keys)] = crdt.Int(int64(g.set))
	results := s.row[len(s.keys)+1:]
	for col, a := range s.aggregates {
		if a.finish != nil && g.gathered != nil {
			results[col], err = s.finish(a, g.gathered[col].rows)
		} else if results[col], err = a.resultOf(g.cell, col); err == nil {
			results[col], err = conform(a.at, results[col], a.gives)
		}
		if err != nil {
			return err
		}
	}
	return s.tick()
}
