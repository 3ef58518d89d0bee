package job

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/plan"
)

// patternMembers are those of an `over` that need its `pattern`.
var patternMembers = []string{"define", "skip", "within", "inclusive", "shortest", "lookback"}

// pattern reads the pattern of an `over`, with its skip and its time. It returns nil if the pattern is wrong.
func (p *parser) pattern(m map[string]strict.Pair, what string) *plan.Pattern {
	const expected = "variables with quantifiers, such as declined{3,} approved"
	p.without(m, "an over with a pattern", "the order of event time, in which order breaks ties", "order_by")
	text, ok := p.Text(m["pattern"].Value, what+".pattern", expected)
	if !ok {
		return nil
	}
	rules := new(plan.Pattern)
	tree, err := pattern.Parse(text)
	if err == nil {
		rules.Program, err = pattern.Compile(tree)
	}
	if err != nil {
		p.Fail(m["pattern"].Value, expected, "%v", err)
		return nil
	}
	p.skip(m["skip"], what+".skip", rules)
	rules.Shortest = p.flag(m["shortest"], what+".shortest")
	var within int64
	p.duration(&within, m["within"], what+".within", 1)
	rules.Within = 1000 * within
	if !m["within"].Given() {
		p.without(m, "a pattern without within", "within beside it", "inclusive")
	} else if p.flag(m["inclusive"], what+".inclusive") {
		rules.Within++
	}
	return rules
}

// skip reads where the search goes on after a match.
func (p *parser) skip(member strict.Pair, what string, rules *plan.Pattern) {
	if !member.Given() {
		return
	}
	for to, words := range pattern.Targets {
		variable := slices.IndexFunc(rules.Variables, func(name string) bool { return strings.EqualFold(member.Value.Value, words+" "+name) })
		if to >= int(pattern.FirstOf) && variable >= 0 || to < int(pattern.FirstOf) && member.Value.Value == words {
			rules.Skip = pattern.Skip{To: pattern.Target(to), Variable: max(variable, 0)}
			return
		}
	}
	p.Fail(member.Value, "past last row, to next row, or to first or to last with a variable of the pattern", "%s is %s", what, strict.KindOf(member.Value))
}

// variable reads the name of one of a pattern's variables. It returns 0 after a mistake.
func (p *parser) variable(n *yaml.Node, what string, rules *plan.Pattern) int {
	i := slices.Index(rules.Variables, strings.ToLower(n.Value))
	if i < 0 {
		p.Fail(n, "one of "+strings.Join(rules.Variables, ", "), "%s names %q, which is no variable of the pattern", what, strict.Shorten(n.Value))
	}
	return max(i, 0)
}

// patternValue reads one of the values of an `over` with a pattern, and adds it to the rules.
func (p *parser) patternValue(member strict.Pair, what string, s *scope, rules *plan.Pattern) (f plan.Frame) {
	m, call, ok := p.overValue(member, what, "variable", "offset", "back")
	if !ok {
		return f
	}
	f.Aggregate = p.filteredCall(call, m, what, s)
	f.Name = member.Key.Value
	v := pattern.Value{Variable: pattern.AnyVariable, Op: f.Op, Param: f.Param}
	if name := m["variable"]; name.Given() {
		v.Variable = p.variable(name.Value, what+".variable", rules)
	}
	rows := func(name string) (n int64) {
		if m[name].Given() {
			n, _ = p.Whole(m[name].Value, what+"."+name, 0, pattern.MaxOffset)
		}
		return n
	}
	if v.Picks() {
		p.without(m, "a pattern's first or last", "a variable with that condition", "where")
		v.Offset, v.Back = int(rows("offset")), int(rows("back"))
	} else {
		p.without(m, "a pattern's aggregate", "first(x) or last(x), which pick a row", "offset", "back")
	}
	rules.Values = append(rules.Values, v)
	return f
}

// define reads the conditions of a pattern's variables, whose scope has its values. They tell how far it has to look back.
func (p *parser) define(m map[string]strict.Pair, what string, s *scope, rules *plan.Pattern) {
	rules.Define, rules.Conditions = make([]*expr.Program, len(rules.Variables)), make([]pattern.Condition, len(rules.Variables))
	if m["define"].Given() {
		for _, member := range p.Pairs(m["define"].Value, what+".define", "variables and their conditions, such as {declined: not approved}") {
			i := p.variable(member.Key, what+".define", rules)
			rules.Define[i] = p.expression(member.Value, what+".define."+member.Key.Value, s, expr.Bool)
			if rules.Define[i] != nil {
				rules.Conditions[i].Reads = lists.Filter(expr.Slots(rules.Define[i]), func(slot int) bool { return slot < len(rules.Values) })
			}
		}
	}
	lookback := m["lookback"]
	switch {
	case !lookback.Given() || lookback.Value.Value == "forever":
	case rules.Within == 0:
		p.Fail(lookback.Key, "within beside it; or a ttl", "%s has a lookback, but its matches may be of any length", what)
	case rules.Back() > 0:
		p.Fail(lookback.Key, "a ttl", "%s has a lookback, but reads rows before its matches, which may be of any age", what)
	default:
		p.duration(&rules.Lookback, lookback, what+".lookback", rules.LeastLookback())
	}
}
