package pattern

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Node is a pattern or a part of one: a variable, a sequence or a choice, which is repeated from Min to Max times.
type Node struct {
	Variable string  // in lower case; "" for a sequence or a choice
	Parts    []*Node // of those
	Choice   bool    // the Parts are alternatives, of which the earlier one is preferred
	Min, Max int     // Max may be Unlimited
	Greed    Greed
}

// Unlimited is the Max of *, + and {n,}.
const Unlimited = -1

// Greed says how many repetitions a quantifier prefers.
type Greed uint8

// The kinds of Greed.
const (
	Greedy    Greed = iota // as many as let the rest match
	Reluctant              // as few
	// Possessive takes all rows that satisfy its variable, so the row after them must not.
	Possessive
)

// maxDepth bounds the parentheses around a variable.
const maxDepth = 32

var (
	tokens   = regexp.MustCompile(`\w+|\S`)
	variable = regexp.MustCompile(`^[A-Za-z_]\w*$`)
)

// IsVariable reports whether a variable can have a name.
func IsVariable(name string) bool { return variable.MatchString(name) }

// Parse reads a pattern such as "a{3,} (b | c)*? d".
func Parse(text string) (*Node, error) {
	p := &parser{tokens: tokens.FindAllString(strings.ToLower(text), -1)}
	n := p.choice(0)
	if len(p.tokens) > 0 {
		p.unexpected()
	}
	return n, p.err
}

// parser keeps its first error, after which it has no more tokens.
type parser struct {
	tokens []string
	err    error
}

func (p *parser) next() string {
	if len(p.tokens) == 0 {
		return ""
	}
	return p.tokens[0]
}

func (p *parser) take(token string) bool {
	if p.next() != token {
		return false
	}
	p.tokens = p.tokens[1:]
	return true
}

func (p *parser) expect(token string) {
	if !p.take(token) {
		p.unexpected()
	}
}

func (p *parser) fail(err error) {
	if p.err == nil {
		p.err, p.tokens = err, nil
	}
}

func (p *parser) unexpected() {
	switch token := p.next(); token {
	case "":
		p.fail(errors.New("the pattern is incomplete"))
	case "^", "$", "-", "permute":
		p.fail(errors.New("anchors, exclusions and PERMUTE are not supported in a pattern"))
	default:
		p.fail(fmt.Errorf("the pattern has a misplaced %.40q", token))
	}
}

// group returns the node of some parts, or the only one.
func group(parts []*Node, choice bool) *Node {
	if len(parts) == 1 {
		return parts[0]
	}
	return &Node{Parts: parts, Choice: choice, Min: 1, Max: 1}
}

func (p *parser) choice(depth int) *Node {
	parts := []*Node{p.sequence(depth)}
	for p.take("|") {
		parts = append(parts, p.sequence(depth))
	}
	return group(parts, true)
}

func (p *parser) sequence(depth int) *Node {
	parts := []*Node{p.term(depth)}
	for p.next() == "(" || IsVariable(p.next()) {
		parts = append(parts, p.term(depth))
	}
	return group(parts, false)
}

// term reads a variable or a group, and its quantifier.
func (p *parser) term(depth int) *Node {
	n := &Node{Min: 1, Max: 1}
	switch name := p.next(); {
	case depth > maxDepth:
		p.fail(fmt.Errorf("the pattern has more than %d parentheses within each other", maxDepth))
	case p.take("("):
		n = p.choice(depth + 1)
		p.expect(")")
	case IsVariable(name) && name != "permute":
		p.take(name)
		n.Variable = name
	default:
		p.unexpected()
	}
	least, most, ok := p.quantifier()
	if !ok {
		return n
	}
	if n.IsRepeated() {
		n = &Node{Parts: []*Node{n}}
	}
	n.Min, n.Max = least, most
	if p.take("?") {
		n.Greed = Reluctant
	} else if p.take("+") {
		n.Greed = Possessive
	}
	return n
}

func (p *parser) quantifier() (least, most int, ok bool) {
	switch {
	case p.take("*"):
		return 0, Unlimited, true
	case p.take("+"):
		return 1, Unlimited, true
	case p.take("?"):
		return 0, 1, true
	case !p.take("{"):
		return 0, 0, false
	}
	least = p.number(0)
	most = least
	if p.take(",") {
		most = p.number(Unlimited)
	}
	p.expect("}")
	if most != Unlimited && most < max(least, 1) {
		p.fail(errors.New("a quantifier's maximum is 0, or below its minimum"))
	}
	return least, most, true
}

// number reads a bound of a quantifier, if there is one.
func (p *parser) number(absent int) int {
	n, err := strconv.ParseUint(p.next(), 10, 31)
	if err != nil {
		return absent
	}
	p.take(p.next())
	return int(n)
}

// Variables returns the different variables of the node, in the order of its text.
func (n *Node) Variables() []string {
	var all []string
	var add func(*Node)
	seen := map[string]bool{"": true}
	add = func(n *Node) {
		if !seen[n.Variable] {
			seen[n.Variable], all = true, append(all, n.Variable)
		}
		for _, part := range n.Parts {
			add(part)
		}
	}
	add(n)
	return all
}

// IsRepeated reports whether the node has a quantifier.
func (n *Node) IsRepeated() bool { return n.Min != 1 || n.Max != 1 || n.Greed != Greedy }

// String returns the text that Parse reads as the same tree.
func (n *Node) String() string {
	parts := make([]string, len(n.Parts))
	for i, part := range n.Parts {
		parts[i] = part.String()
		if part.Variable == "" && !part.IsRepeated() {
			parts[i] = "(" + parts[i] + ")"
		}
	}
	text := n.Variable + strings.Join(parts, " ")
	if n.Choice {
		text = strings.Join(parts, " | ")
	}
	if !n.IsRepeated() {
		return text
	}
	if n.Variable == "" {
		text = "(" + text + ")"
	}
	return text + n.bounds() + [...]string{Reluctant: "?", Possessive: "+"}[n.Greed]
}

func (n *Node) bounds() string {
	switch {
	case n.Min == 0 && n.Max == Unlimited:
		return "*"
	case n.Min == 1 && n.Max == Unlimited:
		return "+"
	case n.Min == 0 && n.Max == 1:
		return "?"
	case n.Max == Unlimited:
		return fmt.Sprintf("{%d,}", n.Min)
	case n.Min == n.Max:
		return fmt.Sprintf("{%d}", n.Min)
	}
	return fmt.Sprintf("{%d,%d}", n.Min, n.Max)
}
