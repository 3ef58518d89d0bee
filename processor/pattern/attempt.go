package pattern

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// An attempt looks for the match that begins at one row. It follows all ways through the automaton at once, a row at a time, and keeps
// them in the order of preference. A way that reaches the pattern's end gives the best match so far, and ends the ways behind it.
// The attempt is decided when no way is left.

// way is one path through the automaton.
type way struct {
	state  int
	memory *memory // nil until it has taken a row that a condition reads later
	path   *link   // the variables of its rows, from the latest one; nil unless the stepper traces
}

// memory has the registers that conditions read, by Value. It never changes, so ways share it.
type memory struct {
	registers []register
	weight    int64 // the steps that its size adds to each move
}

// matcher is what follows from some Rules. It never changes.
type matcher struct {
	*Rules
	back       int
	remembered [][]int // by variable: the Values in a memory that take its rows
	depends    uint64  // a bit for each variable whose condition reads a memory
	cost       int64   // of one move, in steps
	mostWays   int     // of one attempt
}

func newMatcher(r *Rules) *matcher {
	m := &matcher{Rules: r, back: r.Back(), remembered: make([][]int, len(r.Variables)), cost: 1, mostWays: maxStates}
	for reader, c := range r.Conditions {
		for _, i := range c.Reads {
			if r.Values[i].isLocal() {
				continue
			}
			m.depends |= 1 << reader
			m.cost, m.mostWays = stepsWithMemory, maxWays
			for variable, values := range m.remembered {
				if r.Values[i].takes(variable) && !slices.Contains(values, i) {
					m.remembered[variable] = append(values, i)
				}
			}
		}
	}
	return m
}

// stepper takes the ways of attempts over one row.
type stepper struct {
	*matcher
	fieldsOf func(row int64) []crdt.Value
	testedOf func(row int64) tested
	traces   bool
	links    []link   // of the present trace
	traced   [2][]way // the memory of its ways

	row     int64
	fields  []crdt.Value // of that row
	tested               // likewise
	failure error        // of the first expression that has failed for it

	scratch []crdt.Value
	visits  []visit // by state
	round   int     // counts the calls of step
	last    remembering
}

// tested says by variable whether a condition without a memory has been tested for a row, and with which result.
type tested struct{ known, holds uint64 }

// remembering is a row that was added to some values of a memory. Ways that do the same share the result, and so can be merged.
type remembering struct {
	round         int
	values        []int
	before, after *memory
}

// visit is the last way that has reached a state.
type visit struct {
	round  int
	memory *memory
}

// moveTo makes a row the one that step takes.
func (s *stepper) moveTo(row int64) {
	s.row, s.fields, s.tested, s.failure = row, s.fieldsOf(row), s.testedOf(row), nil
	if s.visits == nil {
		s.visits = make([]visit, len(s.states))
	}
}

// outcome is what a row has done to an attempt.
type outcome struct {
	steps   int64
	matches bool  // the best match so far ends with the row
	path    *link // of that match
}

// step appends the ways that follow from those of one attempt. It stops early if they are too many.
func (s *stepper) step(next, ways []way) (_ []way, out outcome) {
	s.round++
	had := len(next)
	for _, w := range ways {
		for _, m := range s.states[w.state].moves {
			out.steps += s.cost
			if w.memory != nil {
				out.steps += w.memory.weight
			}
			taken, ok := s.follow(w, m)
			if !ok || s.visits[m.to] == (visit{s.round, taken.memory}) { // a preferred way has the same future
				continue
			}
			s.visits[m.to] = visit{s.round, taken.memory}
			to := &s.states[m.to]
			if len(to.moves) > 0 {
				next = append(next, taken)
			}
			if to.accepts {
				out.matches, out.path = true, taken.path
				if s.Shortest {
					next = next[:had]
				}
			}
			if to.accepts || len(next)-had > s.mostWays {
				return next, out
			}
		}
	}
	return next, out
}

