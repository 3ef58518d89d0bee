package bind

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// InclusiveOption puts events that are exactly one gap apart into one session.
const InclusiveOption = "window.inclusive"

// ZoneStep divides the offsets of all time zones, in milliseconds.
const ZoneStep = 15 * 60 * 1000

// window puts the rows of a relation into the windows of a call, and gives the relation their bounds.
func (b *binder) window(r *relation, call *sql.Window) {
	column := func(name sql.Name) sql.Expr { return b.find(sql.Reference(name), namespace{r}, nil).Expr }
	w := &logical.Window{Pos: call.Pos, Input: r.node, Call: call, Time: column(call.Time)}
	check(logical.CheckWindow(call))
	b.followOptions(w)
	if !w.Computable() && !b.inQuery() {
		b.countTimed(call)
	}
	time := b.typeOf(w.Time)
	if !time.IsTime() && time.Kind != sqltype.Any && !b.inQuery() { // a query has other advice
		fail(sql.Errorf(call.Time, sql.WrongType, "a TIMESTAMP, which a computed column can make of it", "time column %s must be timestamp, not %s", call.Time.Written, time))
	}
	w.Partition = lists.Map(call.PartitionBy, column)

	// The bounds in a view with a zone are instants, as that takes its times to be.
	typ := sqltype.Type{Kind: sqltype.Timestamptz}
	if b.option("window.zone") == nil {
		typ = scalar.ZonedAs(typ, time)
	}
	for _, name := range logical.BoundNames {
		w.Bounds = append(w.Bounds, b.newColumn(sql.NameAt(call, name), typ))
	}
	_, isScan := r.node.(*logical.Scan)
	isScan = isScan && !(b.inQuery() && r.find([]sql.Name{{Text: logical.WindowEnd}}) != nil) // a query scans views too
	bounds := itemsOf(call, w.Bounds)
	r.items = append(lists.Filter(r.items, func(item sql.Item) bool {
		return !slices.Contains(logical.BoundNames, item.As.Text) || (item.As.Text == logical.WindowTime && isScan)
	}), bounds[:2]...)
	r.node, r.hidden = w, append(bounds[2:], lists.Filter(r.hidden, func(item sql.Item) bool { return item.As.Text != logical.WindowTime })...)
}

// followOptions tells windows what the options of their view say of them.
func (b *binder) followOptions(w *logical.Window) {
	size := w.Interval(0)
	sameInAllZones := w.Call.Kind == logical.Tumble && size.Millis > 0 && ZoneStep%size.Millis == 0
	if zone, offset := b.option("window.zone"), b.option("window.offset"); offset != nil || (zone != nil && !sameInAllZones) {
		w.Moves = cmp.Or(zone, new(sql.Literal)).Text + " " + cmp.Or(offset, new(sql.Literal)).Text
	}
	set := b.option(InclusiveOption)
	if set != nil && set.Kind != sql.Bool {
		fail(sql.Errorf(set, sql.WrongValue, "true or false", "%s is %q", InclusiveOption, strict.Shorten(set.Text)))
	}
	w.Inclusive = set != nil && set.Text == "true" && w.Call.Kind == logical.Session && size.Months == 0
}

// boundOf returns a bound of the windows that a view's rows are in, whether the view selects it or not. It returns nil for other names.
func (b *binder) boundOf(v *logical.View, name string) *logical.Column {
	i := slices.Index(logical.BoundNames, name)
	if i < 0 || b.known.Of(v).Window == nil {
		return nil
	}
	c, ok := lists.Find(v.Bounds, func(c *logical.Column) bool { return c.Name.Text == name })
	if !ok {
		c = b.newColumn(sql.NameAt(v, name), b.known.Of(v).Window.Bounds[i].Type)
		v.Bounds = append(v.Bounds, c)
		b.forgetProperties()
	}
	return c
}

// sharedBound returns what a name of several columns means if they are the same bound of the same windows, as in the sides of a window
// join. Otherwise the name is ambiguous.
func (b *binder) sharedBound(name *sql.Column, found []mention) sql.Item {
	rows := func(m mention) *logical.Properties { return b.known.Of(m.of.node) }
	first := found[0]
	if !lists.All(found, func(m mention) bool {
		return m.of.node != nil && rows(m).Fact(m.Expr).Bound != "" && rows(m).Fact(m.Expr).Bound == rows(first).Fact(first.Expr).Bound &&
			rows(m).Window.Same(rows(first).Window)
	}) {
		fail(sql.Ambiguous(name, sql.Dotted(name.Path)))
	}
	b.sharedBounds = append(b.sharedBounds, name)
	if slices.ContainsFunc(found, func(m mention) bool { return m.of.mayLack }) {
		first.Expr = sql.CallAt(name, "coalesce", lists.Map(found, func(m mention) sql.Expr { return m.Expr })...)
	}
	return first.Item
}

// checkSharedBounds fails if sharedBound has taken a name of the current SELECT for a bound, and its joined rows are in no windows.
func (b *binder) checkSharedBounds(joined logical.Node) {
	if b.sharedBounds != nil && b.known.Of(joined).Window == nil {
		fail(sql.Ambiguous(b.sharedBounds[0], sql.Dotted(b.sharedBounds[0].Path)))
	}
}

// MisplacedBound returns the error for a bound of windows where rows have none.
func MisplacedBound(at sql.Node, name string) error {
	return sql.Errorf(at, sql.Unsupported, "it alone in SELECT and GROUP BY, with a window after FROM; a query of the rows can compute with it",
		"%s can't be used here", name)
}
