package job

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// columnScope resolves the names of a stage's rows for the next stage. It gathers those that are used in the fields of its scope.
type columnScope struct {
	scope    *scope
	names    []string
	bindings []expr.Binding // by name, without slots
	unknown  bool           // the stage has mistakes, so any name will do
	exploded string         // the column whose name stands for one of its items
}

func (c *columnScope) add(name string, b expr.Binding) {
	c.names, c.bindings = append(c.names, name), append(c.bindings, b)
}

// columnsOf returns what the next stage can name of the stage that has been read.
func (p *parser) columnsOf(j *draft) (c columnScope) {
	if len(p.Errs) > 0 {
		return columnScope{unknown: true}
	}
	for i, column := range j.KeyColumns() {
		numbers, scale := p.keyNumbers(i)
		c.add(column.Name, typed(expr.Binding{Type: expr.Any, Numbers: numbers, Scale: scale, Texts: p.untypedKey(i)}, column))
	}
	for i, b := range p.valueBindings(j) {
		column := j.ValueColumns()[i]
		c.add(column.Name, typed(b, column))
	}
	c.add(plan.WindowStart, typed(expr.Binding{}, plan.RowColumn{Type: plan.RowTime}))
	c.add(plan.WindowEnd, typed(expr.Binding{}, plan.RowColumn{Type: plan.RowTime}))
	return c
}

// valueBindings returns what the expressions of a stage tell of its values.
func (p *parser) valueBindings(j *draft) []expr.Binding {
	gives := func(p *expr.Program) expr.Binding { return expr.Tree(p).Gives() }
	if p.stage.unites {
		return unionBindings(j.selects)
	}
	if j.selects != nil {
		return lists.Map(j.selects.Values(), gives)
	}
	all := lists.Map(j.windows.Aggregates, func(a plan.Aggregate) expr.Binding {
		b := expr.Binding{Type: resultType(a), Texts: p.untypedResult(a), Shape: resultShape(a)}
		b.Numbers, b.Scale = plan.ResultNumbers(a)
		return b
	})
	return plan.Shown(j.windows.Show, append(all, lists.Map(j.windows.Derived, func(d plan.Derived) expr.Binding { return gives(d.Program) })...))
}

// resultShape returns what is known of the items of an aggregate's result, or nil.
func resultShape(a plan.Aggregate) *expr.Shape {
	if a.Arg == nil {
		return nil
	}
	arg := expr.Tree(a.Arg).Gives()
	switch gives := a.Op.Spec().Gives; {
	case gives == aggregate.OneOfInput:
		return arg.Shape
	case gives != aggregate.List:
		return nil
	case a.Op == crdt.OpTopK: // a value and its count
		pair := expr.Shape{Items: []expr.Binding{arg, typed(expr.Binding{}, plan.RowColumn{Type: plan.RowInt})}}
		arg = expr.Binding{Type: expr.List, Shape: &pair, Declared: true}
	}
	return &expr.Shape{Each: &arg}
}

// typed narrows a binding to the type of its column.
func typed(b expr.Binding, c plan.RowColumn) expr.Binding {
	b.Declared, b.Time = true, c.Type == plan.RowTime
	switch c.Type {
	case plan.RowBool:
		b.Type = expr.Bool
	case plan.RowInt:
		b.Type, b.Numbers = expr.Number, expr.Integers
	case plan.RowFloat:
		b.Type, b.Numbers = expr.Number, expr.Floats
	case plan.RowDecimal:
		b.Type, b.Numbers, b.Scale = expr.Number, expr.Decimals, c.Scale
	case plan.RowNumber:
		b.Type = expr.Number
	case plan.RowText, plan.RowTime:
		b.Type = expr.Text
	case plan.RowList:
		b.Type = expr.List
	}
	b.Type |= expr.Null
	if b.Numbers == expr.Written { // only a literal is exact
		b.Numbers, b.Scale = 0, 0
	}
	return b
}

func (c *columnScope) bind(path []string, _ bool) (b expr.Binding, problem string) {
	name := strings.Join(path, ".")
	i := slices.Index(c.names, name)
	switch {
	case c.unknown:
		return unknownBinding(), ""
	case i < 0 && name == plan.Order:
		return typed(expr.Binding{Slot: c.slot(plan.Field{Name: name})}, plan.RowColumn{Type: plan.RowText}), ""
	case i < 0 && name == plan.Rank:
		return b, plan.Rank + " numbers the items of a list, and the source has no explode"
	case i < 0:
		return b, fmt.Sprintf("unknown name %q%s", strict.Shorten(name), strict.DidYouMean(name, c.names))
	}
	b = c.bindings[i]
	b.Slot = c.slot(plan.Field{Name: name, Item: name == c.exploded})
	return b, ""
}

// slot returns the place of a field among those that are used.
func (c *columnScope) slot(f plan.Field) int {
	if !slices.Contains(c.scope.fields, f) {
		c.scope.fields = append(c.scope.fields, f)
	}
	return slices.Index(c.scope.fields, f)
}

func (*columnScope) timeOf([]string) (slot int, ok bool) { return 0, false }

func (c *columnScope) raw() bool {
	return slices.ContainsFunc(c.bindings, func(b expr.Binding) bool { return b.Texts != nil })
}

// explodeColumn reads the name of a column that holds lists. From then on the name stands for one item.
func (p *parser) explodeColumn(n *yaml.Node, what string, c *columnScope) string {
	const expected = "a column that holds a list, such as the result of topn or collect"
	name, ok := p.Text(n, what, expected)
	i := slices.Index(c.names, name)
	switch {
	case !ok || c.unknown:
	case i < 0:
		p.Fail(n, expected, "%s: unknown name %q%s", what, strict.Shorten(name), strict.DidYouMean(name, c.names))
	case c.bindings[i].Type&expr.List == 0:
		p.Fail(n, expected, "%s: %s is not a list", what, name)
	default:
		item := expr.Binding{Type: expr.Any | expr.List}
		if shape := c.bindings[i].Shape; shape != nil && shape.Each != nil {
			item = *shape.Each
		}
		c.slot(plan.Field{Name: name, Array: true})
		c.bindings, c.exploded = slices.Concat(c.bindings[:i], []expr.Binding{item}, c.bindings[i+1:]), name
		c.add(plan.Rank, typed(expr.Binding{}, plan.RowColumn{Type: plan.RowInt}))
		return name
	}
	c.unknown = true
	return name
}

// unknownBinding fits wherever a name stands, so that one mistake is told once. It is a single value, and has items too.
func unknownBinding() expr.Binding {
	b := &expr.Binding{Type: expr.Any}
	b.Shape = &expr.Shape{Each: b}
	return *b
}
