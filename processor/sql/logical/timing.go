package logical

import (
	"maps"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// Timing has the choices about event time that hold for a whole plan. The zero Timing takes all sources and windows as they are written.
type Timing struct {
	// KeepsEventTime says that rows keep their event time through deduplication, and through OVER with any frame. That gives a job other
	// stages, and its rows other keys, so it is only chosen where something needs it.
	KeepsEventTime bool
	// EventTimes has the field that a source goes by in place of the one that it declares.
	EventTimes map[*Table]EventTime
	// AsColumns has the windows whose bounds are computed columns. No watermark closes them.
	AsColumns map[*Window]bool
}

// EventTime is a field that its source goes by, for the sake of the expression at a place.
type EventTime struct {
	*Field
	For sql.Pos
}

// EventTimeOf returns the Origin of the fields that a table goes by.
func (t Timing) EventTimeOf(table *Table) string {
	if chosen := t.EventTimes[table]; chosen.Field != nil {
		return chosen.Origin
	}
	return table.EventTime
}

// need is what a node asks of the time of one input.
type need struct {
	input Node // nil if it asks nothing
	time  sql.Expr
	level level
	met   func(*Properties) bool
}

// level says what a node does if its need is not met.
type level uint8

const (
	optional  level = iota // windows become columns
	preferred              // window functions sort their rows
	required               // the query is rejected
)

// timed is a node that goes by the event time of an input.
type timed interface{ need(*Deriver) need }

// windowed is a node that may read rows whose windows are still ungrouped. All others read their bounds as columns.
type windowed interface{ takesWindows(*Deriver) bool }

// Keeping says whether a plan's rows keep their event time, as in Timing.
type Keeping uint8

// The values of Keeping.
const (
	KeepWhereNeeded Keeping = iota
	KeepAlways
	KeepNever
)

// ChooseTiming returns the Deriver for the timing that meets the needs of a plan's nodes with the fewest changes. One OVER that sorts makes
// the rows updating, so nothing is then changed for the sake of the others.
func ChooseTiming(root Node, keeping Keeping) *Deriver {
	c := chooser{root: root, nodes: Nodes(root), keeping: keeping}
	if d, met := c.meet(preferred); met {
		return d
	}
	d, _ := c.meet(required)
	return d
}

type chooser struct {
	root    Node
	nodes   []Node
	keeping Keeping
}

// meet makes the changes that the needs from a level on call for, and reports whether all those are met. A need only depends on the nodes
// below it, so one sweep suffices.
func (c *chooser) meet(from level) (_ *Deriver, all bool) {
	d, all := c.derive(Timing{KeepsEventTime: c.keeping == KeepAlways}), true
	for _, n := range c.nodes {
		node, ok := n.(timed)
		if !ok {
			continue
		}
		need := node.need(d)
		if need.input == nil || need.level < from || need.met(d.Of(need.input)) {
			continue
		}
		better, ok := lists.Find(lists.Map(c.remedies(d, need), c.derive), func(d *Deriver) bool { return need.met(d.Of(need.input)) })
		if ok {
			d = better
		}
		all = all && ok
	}
	return d, all
}

// remedies returns the timings that may meet a need, the least change first.
func (c *chooser) remedies(d *Deriver, n need) (list []Timing) {
	keeps := []bool{d.KeepsEventTime}
	if !d.KeepsEventTime && c.keeping == KeepWhereNeeded {
		keeps = append(keeps, true)
		list = append(list, Timing{KeepsEventTime: true, EventTimes: d.EventTimes})
	}
	rows := d.Of(n.input)
	time := n.time
	needsNulls := n.level == preferred             // OVER has the rows that lack their time, while they are in no window
	if w := rows.Fact(time).computedBy; w != nil { // with an event time those windows would give their rows one
		rows, time, needsNulls = d.Of(w.Input), w.Time, false
	}
	f := rows.Fact(time).Field
	if f == nil || !f.mayBeEventTime() || d.EventTimes[f.Table].Field != nil || (rows.Records == nil && n.level != required) {
		return list
	}
	if needsNulls && f.Table.KeepsUntimed && !f.NotNull && f.Origin != LogTime {
		return list
	}
	times := map[*Table]EventTime{f.Table: {f, time.Place()}}
	maps.Copy(times, d.EventTimes)
	for _, keep := range keeps {
		list = append(list, Timing{KeepsEventTime: keep, EventTimes: times})
	}
	return list
}

// mayBeEventTime reports whether the field's source can go by it. A WATERMARK gives way only to the time of the log.
func (f *Field) mayBeEventTime() bool {
	isListed := slices.Contains(f.Table.Fields, f)
	return !f.Table.Updating && f.Type.IsTime() && (f.Origin == LogTime || (isListed && f.Table.Declaration.Watermark == nil))
}

// derive completes a timing with the windows that can't close under it.
func (c *chooser) derive(t Timing) *Deriver {
	t.AsColumns = map[*Window]bool{}
	d := &Deriver{Timing: t}
	seen := c.nodes[:0]
	giveUp := func(w *Window) {
		if !w.Computable() || t.AsColumns[w] {
			return
		}
		t.AsColumns[w] = true
		for _, above := range seen[slices.Index(seen, Node(w)):] {
			delete(d.known, above)
		}
	}
	for i, n := range c.nodes {
		seen = c.nodes[:i+1]
		if w, ok := n.(*Window); ok && !w.isTimeOf(d.Of(w.Input)) {
			giveUp(w)
		}
		ungrouped := lists.Filter(lists.Map(Inputs(n), d.Of), func(p *Properties) bool { return p.Ungrouped })
		if taker, ok := n.(windowed); ungrouped != nil && !(ok && taker.takesWindows(d)) {
			for _, p := range ungrouped {
				giveUp(p.Window)
			}
		}
	}
	if p := d.Of(c.root); p.Ungrouped {
		giveUp(p.Window)
	}
	return d
}
