package query

import (
	"cmp"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/sql"
)

// producer fills the slots of some relations with each of their rows in turn, and calls next.
type producer func(next func() error) error

// once produces one row, of no relation.
func once(next func() error) error { return next() }

// divide returns the conditions that read only some origins, and the others.
func divide(all []*condition, known origins) (within, others []*condition) {
	for _, c := range all {
		if c.needs.within(known) {
			within = append(within, c)
		} else {
			others = append(others, c)
		}
	}
	return within, others
}

func (l *level) holds(all []*condition) (bool, error) {
	for _, c := range all {
		if ok, err := c.holds(l.row); !ok {
			return false, err
		}
	}
	return true, nil
}

func (l *level) filtered(rows producer, where []*condition) producer {
	if len(where) == 0 {
		return rows
	}
	return func(next func() error) error {
		return rows(func() error {
			if ok, err := l.holds(where); !ok {
				return err
			}
			return next()
		})
	}
}

// arrange returns the producer of a node's rows that meet some conditions. Each is checked as early as it can be. again says that the
// producer runs many times, and so must not scan the same rows each time.
func (l *level) arrange(n *node, where []*condition, again bool) producer {
	switch {
	case n.has == 0:
		return once
	case n.isInner():
		return l.arrangeInner(n, slices.Concat(n.on, where), again)
	case n.table == nil:
		var early []*condition
		if !n.rule(1).Singles {
			early, where = divide(where, n.parts[0].has|outside)
		}
		left := side{rows: l.arrange(n.parts[0], early, again), has: n.parts[0].has, Rule: n.rule(0)}
		j := l.join(n.at, left, n.parts[1], n.rule(1), n.on, again)
		j.nearest = n.nearest
		return l.filtered(j.run, where)
	case again && n.needs == 0:
		return l.join(n.at, side{rows: once, Rule: onlyPairs}, n, onlyPairs, where, again).run
	}
	return l.filtered(l.scanner(n, where, request{again: again}), where)
}

// arrangeInner begins with the first part. It takes next one that an equality ties to those before it, or else the next in the text.
func (l *level) arrangeInner(n *node, where []*condition, again bool) producer {
	has := n.parts[0].has
	on, where := divide(where, has|outside)
	rows := l.arrange(n.parts[0], on, again)
	for rest := slices.Clone(n.parts[1:]); len(rest) > 0; {
		i := max(0, slices.IndexFunc(rest, func(part *node) bool {
			return (part.needs & n.has).within(has) && slices.ContainsFunc(where, func(c *condition) bool { return c.keys(has, part.has) != nil })
		}))
		on, where = divide(where, has|rest[i].has|outside)
		rows = l.join(rest[i].at, side{rows: rows, has: has, Rule: onlyPairs}, rest[i], onlyPairs, on, again).run
		has |= rest[i].has
		rest = slices.Delete(rest, i, i+1)
	}
	return rows
}

// keys returns the sides of an equality between two sets of relations, in their order, or nil if the condition is none.
func (c *condition) keys(left, right origins) []*term {
	for i, x := range c.sides {
		if y := c.sides[1-i]; x.needs.within(left|outside) && y.needs.within(right) && y.needs != 0 {
			return []*term{x, y}
		}
	}
	return nil
}

// scanner returns the producer of a relation's rows. It adds the bounds and the sink to a request.
func (l *level) scanner(n *node, where []*condition, asked request) producer {
	used := l.usedSlots(n.has)
	known := l.boundsOfAll(where)
	if n.has&l.nearest == 0 {
		known = joined(l.bounds, known, true)
	}
	bounds := map[int]Bound{}
	for i, b := range known {
		if l.slots[i].of == n.has {
			bounds[i-n.first] = b
		}
	}
	return func(next func() error) error {
		return n.table.run(request{bounds: bounds, again: asked.again, edgesOnly: asked.edgesOnly, row: func(row []crdt.Value) error {
			for _, i := range used {
				l.row[i] = row[i-n.first]
			}
			return next()
		}})
	}
}

// onlyPairs is the rule for either side of an inner join.
var onlyPairs = pairing.Rule{Pairs: true}

// side is one input of a join.
type side struct {
	pairing.Rule
	rows    producer
	has     origins
	slots   []int
	keys    []*term
	meeting pairing.Run
}

// joiner finds the candidates of a join. It holds the rows of one side by their keys, and streams the other. Without keys all rows are candidates.
type joiner struct {
	*level
	at           sql.Node
	stream, held side
	on           []*condition // beside the keys
	again        bool
	lasting      bool     // the held rows serve all runs
	lateral      bool     // the second side reads the first
	nearest      *nearest // of an ASOF JOIN; else nil

	store *store           // nil until the rows are held
	index map[string][]int // numbers of rows
	id    []byte
}

