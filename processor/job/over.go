package job

import (
	"fmt"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

const framesExpected = "names and aggregates such as {before: lag(price), smooth: {of: avg(price), rows: [-2, 0]}}"

// over reads `over`, and the values of its select, which may be nil.
func (p *parser) over(stage map[string]strict.Pair, values *yaml.Node, b *plan.Select) {
	at, what := stage["over"], p.stage.prefix+"over"
	p.without(stage, "a stage with over", "the join in a stage of its own", "join")
	m := p.Fields(at.Value, what, append([]string{"values", "order_by", "order", "micros", "every", "pattern"}, patternMembers...)...)
	members, ok := p.overValues(at.Value, m, what)
	if !p.canOrder(at.Key, what, m["order_by"].Given()) || !ok {
		return
	}
	names := &overScope{side: side{scope: p.stage.sources[0].after}, first: len(members)}
	s := &scope{what: "the record", digits: p.job.readsDigits(), other: names}
	over := new(plan.Over)
	if m["pattern"].Given() {
		over.Pattern = p.pattern(m, what)
		if over.Pattern == nil {
			return
		}
	} else {
		p.without(m, "an over without a pattern", "pattern beside it", patternMembers...)
	}
	if e := m["order_by"]; e.Given() {
		p.without(m, "an over with order_by", "further items in order_by", "order", "micros")
		over.OrderBy = p.orderBy(e.Value, what+".order_by", s)
		if over.OrderBy == nil {
			return
		}
		p.job.Inputs[0].Sort = over.OrderBy[0].Sort
	}
	for _, member := range members {
		if what := what + ".values." + member.Key.Value; over.Pattern != nil {
			over.Frames = append(over.Frames, p.patternValue(member, what, s, over.Pattern))
		} else {
			over.Frames = append(over.Frames, p.frame(member, what, s, over))
		}
	}
	if e := m["micros"]; e.Given() {
		over.Micros = p.expression(e.Value, what+".micros", s, expr.Number)
	}
	if e := m["order"]; e.Given() {
		over.Order = p.expression(e.Value, what+".order", s, expr.Any|expr.List)
	}
	b.Join = &plan.Join{Kind: plan.InWindow, Over: over}
	if len(p.Errs) > 0 || values == nil {
		return
	}
	names.frames = over.Frames
	if over.Pattern != nil {
		p.define(m, what, s, over.Pattern)
	}
	b.Join.Values, b.Gives = p.selected(values, s)
	b.Kept = [][]*expr.Program{names.kept}
	names.noteComputed(b.Join)
	if over.Forgets() && p.job.Window.Kind != keyspace.Global && !p.job.readsGlobal() {
		b.Join.Kind = plan.Interval
		b.Join.Low = -over.Extent().Reach
		shortest := int64(second)
		if over.Pattern != nil { // the search for each slice reads that far back
			shortest = over.Pattern.Span()
		}
		p.slice(m["every"], what, b.Join.Reach(), shortest)
	} else {
		p.without(m, "a global over", "window: {global: true, every: 10s}; or only frames with a bounded range", "every")
	}
}

// overValues returns the members of the values of `over`. Only a pattern can do without them.
func (p *parser) overValues(over *yaml.Node, m map[string]strict.Pair, what string) (members []strict.Pair, ok bool) {
	if m["pattern"].Given() && !m["values"].Given() {
		return nil, true
	}
	frames, ok := p.Need(over, m, what, "values", framesExpected)
	if !ok {
		return nil, false
	}
	members = p.Pairs(frames, what+".values", framesExpected)
	if frames.Kind == yaml.MappingNode && (len(members) == 0 || len(members) > MaxAggregates) {
		p.Fail(frames, fmt.Sprintf("1 to %d %s", MaxAggregates, framesExpected), "%s.values has %d members", what, len(members))
		return nil, false
	}
	return members, true
}

// canOrder reports whether the stage has one source whose records have times, or can be sorted, and says what is wrong if not.
func (p *parser) canOrder(at *yaml.Node, what string, sorted bool) bool {
	switch inputs := p.job.Inputs; {
	case len(inputs) == 0: // that is told already
	case len(inputs) > 1:
		p.Fail(at, "one source; a stage before this one can unite several", "%s has %d sources", what, len(inputs))
	case sorted && !inputs[0].Staged:
		p.Fail(at, "a stage that selects from the topic, and that stage as the source", "%s has order_by, but its source is a topic", what)
	case sorted:
		return true
	case inputs[0].Table:
		p.Fail(at, "order_by, after a stage that selects from the table; or the same topic without table: true, for the history of its rows", "%s orders by event time, but its source is a table", what)
	case p.job.readsGlobal() && !p.job.feeders()[0].hasOverByTime():
		p.Fail(at, "order_by; or a stage with windows, a lookup, or another over", "%s orders by event time, but its source is a global stage, whose rows have none", what)
	default:
		return true
	}
	return false
}

func (j *draft) hasOver() bool { return j.Join() != nil && j.Join().Over != nil }

func (j *draft) hasOverByTime() bool { return j.hasOver() && !j.Join().Over.Sorted() }

var rankFunctions = map[string]plan.Ranks{"rank": plan.RankOfRow, "dense_rank": plan.RankOfPeers}

// frame reads one of the values of `over`. Without bounds it has all rows up to its own.
func (p *parser) frame(member strict.Pair, what string, s *scope, over *plan.Over) plan.Frame {
	m, call, ok := p.overValue(member, what, "rows", "range")
	if !ok {
		return plan.Frame{}
	}
	parsed, ok := p.syntax(call, what)
	if !ok {
		return plan.Frame{}
	}
	f := plan.Frame{From: plan.Unbounded}
	switch function, args, _ := parsed.Call(); {
	case rankFunctions[function] != plan.NoRank:
		p.without(m, "a value with "+function, "count(), which takes a frame", "where", "rows", "range")
		if len(args) > 0 || !over.Sorted() {
			p.Fail(call, function+"(), and order_by beside values", "%s takes its order from order_by", function)
		}
		f.Op, f.Arg, f.Ranks = crdt.OpCount, expr.True(), rankFunctions[function]
	case function == "lag" || function == "lead":
		p.without(m, "a value with "+function, "last(x) or first(x), which take a frame", "where", "rows", "range")
		f = p.neighbour(call, parsed, what, s)
	default:
		f.Aggregate = p.filteredCall(call, m, what, s)
		p.frameBounds(m, what, &f, over)
	}
	f.Name = member.Key.Value
	return f
}

// overValue returns the members of one of the values of `over`, and its call. It may have further members besides `of` and `where`.
func (p *parser) overValue(member strict.Pair, what string, further ...string) (m map[string]strict.Pair, call *yaml.Node, ok bool) {
	if name := member.Key.Value; !argumentName.MatchString(name) {
		p.Fail(member.Key, "a name of letters, digits and _", "a value of over is named %q", strict.Shorten(name))
	}
	if member.Value.Kind != yaml.MappingNode {
		return nil, member.Value, true
	}
	m = p.Fields(member.Value, what, append([]string{"of", "where"}, further...)...)
	call, ok = p.Need(member.Value, m, what, "of", "an aggregate such as sum(fare)")
	return m, call, ok
}

// filteredCall reads the call of an aggregate, and the `where` among the members beside it.
func (p *parser) filteredCall(call *yaml.Node, m map[string]strict.Pair, what string, s *scope) plan.Aggregate {
	a, _ := p.aggregateCall(call, what, s)
	if where := m["where"]; where.Given() {
		a.Where = p.expression(where.Value, what+".where", s, expr.Bool)
	}
	if a.Op == crdt.OpRecords { // it would count the records that where leaves out too
		a.Op, a.Arg = crdt.OpCount, expr.True()
	}
	return a
}

// neighbour reads a call of lag or lead, as the last value of a frame of one row.
func (p *parser) neighbour(n *yaml.Node, call expr.Parsed, what string, s *scope) (f plan.Frame) {
	function, args, _ := call.Call()
	if len(args) < 1 || len(args) > 2 {
		p.report(n, *problemAt(call, function+"(x) or "+function+"(x, n); coalesce in select gives a default", "%s with %d arguments", function, len(args)))
		return f
	}
	f.From = 1
	if len(args) == 2 {
		rows := args[1].Literal()
		if rows.Kind() != crdt.KindInt || rows.Int() > plan.MaxFrameRows {
			p.report(n, *problemAt(args[1], fmt.Sprintf("an integer from 0 to %d", plan.MaxFrameRows), "the n of %s is not a valid number of rows", function))
			return f
		}
		f.From = rows.Int()
	}
	if function == "lag" {
		f.From = -f.From
	}
	f.To = f.From
	f.Op = crdt.OpLast
	f.Arg = p.check(n, args[0], s, expr.Use{Where: what, Want: expr.Any | expr.List, Aggregated: true})
	return f
}

// frameBounds reads rows or range, if one is there.
func (p *parser) frameBounds(m map[string]strict.Pair, what string, f *plan.Frame, over *plan.Over) {
	member, read, expected := "rows", p.rowsAway, "the first and the last row, relative to the current row, such as [-2, 0] or [unbounded, -1]"
	if m["range"].Given() {
		p.without(m, "a frame with range", "either rows or range", "rows")
		member, read, expected = "range", p.signedDuration, "the first and the last time, relative to the current row's time, such as [-1h, 0s] or [unbounded, 0s]"
		f.ByTime = true
		if over.Sorted() {
			read, expected = p.distance, "the first and the last value of order_by, relative to the current row's, such as [-10, 0] or [unbounded, 0]"
		}
	}
	if !m[member].Given() {
		return
	}
	n, before := m[member].Value, len(p.Errs)
	what += "." + member
	bounds := p.Items(n, what, expected)
	if len(bounds) != 2 {
		if n.Kind == yaml.SequenceNode {
			p.Fail(n, expected, "%s has %d bounds", what, len(bounds))
		}
		return
	}
	if bounds[0].Value != "unbounded" {
		f.From = read(bounds[0], what+"[0]")
	}
	if over.Sorted() && f.From == plan.Unbounded && bounds[1].Value == "unbounded" {
		f.To = plan.LastRow
		return
	}
	f.WithoutLaterPeers = f.ByTime && !over.Sorted() && bounds[1].Value == "row"
	if !f.WithoutLaterPeers {
		f.To = read(bounds[1], what+"[1]")
	}
	switch {
	case len(p.Errs) > before:
	case f.From > f.To:
		p.Fail(n, expected, "%s ends before it begins", what)
	case f.ByTime && len(over.OrderBy) > 1 && (f.To != 0 || (f.From != 0 && f.From != plan.Unbounded)):
		p.Fail(n, "one item in order_by; or rows", "%s has an offset, but order_by has %d items", what, len(over.OrderBy))
	case f.ByTime && f.To > 0 && !over.Sorted():
		p.Fail(bounds[1], "0s or less; or rows, which may follow it", "%s ends after the current row", what)
	}
}

// rowsAway reads a bound of a frame of rows.
func (p *parser) rowsAway(n *yaml.Node, what string) int64 {
	return p.frameOffset(n, what, plan.MaxFrameRows)
}

func (p *parser) frameOffset(n *yaml.Node, what string, most int64) int64 {
	offset, err := strconv.ParseInt(n.Value, 10, 64)
	if err != nil || offset < -most || offset > most {
		p.Fail(n, fmt.Sprintf("an integer from -%[1]d to %[1]d", most), "%s is %s", what, strict.KindOf(n))
	}
	return offset
}

// overScope resolves the names of a stage with `over`, and gathers the fields that it has to keep.
type overScope struct {
	side
	first  int          // the slot of the first field; the frames' results come before
	frames []plan.Frame // nil while they are read. Then their names hide those of fields.
}

func (s *overScope) frameOf(path []string) int {
	return slices.IndexFunc(s.frames, func(f plan.Frame) bool { return len(path) == 1 && f.Name == path[0] })
}

func (s *overScope) bind(path []string, exact bool) (b expr.Binding, problem string) {
	if i := s.frameOf(path); i >= 0 {
		a := s.frames[i].Aggregate
		b = expr.Binding{Slot: i, Type: resultType(a), Shape: resultShape(a)}
		b.Numbers, b.Scale = plan.ResultNumbers(a)
		if a.Op.Spec().Gives == aggregate.OneOfInput {
			b.Texts = expr.Tree(a.Arg).Texts
		}
		return typed(b, s.frames[i].Column()), ""
	}
	if b, problem = s.scope.binder(exact)(path); problem == "" {
		b.Slot = s.first + s.keep(path, b)
	}
	return b, problem
}

func (s *overScope) timeOf(path []string) (slot int, ok bool) {
	if s.frameOf(path) >= 0 {
		return 0, false
	}
	if slot, ok = s.scope.timeOf(path); !ok {
		return 0, false
	}
	return s.first + s.keep(path, expr.Binding{Slot: slot}), true
}

func (s *overScope) raw() bool { return s.scope.raw() }

// noteComputed marks the fields that are computed with, as check does for a record.
func (s *overScope) noteComputed(join *plan.Join) {
	for _, p := range append(join.Over.Programs(), join.Values...) {
		if p == nil {
			continue
		}
		if _, bare := p.Bare(); !bare {
			s.computeWith(p)
		}
	}
	for _, k := range join.Over.OrderBy {
		s.computeWith(k.By)
	}
	for _, f := range s.frames {
		if takes := f.Op.Spec().Takes; takes == aggregate.Number || takes == aggregate.Ordered {
			s.computeWith(f.Arg)
		}
	}
}

// computeWith marks the fields that an expression reads, also through a frame that passes them on.
func (s *overScope) computeWith(p *expr.Program) {
	for _, f := range expr.Tree(p).Fields() {
		if f.Slot >= s.first {
			s.scope.compute(expr.Tree(s.kept[f.Slot-s.first]).Slot)
		} else if frame := s.frames[f.Slot]; frame.Op.Spec().Gives == aggregate.OneOfInput {
			s.computeWith(frame.Arg)
		}
	}
}