// follow returns a way after a move, and whether the row allows that move.
func (s *stepper) follow(w way, m move) (_ way, ok bool) {
	for rest := m.unless; rest != 0; rest &= rest - 1 {
		if _, holds := s.take(w.memory, bits.TrailingZeros64(rest)); holds {
			return w, false
		}
	}
	w.state = m.to
	w.memory, ok = s.take(w.memory, m.variable)
	if ok && s.traces {
		s.links = append(s.links, link{int64(m.variable), w.path})
		w.path = &s.links[len(s.links)-1]
	}
	return w, ok
}

// take reports whether the row satisfies a variable, and returns the memory with that row. An expression that fails is not satisfied.
func (s *stepper) take(before *memory, variable int) (_ *memory, holds bool) {
	bit := uint64(1) << variable
	if s.depends&bit == 0 {
		if s.known&bit == 0 && s.test(nil, variable) {
			s.holds |= bit
		}
		s.known |= bit
		if s.holds&bit == 0 {
			return nil, false
		}
	}
	after, err := s.remember(before, variable)
	if err != nil {
		s.fail(variable, err)
		return nil, false
	}
	return after, s.depends&bit == 0 || s.test(after, variable)
}

func (s *stepper) remember(before *memory, variable int) (*memory, error) {
	values := s.remembered[variable]
	if values == nil {
		return before, nil
	}
	if last := &s.last; last.round == s.round && last.before == before && slices.Equal(last.values, values) {
		return last.after, nil
	}
	after := &memory{registers: make([]register, len(s.Values))}
	if before != nil {
		copy(after.registers, before.registers)
	}
	for _, i := range values {
		g := &after.registers[i]
		if g.cell != nil {
			g.cell = g.cell.Clone()
		}
		if err := g.add(&s.Values[i], s.row, s.fields); err != nil {
			return nil, err
		}
	}
	size := 0
	for i := range after.registers {
		size += after.registers[i].size()
	}
	after.weight = int64(max(size-smallMemory, 0) / bytesPerStep)
	s.last = remembering{s.round, values, before, after}
	return after, nil
}

func (s *stepper) test(m *memory, variable int) bool {
	c, fields := &s.Conditions[variable], s.fields
	if c.Test == nil {
		return true
	}
	if c.Reads != nil {
		s.scratch = append(s.scratch[:0], fields...)
		fields = s.scratch
	}
	for _, i := range c.Reads {
		var err error
		if fields[i], err = s.read(m, i); err != nil {
			s.fail(variable, err)
			return false
		}
	}
	v, err := c.Test(fields)
	if err != nil {
		s.fail(variable, err)
	}
	return err == nil && v == crdt.Bool(true)
}

// read returns one of the Values at the present row.
func (s *stepper) read(m *memory, i int) (crdt.Value, error) {
	switch v := &s.Values[i]; {
	case v.isLocal():
		return v.of(s.fieldsOf(s.row - int64(v.Back)))
	case m == nil:
		return new(register).result(v, s.fieldsOf)
	default:
		return m.registers[i].result(v, s.fieldsOf)
	}
}

func (s *stepper) fail(variable int, err error) {
	s.failure = cmp.Or(s.failure, fmt.Errorf("the condition of %s: %w", s.Variables[variable], err))
}

// trace appends the variable of each row of a match, given its first row and the one after its last. It repeats the attempt, so that
// the many which give no match need not keep their paths.
func (s *stepper) trace(variables []int, first, end int64) []int {
	s.traces, s.links = true, s.links[:0]
	ways, next := append(s.traced[0][:0], way{}), s.traced[1]
	var last outcome
	for row := first; row < end; row++ {
		s.moveTo(row)
		next, last = s.step(next[:0], ways)
		ways, next = next, ways
	}
	s.traces, s.traced = false, [2][]way{ways, next}
	had := len(variables)
	for l := last.path; l != nil; l = l.earlier {
		variables = append(variables, int(l.item))
	}
	slices.Reverse(variables[had:])
	return variables
}