func (l *level) join(at sql.Node, left side, right *node, rule pairing.Rule, on []*condition, again bool) *joiner {
	var early []*condition
	if !rule.Singles {
		early, on = divide(on, right.has)
	}
	j := &joiner{level: l, at: at, stream: left, again: again, lasting: again && right.needs == 0}
	j.stream.slots = l.usedSlots(left.has)
	j.held = side{rows: l.arrange(right, early, right.needs != 0), has: right.has, slots: l.usedSlots(right.has), Rule: rule}
	if right.needs&left.has != 0 {
		j.on, j.lateral = on, true
		return j
	}
	for _, c := range on {
		if keys := c.keys(left.has, right.has); keys != nil {
			j.stream.keys = append(j.stream.keys, keys[0])
			j.held.keys = append(j.held.keys, keys[1])
		} else {
			j.on = append(j.on, c)
		}
	}
	return j
}

func (j *joiner) run(next func() error) error {
	if j.lateral {
		return j.runLateral(next)
	}
	err := j.hold()
	if errors.Is(err, errFull) && !j.again && j.nearest == nil { // nothing tells the sizes of relations, but the other side may fit
		j.stream, j.held = j.held, j.stream
		err = j.hold()
	}
	if err != nil {
		return err
	}
	if !j.lasting {
		defer j.drop()
	}
	if len(j.store.rows) == 0 && !j.stream.Singles {
		return nil
	}
	if j.held.Singles {
		j.held.meeting.Begin(j.held.Rule, len(j.store.rows))
	}
	if err := j.stream.rows(func() error { return j.probe(next) }); err != nil {
		return err
	}
	for n := range j.held.meeting.Singles {
		j.store.load(j.row, n)
		if err := j.without(&j.stream, next); err != nil {
			return err
		}
	}
	return nil
}

// numberBytes is about what a row's number takes in a list that grows.
const numberBytes = 16

func (j *joiner) hold() error {
	if j.store != nil {
		return nil
	}
	j.store = &store{memory: j.memory.part(), slots: j.held.slots}
	j.index = map[string][]int{}
	err := j.held.rows(func() error {
		ok, err := j.identify(j.held.keys)
		if err != nil || (!ok && !j.held.Singles) {
			return err
		}
		size := numberBytes
		if ok {
			others := j.index[string(j.id)]
			if others == nil {
				size += entryBytes + len(j.id)
			}
			j.index[string(j.id)] = append(others, len(j.store.rows))
		}
		return cmp.Or(j.store.memory.take(size), j.store.add(j.row))
	})
	if err == nil && j.nearest != nil {
		err = j.sortHeld()
	}
	if err != nil {
		j.drop()
	}
	return err
}

func (j *joiner) drop() {
	j.store.memory.release()
	j.store = nil
	j.index = nil
	j.held.meeting = pairing.Run{}
}

// identify sets the id of the row's keys. It reports whether they can equal any, which null can't.
func (j *joiner) identify(keys []*term) (bool, error) {
	j.id = j.id[:0]
	for _, key := range keys {
		v, err := key.eval(j.row)
		if err != nil || v.IsNull() {
			return false, err
		}
		j.id = v.AppendKey(j.id)
		if len(j.id) > maxValueBytes {
			return false, valueTooLarge(key.at)
		}
	}
	return true, nil
}

// probe pairs the row at hand with the held ones.
func (j *joiner) probe(next func() error) error {
	ok, err := j.identify(j.stream.keys)
	if err != nil {
		return err
	}
	var candidates []int
	if ok {
		candidates = j.index[string(j.id)]
	}
	if j.nearest != nil {
		return j.pairNearest(candidates, next)
	}
	j.stream.meeting.Begin(j.stream.Rule, 1)
	err = j.stream.meeting.Meet(0, len(candidates), func(i int) (bool, error) {
		j.store.load(j.row, candidates[i])
		paired, err := j.try(next)
		if paired && j.held.Singles {
			j.held.meeting.Met(candidates[i])
		}
		return paired, err
	})
	if err == nil && j.stream.meeting.Single(0) {
		return j.without(&j.held, next)
	}
	return err
}

// try passes on the pair at hand if it meets the conditions.
func (j *joiner) try(next func() error) (paired bool, _ error) {
	if err := j.spend(j.at); err != nil {
		return false, err
	}
	if ok, err := j.holds(j.on); !ok {
		return false, err
	}
	return true, next()
}

// without passes on the row at hand with nulls for one side.
func (j *joiner) without(s *side, next func() error) error {
	for _, i := range s.slots {
		j.row[i] = crdt.Null()
	}
	if err := j.spend(j.at); err != nil {
		return err
	}
	return next()
}

// runLateral makes the right side's rows anew for each row of the left, and holds none.
func (j *joiner) runLateral(next func() error) error {
	return j.stream.rows(func() error {
		j.stream.meeting.Begin(j.stream.Rule, 1)
		err := j.held.rows(func() error {
			return j.stream.meeting.Meet(0, 1, func(int) (bool, error) { return j.try(next) })
		})
		if err == nil && j.stream.meeting.Single(0) {
			return j.without(&j.held, next)
		}
		return err
	})
}
