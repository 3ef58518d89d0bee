package changecache

import (
	"bytes"
	"cmp"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// batch is what some steps in a row have done to a stage. It never changes once it is made, so all readers share it.
type batch struct {
	first, last uint64         // the indexes of its steps
	changed     []changedGroup // by key
	bytes       int            // of the groups
}

// changedGroup is a group that a batch has changed. Its states are known if the tables had it.
type changedGroup struct {
	key           []byte
	changes       []change
	before, after group
	lane          int
	known         bool
}

// between returns the steps after one index, up to another.
func between(steps []step, after, upTo uint64) []step {
	above := func(index uint64) int {
		return sort.Search(len(steps), func(i int) bool { return steps[i].index > index })
	}
	return steps[above(min(after, upTo)):above(upTo)]
}

// groupsOf returns the groups that some steps change, without their states.
func groupsOf(keys plan.Keys, steps []step) []changedGroup {
	changes := changesOf(steps)
	changed := make([]changedGroup, 0, len(changes))
	for len(changes) > 0 {
		key, lane := groupOf(keys, changes[0].suffix)
		n := 0
		for ; n < len(changes) && (n == 0 || keyspace.HasMembers(changes[n].suffix, key)); n++ {
			changes[n].suffix = changes[n].suffix[len(key):]
		}
		changed = append(changed, changedGroup{key: key, changes: changes[:n], lane: lane})
		changes = changes[n:]
	}
	return changed
}

func search(changed []changedGroup, key []byte) (place int, found bool) {
	return sort.Find(len(changed), func(i int) int { return bytes.Compare(key, changed[i].key) })
}

// within returns the group's changes after one index, up to another.
func (g *changedGroup) within(after, upTo uint64) []change {
	outside := func(c change) bool { return c.index <= after || c.index > upTo }
	if !slices.ContainsFunc(g.changes, outside) {
		return g.changes
	}
	return slices.DeleteFunc(slices.Clone(g.changes), outside)
}

// tables has the groups of a stage in one state, and the batches that lead back to earlier ones.
type tables struct {
	index uint64 // of that state
	lanes [2]table

	batches []*batch // oldest first
	oldest  uint64   // the batches have all steps after this index
	merger  merger
	touched byte // keeps the compiler from dropping what prefetch reads
}

// size leaves out the batches, which mostly end with their pass.
func (t *tables) size() int { return t.lanes[0].size() + t.lanes[1].size() }

// advance brings the tables to a later index, and keeps the steps up to there as a batch.
func (t *tables) advance(keys plan.Keys, steps []step, index uint64) (err error) {
	steps = between(steps, t.index, index)
	t.index = max(t.index, index)
	if len(steps) == 0 {
		return nil
	}
	b := &batch{first: steps[0].index, last: steps[len(steps)-1].index, changed: groupsOf(keys, steps)}
	var states arena
	for i := range b.changed {
		if i%prefetched == 0 {
			t.prefetch(b.changed[i:min(i+prefetched, len(b.changed))])
		}
		g := &b.changed[i]
		t.lanes[g.lane].update(g.key, func(before group) group {
			err = cmp.Or(err, g.resolve(before, &t.merger, &states))
			b.bytes += len(g.before) + len(g.after)
			return g.after
		})
	}
	t.batches = append(t.batches, b)
	return err
}

// prefetched is how many groups are brought into the processor's cache at a time.
const prefetched = 32

// prefetch touches the entries of some groups. Scattered keys miss the processor's cache in the index and again in their segment. In short
// loops these misses overlap.
func (t *tables) prefetch(changed []changedGroup) {
	var slots [prefetched]*place
	var places [prefetched]place
	for i := range changed {
		if x := &t.lanes[changed[i].lane].places; x.count > 0 {
			slots[i] = &x.slots[x.home(hashOf(changed[i].key))]
		}
	}
	for i, slot := range slots {
		if slot != nil {
			places[i] = *slot
		}
	}
	for i, p := range places {
		if p != 0 {
			t.touched += t.lanes[changed[i].lane].from(p)[0]
		}
	}
}

// resolve takes a changed group as it was before its changes.
func (g *changedGroup) resolve(before group, x *merger, states *arena) error {
	g.before, g.known = states.copy(before), true
	after, err := x.apply(before, g.changes)
	g.after = states.copy(after)
	return err
}

// sharedBatch returns the batch that consists of some steps, or nil.
func (t *tables) sharedBatch(steps []step) *batch {
	for _, b := range t.batches {
		if b.first == steps[0].index && b.last == steps[len(steps)-1].index {
			return b
		}
	}
	return nil
}

// groupAt returns a group as it was at an index up to the tables' own, if that is known. It is valid until the next call.
func (t *tables) groupAt(index uint64, lane int, key []byte) (_ group, known bool) {
	if index < t.oldest {
		return nil, false
	}
	for _, b := range t.batches {
		if b.last <= index {
			continue
		}
		i, found := search(b.changed, key)
		if !found {
			continue
		}
		g := &b.changed[i]
		if !g.known || index < b.first {
			return g.before, g.known
		}
		then, err := t.merger.apply(g.before, g.within(0, index))
		return then, err == nil
	}
	return t.lanes[lane].get(key)
}

// learn takes a group that the store had at an index up to the tables' own.
func (t *tables) learn(index uint64, lane int, key []byte, g group) (err error) {
	t.lanes[lane].misses++
	if index < t.oldest {
		return nil
	}
	for _, b := range t.batches {
		if b.last <= index {
			continue
		}
		if i, found := search(b.changed, key); found {
			if g, err = t.merger.apply(bytes.Clone(g), b.changed[i].within(index, b.last)); err != nil {
				return err
			}
		}
	}
	t.lanes[lane].put(key, g)
	return nil
}

// maxBatches bounds the batches that are kept for a reader that lags. Searching more of them would cost as much as a seek.
const maxBatches = 256

// trim drops the batches up to an index, and then the oldest while they are too many or take more than some bytes. It returns what the
// others take.
func (t *tables) trim(upTo uint64, most int64) (bytes int) {
	keep := len(t.batches)
	for ; keep > max(len(t.batches)-maxBatches, 0); keep-- {
		b := t.batches[keep-1]
		if b.last <= upTo || int64(bytes+b.bytes) > most {
			break
		}
		bytes += b.bytes
	}
	if keep > 0 {
		t.oldest = t.batches[keep-1].last
		t.batches = slices.Delete(t.batches, 0, keep)
	}
	return bytes
}

// arena hands out copies of groups from blocks that grow with it.
type arena struct{ block []byte }

func (a *arena) copy(g group) group {
	const largest = 64 << 10
	if len(g) > cap(a.block)-len(a.block) {
		a.block = make([]byte, 0, max(min(2*cap(a.block), largest), 4*len(g)))
	}
	start := len(a.block)
	a.block = append(a.block, g...)
	return a.block[start:len(a.block):len(a.block)]
}
