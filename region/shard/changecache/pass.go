package changecache

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// State is a state of the shard. Its view is asked for only if memory does not suffice.
type State struct {
	Index uint64
	View  func() (*keyspace.View, error)
}

// Pass answers for a stage in the present state, and perhaps in an earlier one. It reads a group from the store at most once, in the
// earlier state, and gets the present one by applying the changes. One goroutine uses it, and must end it.
type Pass struct {
	cache  *Cache
	stage  Stage
	keys   plan.Keys
	tables *tables // of the present state; nil if the pass answers nothing

	stored  State // whose view is read: the earlier state, or else the present
	present uint64
	// exact says that whether it answers does not depend on what the tables held.
	exact bool

	changed []changedGroup // by key
	near    int            // the one that was looked for last
	end     []byte         // the key of the last one's row; no later one is read
	scans   [2]*scan
	merger  merger
	err     error
}

// Begin begins the pass of an outlet. past is the state of its last batch, or else the present again.
func (c *Cache) Begin(stage Stage, past, present State) *Pass {
	if !c.inUse.TryLock() {
		return &Pass{}
	}
	p, n := c.newPass(stage, present.Index), c.log.read(outletLogBytes, stage.Time)
	t := c.tablesFor(n)
	if !n.unbroken || t.index > present.Index {
		return p
	}
	p.tables, p.stored = t, past
	if t.index > past.Index {
		p.stored = present
	}
	p.run(n.steps)
	return p
}

// BeginWithin begins a pass for the command that is being applied, which has made some writes so far, and makes no others to the stage.
// Which groups the pass answers for depends only on the state before and on these writes, so it is the same on every replica.
func (c *Cache) BeginWithin(stage Stage, before State, command Command) *Pass {
	if !c.inUse.TryLock() { // a deposed leader's feeder has not ended yet
		return New(nil, nil).BeginWithin(stage, before, command)
	}
	p, n := c.newPass(stage, command.Index), c.log.read(followerLogBytes, stage.Time)
	if !n.unbroken {
		n.since = before.Index
	}
	p.tables, p.stored, p.exact = c.tablesFor(n), before, true
	p.run(appendSteps(slices.Clip(n.steps), command.Index, stage.Time, stage.Copies, command.Writes))
	return p
}

func (c *Cache) newPass(stage Stage, present uint64) *Pass {
	return &Pass{cache: c, stage: stage, keys: stage.Spec.Keys(), present: present}
}

// tablesFor returns tables that some news can bring up to date. They may be empty.
func (c *Cache) tablesFor(n news) *tables {
	t := c.cached.Get(struct{}{})
	if t == nil || n.gap || t.index < n.since {
		c.cached.Clear()
		t, c.granted = &tables{index: max(n.since, n.taken)}, 0
		for i := range t.lanes {
			t.lanes[i].room = func(more int) bool { return c.room(t, more) }
		}
	}
	return t
}

// run brings the tables to the stored state, lets them read ahead there, and then brings them to the present.
func (p *Pass) run(steps []step) {
	p.advance(steps, p.stored.Index)
	for lane := range p.tables.lanes {
		if t := &p.tables.lanes[lane]; t.misses > 0 && !t.whole && !t.lost && p.err == nil {
			view, err := p.stored.View()
			if err == nil {
				err = t.readAhead(view, &p.stage, lane, countChanges(steps))
			}
			p.err = err
		}
	}
	if p.stored.Index < p.present {
		p.advance(steps, p.present)
	}
	if n := len(p.changed); n > 0 {
		p.end = p.rowKey(p.changed[n-1].key)
	}
}

// rowKey returns the key of a group without its input.
func (p *Pass) rowKey(key []byte) []byte {
	if p.keys.Grouped {
		return key[:len(key)-record.InputSize]
	}
	return key
}

// advance applies the steps up to an index to the groups that the tables have, and keeps the changes of all.
func (p *Pass) advance(steps []step, index uint64) {
	after := func(index uint64) int {
		return sort.Search(len(steps), func(i int) bool { return steps[i].index > index })
	}
	changes := changesOf(steps[after(p.tables.index):after(index)])
	p.tables.index, p.changed = index, make([]changedGroup, 0, len(changes))
	for len(changes) > 0 {
		var g changedGroup
		g.key, g.lane = groupOf(p.keys, changes[0].suffix)
		n := 0
		for ; n < len(changes) && (n == 0 || keyspace.HasMembers(changes[n].suffix, g.key)); n++ {
			changes[n].suffix = changes[n].suffix[len(g.key):]
		}
		g.changes, changes = changes[:n], changes[n:]
		if before, known := p.held(g.lane, g.key); known {
			p.resolve(&g, before)
		}
		p.changed = append(p.changed, g)
	}
}

