package pattern

import (
	"errors"
	"fmt"
	"slices"
)

// The bounds of a pattern. With its quantifiers written out it has at most maxStates variables.
const maxVariables, maxStates, maxMoves = 64, 1024, 1 << 16

var errTooLarge = fmt.Errorf("the pattern has more than %d variables, or too many optional ones, once its quantifiers are written out", maxStates)

// Program is the automaton of a pattern. It has a first state, and one for each place in the pattern at which a row can be taken.
type Program struct {
	Pattern   *Node
	Variables []string // in the order of the text

	states       []state
	fewest, most int   // rows of a match; most may be Unlimited
	before       []int // by variable: the fewest rows that a match has before one of its rows
}

type state struct {
	// accepts says that a match can end here. The moves are then those that the pattern prefers to that.
	accepts bool
	moves   []move // the preferred one first
}

// move takes a row that satisfies a variable.
type move struct {
	variable int
	unless   uint64 // a bit for each variable that the row must not satisfy
	to       int
}

// Compile returns the automaton of a pattern.
func Compile(n *Node) (*Program, error) {
	c := compiler{Program: &Program{Pattern: n, Variables: n.Variables()}, takers: []*point{nil}}
	if err := c.check(n); err != nil {
		return nil, err
	}
	c.fewest, c.most = n.lengths()
	if c.fewest == 0 {
		return nil, errors.New("a pattern that can match no rows is not supported")
	}
	start := c.repeat(n, new(point))
	c.takers[0] = &point{next: []*point{start}}
	moves := 0
	for _, p := range c.takers {
		var s state
		if err := s.follow(p.next[0], 0, map[arrival]bool{}); err != nil {
			return nil, err
		}
		if moves += len(s.moves); moves > maxMoves {
			return nil, errTooLarge
		}
		c.states = append(c.states, s)
	}
	c.measure()
	return c.Program, nil
}

// HasFixedLength reports whether all matches have the same number of rows. Each is then certain at its last row.
func (p *Program) HasFixedLength() bool { return p.fewest == p.most }

// size returns how many places of the node take a row once its quantifiers are written out, or some number above maxStates.
func (n *Node) size() int {
	once := 0
	if n.Variable != "" {
		once = 1
	}
	for _, part := range n.Parts {
		once = min(once+part.size(), maxStates+1)
	}
	if n.Max == Unlimited {
		return once * (n.Min + 1)
	}
	return once * n.Max
}

// lengths returns the fewest and the most rows that the node matches. Its size must be bounded.
func (n *Node) lengths() (fewest, most int) {
	fewest, most = n.lengthsOfOne()
	if most == Unlimited || n.Max == Unlimited {
		return fewest * n.Min, Unlimited
	}
	return fewest * n.Min, most * n.Max
}

// lengthsOfOne is lengths for one repetition.
func (n *Node) lengthsOfOne() (fewest, most int) {
	if n.Variable != "" {
		return 1, 1
	}
	fewest, most = n.Parts[0].lengths()
	for _, part := range n.Parts[1:] {
		f, m := part.lengths()
		unlimited := most == Unlimited || m == Unlimited
		if n.Choice {
			fewest, most = min(fewest, f), max(most, m)
		} else {
			fewest, most = fewest+f, most+m
		}
		if unlimited {
			most = Unlimited
		}
	}
	return fewest, most
}

// point is a place in a pattern whose quantifiers are written out. The one without a next is the pattern's end.
type point struct {
	next     []*point // the preferred one first
	state    int      // if it takes a row, the state after that; else 0
	variable int      // of that row
	unless   uint64   // as in move
}

type compiler struct {
	*Program
	takers []*point // by state
}

// check returns what is wrong with a node.
func (c *compiler) check(n *Node) error {
	if n.size() > maxStates {
		return errTooLarge
	}
	switch fewest, _ := n.lengthsOfOne(); {
	case len(c.Variables) > maxVariables:
		return fmt.Errorf("the pattern has more than %d different variables", maxVariables)
	case n.IsRepeated() && fewest == 0:
		return errors.New("a quantifier after a group that can match no rows is not supported")
	case n.Greed == Possessive && n.Variable == "":
		return errors.New("a possessive quantifier after a group is not supported")
	}
	for _, part := range n.Parts {
		if err := c.check(part); err != nil {
			return err
		}
	}
	return nil
}

// repeat returns the first point of a node that another point follows.
func (c *compiler) repeat(n *Node, exit *point) *point {
	if n.Greed == Possessive {
		exit = &point{next: []*point{exit}, unless: 1 << slices.Index(c.Variables, n.Variable)}
	}
	againOrExit := func(again *point) []*point {
		if n.Greed == Reluctant {
			return []*point{exit, again}
		}
		return []*point{again, exit}
	}
	first := exit
	if n.Max == Unlimited {
		first = new(point)
		first.next = againOrExit(c.once(n, first))
	}
	for range n.Max - n.Min {
		first = &point{next: againOrExit(c.once(n, first))}
	}
	for range n.Min {
		first = c.once(n, first)
	}
	return first
}

// once is repeat for one repetition.
func (c *compiler) once(n *Node, exit *point) *point {
	switch {
	case n.Variable != "":
		p := &point{next: []*point{exit}, state: len(c.takers), variable: slices.Index(c.Variables, n.Variable)}
		c.takers = append(c.takers, p)
		return p
	case n.Choice:
		p := new(point)
		for _, part := range n.Parts {
			p.next = append(p.next, c.repeat(part, exit))
		}
		return p
	}
	for _, part := range slices.Backward(n.Parts) {
		exit = c.repeat(part, exit)
	}
	return exit
}

// arrival is a point, and the variables that the next row must not satisfy on the way there.
type arrival struct {
	*point
	unless uint64
}

// follow adds what can be reached from a point without taking a row.
func (s *state) follow(p *point, unless uint64, done map[arrival]bool) error {
	if s.accepts || done[arrival{p, unless}] {
		return nil
	}
	done[arrival{p, unless}] = true
	switch {
	case len(done) > maxMoves:
		return errTooLarge
	case p.state != 0:
		s.moves = append(s.moves, move{variable: p.variable, unless: unless, to: p.state})
		return nil
	case p.next == nil && unless != 0:
		return errors.New("a possessive quantifier needs a later variable that is not optional")
	case p.next == nil:
		s.accepts = true
	}
	for _, next := range p.next {
		if err := s.follow(next, unless|p.unless, done); err != nil {
			return err
		}
	}
	return nil
}

// measure finds the fewest rows before each variable, by a breadth-first search.
func (c *compiler) measure() {
	c.before = slices.Repeat([]int{maxStates}, len(c.Variables))
	rows := map[int]int{0: 0}
	for queue := []int{0}; len(queue) > 0; queue = queue[1:] {
		for _, m := range c.states[queue[0]].moves {
			c.before[m.variable] = min(c.before[m.variable], rows[queue[0]])
			if _, seen := rows[m.to]; !seen {
				rows[m.to] = rows[queue[0]] + 1
				queue = append(queue, m.to)
			}
		}
	}
}
