package logical

import (
	"cmp"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Properties say what is known of the rows of a node. What they leave out may still be true.
type Properties struct {
	// Keys has sets of columns in which no two rows agree. An empty one says that there is at most one row.
	Keys [][]*Column
	// Updating says that rows change or vanish as a rule, and are never final. Otherwise they are append-only.
	Updating bool
	// Waits says that an append-only row is final once the watermark has passed it. Otherwise it is final at once.
	Waits bool
	// Global says that the rows are kept for all time. Otherwise each lies in a window or a slice of time, and may be deleted with that.
	Global bool
	// Window has the windows that the rows are in, or is nil.
	Window *Window
	// Ungrouped says that no node has grouped or joined the rows by those windows yet. Such rows can't be stored.
	Ungrouped bool
	// Records is the scan whose records the rows still are, if they have only been filtered, computed and taken apart.
	Records *Scan
	// Exploded says that such a record may have become several rows.
	Exploded bool

	facts map[*Column]Fact
	// filtersBounds says that a condition has read the bounds of ungrouped rows.
	filtersBounds bool
}

// Fact is what is known of one column.
type Fact struct {
	NotNull bool
	// Field is the field of a source whose values the column has as they are, or nil.
	Field *Field
	// Timed says that the column is the row's event time plus Offset milliseconds. The watermark bounds that time.
	Timed  bool
	Offset int64
	// Bound is the name of the bound of Properties.Window that the column is, or "".
	Bound string

	rises rise
	// fine says that the column is a time that may have microseconds.
	fine bool
	// ofBounds and ofOthers say whether the column is computed from the bounds of Properties.Window, and from anything else.
	ofBounds, ofOthers bool
	// computedBy has the windows whose bound the column is, if those are columns like others.
	computedBy *Window
	// fixed says that all rows have the same value.
	fixed bool
	// class stands for all columns that determine each other, or is nil if the column has no such others.
	class *Column
}

// rise says how a column follows the event time.
type rise uint8

const (
	risesNot    rise = iota
	risesInTurn      // it sorts rows as their time does
	risesEvenly      // it also keeps their distances
)

// IsEventTime reports whether the column is the event time of its rows.
func (f Fact) IsEventTime() bool { return f.Timed && f.Offset == 0 }

// Fact returns what is known of an expression over the rows.
func (p *Properties) Fact(e sql.Expr) (f Fact) {
	if c := ColumnOf(e); c != nil {
		f = p.facts[c]
		f.ofOthers = f.ofOthers || (!f.ofBounds && c.Constant == nil)
		return f
	}
	for _, c := range ColumnsIn(e) {
		part := p.Fact(c.At(e))
		f.ofBounds, f.ofOthers = f.ofBounds || part.ofBounds, f.ofOthers || part.ofOthers
	}
	switch e := e.(type) {
	case *sql.Literal:
		f.NotNull, f.fixed = e.Kind != sql.Null, true
	case *sql.Call:
		f.NotNull = e.Name == "count" || (e.Name == "coalesce" && slices.ContainsFunc(e.Args, func(arg sql.Expr) bool { return p.Fact(arg).NotNull }))
		if e.Name == "coalesce" && len(e.Args) > 0 && p.areOneBound(e.Args) {
			return p.Fact(e.Args[0])
		}
	}
	return f
}

// areOneBound reports whether some expressions are the same bound of the rows' window, as those of the sides of a join are.
func (p *Properties) areOneBound(list []sql.Expr) bool {
	bound := p.facts[ColumnOf(list[0])].Bound
	return bound != "" && lists.All(list, func(e sql.Expr) bool { return p.facts[ColumnOf(e)].Bound == bound })
}

// IsUnique reports whether no two rows can agree in some columns. With none, that says that there is at most one row.
func (p *Properties) IsUnique(columns ...*Column) bool {
	classes := lists.Map(columns, p.classOf)
	return slices.ContainsFunc(p.Keys, func(key []*Column) bool {
		return lists.All(key, func(c *Column) bool { return p.facts[c].fixed || slices.Contains(classes, p.classOf(c)) })
	})
}

// AreOneKey reports whether two sets of columns determine each other, as the start and the end of a tumbling window do.
func (p *Properties) AreOneKey(a, b []*Column) bool {
	covers := func(a, b []*Column) bool {
		classes := lists.Map(a, p.classOf)
		return lists.All(b, func(c *Column) bool { return slices.Contains(classes, p.classOf(c)) })
	}
	return covers(a, b) && covers(b, a)
}

func (p *Properties) classOf(c *Column) *Column { return cmp.Or(p.facts[c].class, c) }

// maxKeys bounds the keys that are kept of a node, since each join may multiply them.
const maxKeys = 8

// addKey adds a key without the columns that its others determine, unless a known key is part of it.
func (p *Properties) addKey(columns []*Column) {
	key := []*Column{}
	for _, c := range columns {
		if !p.facts[c].fixed && !slices.ContainsFunc(key, func(other *Column) bool { return p.classOf(other) == p.classOf(c) }) {
			key = append(key, c)
		}
	}
	if len(p.Keys) < maxKeys && !p.IsUnique(key...) {
		p.Keys = append(p.Keys, key)
	}
}

// unknown returns the properties of rows of which nothing is known.
func unknown() *Properties { return &Properties{Global: true, facts: map[*Column]Fact{}} }

func (p *Properties) clone() *Properties {
	other := *p
	other.Keys, other.facts = slices.Clone(p.Keys), maps.Clone(p.facts)
	return &other
}

// update changes the fact of a column.
func (p *Properties) update(c *Column, change func(*Fact)) {
	f := p.facts[c]
	change(&f)
	p.facts[c] = f
}

func (p *Properties) updateAll(change func(*Fact)) {
	for c := range p.facts {
		p.update(c, change)
	}
}

// assume adds what follows from a condition that is true of all rows.
func (p *Properties) assume(condition sql.Expr) {
	for _, e := range sql.Conjuncts(condition) {
		if not, ok := e.(*sql.Unary); ok && not.Op == "NOT" {
			if test, ok := not.X.(*sql.Unary); ok && test.Op == "IS NULL" && IsColumn(test.X) {
				p.update(ColumnOf(test.X), func(f *Fact) { f.NotNull = true })
			}
		}
		if x, y, ok := sql.Equality(e); ok {
			p.equate(x, y)
			p.equate(y, x)
		}
	}
	keys := p.Keys
	p.Keys = nil
	for _, key := range keys {
		p.addKey(key)
	}
}

// equate notes that x equals y in all rows.
func (p *Properties) equate(x, y sql.Expr) {
	a, b := ColumnOf(x), ColumnOf(y)
	switch {
	case a == nil:
	case isLiteral(y) || (b != nil && p.facts[b].fixed && a.Type.Kind == b.Type.Kind):
		p.update(a, func(f *Fact) { f.fixed = true })
	case b != nil && a.Type.Kind == b.Type.Kind: // a conversion may give two values the same result
		p.unite(a, b)
	}
}

func isLiteral(e sql.Expr) bool {
	if cast, ok := e.(*sql.Cast); ok {
		e = cast.X
	}
	_, ok := e.(*sql.Literal)
	return ok
}

// unite notes that two columns determine each other.
func (p *Properties) unite(a, b *Column) {
	to, from := p.classOf(a), p.classOf(b)
	p.update(b, func(f *Fact) { f.class = to })
	p.update(from, func(f *Fact) { f.class = to })
	p.updateAll(func(f *Fact) {
		if f.class == from {
			f.class = to
		}
	})
}

// project returns the properties of rows that have only some items, which are computed from each row.
func (p *Properties) project(items []Item) *Properties {
	out := *p
	out.Keys, out.facts = nil, map[*Column]Fact{}
	kept := map[*Column]*Column{} // the first item of each class
	for _, item := range items {
		f := p.Fact(item.Expr)
		f.class = nil
		if c := ColumnOf(item.Expr); c != nil {
			f.class = cmp.Or(kept[p.classOf(c)], item.Column)
			kept[p.classOf(c)] = f.class
		}
		out.facts[item.Column] = f
	}
	for _, key := range p.Keys {
		if own := lists.Map(key, func(c *Column) *Column { return kept[p.classOf(c)] }); !slices.Contains(own, nil) {
			out.addKey(own)
		}
	}
	return &out
}

// stored makes the properties those of rows that a node has kept, and that are no longer a source's own.
func (p *Properties) stored() { p.Records, p.Ungrouped, p.filtersBounds = nil, false, false }

// leaveWindows makes the bounds of the rows' windows values like others.
func (p *Properties) leaveWindows() {
	p.Window = nil
	p.updateAll(func(f *Fact) { f.Bound, f.ofBounds = "", false })
}

// keepTimes takes the event time from all columns whose facts don't match.
func (p *Properties) keepTimes(matches func(Fact) bool) {
	p.updateAll(func(f *Fact) {
		if !matches(*f) {
			f.Timed, f.Offset, f.rises = false, 0, risesNot
		}
	})
}

func isBound(f Fact) bool { return f.Bound != "" }
func none(Fact) bool      { return false }

// groupBy makes the properties those of groups. Each stays in its window if the keys tell windows apart, and is otherwise for all time.
func (p *Properties) groupBy(keys []sql.Expr) {
	if p.TellsWindowsApart(keys) && (p.Ungrouped || p.Window.Call.Kind != Session) {
		p.keepTimes(isBound)
		p.Waits = true
	} else {
		p.leaveWindows()
		p.keepTimes(none)
		p.Global = true
	}
	p.stored()
}

// TellsWindowsApart reports whether rows that agree in some expressions are in one window.
func (p *Properties) TellsWindowsApart(list []sql.Expr) bool {
	return slices.ContainsFunc(list, func(e sql.Expr) bool {
		bound := p.Fact(e).Bound
		return bound != "" && (bound != WindowStart || p.Window.Call.Kind != Cumulate) // cumulative windows share their start
	})
}

// readsBounds reports whether any of some expressions depends on the bounds of the rows' windows.
func (p *Properties) readsBounds(list ...sql.Expr) bool {
	return slices.ContainsFunc(list, func(e sql.Expr) bool { return p.Fact(e).ofBounds })
}

// mixesBounds reports whether any of some expressions depends on both those bounds and other columns.
func (p *Properties) mixesBounds(list []sql.Expr) bool {
	return slices.ContainsFunc(list, func(e sql.Expr) bool { return p.Fact(e).ofBounds && p.Fact(e).ofOthers })
}

// Deriver derives the properties of a plan's nodes, from the scans upwards. It keeps its answers, so the plan must not change.
type Deriver struct {
	Timing
	// InQuery says that the plan is that of a query, for which the clock stands still.
	InQuery bool
	known   map[Node]*Properties
}

// Of returns the properties of a node, which the caller must not change.
func (d *Deriver) Of(n Node) *Properties {
	if d.known == nil {
		d.known = map[Node]*Properties{}
	}
	if d.known[n] == nil {
		d.known[n] = n.derive(d)
	}
	return d.known[n]
}

// read returns a copy of the properties of an input, as some expressions see it. If those read the clock, rows change as time passes.
func (d *Deriver) read(input Node, by ...sql.Expr) *Properties {
	p := d.Of(input).clone()
	if ReadsClock(by...) && !d.InQuery {
		p.leaveWindows()
		p.keepTimes(none)
		p.stored()
		p.Updating, p.Global = true, true
	}
	return p
}