// held returns a group from the tables. An exact pass takes one for too large only if it still is so in the store.
func (p *Pass) held(lane int, key []byte) (g group, known bool) {
	g, known = p.tables.lanes[lane].get(key)
	return g, known && !(p.exact && g.mayHaveShrunk())
}

// resolve takes a changed group as it was before its changes, which must never change.
func (p *Pass) resolve(g *changedGroup, before group) {
	g.before, g.known = before, true
	if before.isTooLarge() {
		g.after = before.despite(g.changes)
	} else {
		var err error
		g.after, err = p.merger.apply(before, g.changes)
		p.err = cmp.Or(p.err, err)
	}
	g.after = p.tables.lanes[g.lane].put(g.key, g.after)
}

// changeOf returns a key's changedGroup, or nil.
func (p *Pass) changeOf(key []byte) *changedGroup {
	// Readers go by ascending keys, and ask for most of them several times.
	for i := max(p.near-1, 0); i < min(p.near+2, len(p.changed)); i++ {
		switch order := bytes.Compare(p.changed[i].key, key); {
		case order == 0:
			p.near = i
			return &p.changed[i]
		case order > 0 && (i == 0 || bytes.Compare(p.changed[i-1].key, key) < 0):
			return nil
		}
	}
	i, found := sort.Find(len(p.changed), func(i int) int { return bytes.Compare(key, p.changed[i].key) })
	p.near = i
	if !found {
		return nil
	}
	return &p.changed[i]
}

// find returns a group in the earlier or the present state, unless only the store has it. If only one record is wanted, whose key without
// its part is given, the group may lack the others, and is then appended to spare.
func (p *Pass) find(earlier bool, lane int, key, only []byte, spare *group) (g group, ok bool) {
	changed := p.changeOf(key)
	if changed != nil && only != nil {
		if m, exchanged := changed.exchange(only[len(key):], earlier); exchanged {
			start := len(*spare)
			if len(m.cell) <= maxGroup {
				*spare = spare.with(&m)
			}
			return (*spare)[start:], len(m.cell) <= maxGroup
		}
	}
	if changed == nil || p.stored.Index == p.present {
		if g, ok = p.held(lane, key); !ok {
			if g, ok = p.load(lane, key); ok {
				g = p.tables.lanes[lane].put(key, g)
			}
		}
		return g, ok && !g.isTooLarge()
	}
	if !changed.known {
		if g, ok = p.load(lane, key); !ok {
			return nil, false
		}
		p.resolve(changed, bytes.Clone(g))
	}
	if g = changed.after; earlier {
		g = changed.before
	}
	return g, !g.isTooLarge()
}

// load reads a group of the stored state. It is valid until the next call.
func (p *Pass) load(lane int, key []byte) (g group, ok bool) {
	if p.err != nil || len(p.changed) == 0 || bytes.Compare(p.rowKey(key), p.end) > 0 {
		return nil, false
	}
	if p.scans[lane] == nil {
		view, err := p.stored.View()
		if err == nil {
			p.scans[lane], err = openScan(view, &p.stage, lane, p.end)
		}
		if err != nil {
			p.err = err
			return nil, false
		}
	}
	s := p.scans[lane]
	p.tables.lanes[lane].misses++
	s.seek(key)
	g = s.take(key)
	return g, !s.failed()
}

// End ends the pass, before its views are closed. It returns the errors of the store, after which it has answered nothing more.
func (p *Pass) End() error {
	c, t, err := p.cache, p.tables, p.err
	for _, s := range p.scans {
		if s != nil {
			err = errors.Join(err, s.close())
		}
	}
	*p = Pass{}
	if c == nil {
		return nil
	}
	defer c.inUse.Unlock()
	if t == nil {
		return nil
	}
	c.granted = t.size()
	c.cached.Put(struct{}{}, t, c.granted)
	if !c.log.release(t.index) || err != nil {
		c.cached.Clear()
	}
	return err
}
