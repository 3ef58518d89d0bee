package shard

import (
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/cache"
	"github.com/watershed-db/watershed/keyspace"
)

// stretches caches the older cells of long sessions, merged. It is no part of the state: commands and reads have the same results without it.
type stretches struct {
	mu      sync.Mutex
	applied uint64
	closed  bool
	of      *cache.Table[sessionKey, longSession]
}

type sessionKey struct {
	stage stageID
	key   string
}

// longSession is what is known of a key. A reader's view may be behind the commands, so a key is first only watched. The next reader
// then knows which of its cells no command has changed since.
type longSession struct {
	watched uint64 // the index after which commands are noted in changed
	changed int64  // the least slot time that they have written

	stretch *keyspace.Stretch // may be nil
	since   uint64            // it holds for views from this index on
	copies  []keyspace.Copy   // that have these copies
}

// longSessionBytes is about what a longSession takes besides its key and cell.
const longSessionBytes = 256

func newStretches(memory budget.Memory, applied uint64) *stretches {
	return &stretches{applied: applied, of: cache.NewTable[sessionKey, longSession](memory)}
}

// close frees the memory. Snapshots that are still open then cache nothing.
func (c *stretches) close() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.of.Clear()
}

// note takes a command's writes, before any snapshot has them.
func (c *stretches) note(after *State, w *Writes) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.applied = after.Index
	if len(w.Drops)+len(w.Replaces)+len(w.Adds) == 0 || c.of.Len() == 0 {
		return
	}
	for _, d := range w.Drops {
		if g := after.Generation(d.Generation); g == nil || d.All || (d.Origin != fedOrigin && d.UpTo > g.Horizon) { // readers check the horizon
			c.of.DeleteFunc(func(k sessionKey, _ *longSession) bool { return k.stage.generation == d.Generation })
		}
	}
	for _, r := range w.Replaces {
		c.noteSlots(after.Generation(r.Generation), r.Origin, r.Deltas)
	}
	for _, a := range w.Adds {
		c.noteSlots(after.Generation(a.Generation), a.Origin, a.Deltas)
	}
}

func (c *stretches) noteSlots(g *Generation, origin crdt.RegionID, written []crdt.Delta) {
	if g == nil || origin == fedOrigin {
		return
	}
	for _, stage := range g.withPreviews(g.Plan.TopicStages()) {
		if stage.Window.Kind != keyspace.Session {
			continue
		}
		keys := stage.Keys()
		for _, d := range stage.Own(written) {
			s := c.of.Peek(sessionKey{stageID{g.ID, stage.Number}, string(keys.UserKey(d.Slot.Key))})
			if s == nil {
				continue
			}
			s.changed = min(s.changed, d.Slot.Time)
			if s.stretch != nil && d.Slot.Time <= s.stretch.Tail {
				s.stretch = nil
			}
		}
	}
}

// in returns the stretches of a stage in the view with an index, or nil if the stage has none.
func (c *stretches) in(g *StageView, view uint64) keyspace.Stretches {
	if c == nil || g.Spec.Window.Kind != keyspace.Session || g.Spec.IsFed() {
		return nil
	}
	return stageStretches{c, g, view}
}

type stageStretches struct {
	*stretches
	g    *StageView
	view uint64
}

func (c stageStretches) name(key []byte) sessionKey {
	return sessionKey{stageID{c.g.ID, c.g.Spec.Number}, string(key)}
}

// retains reports whether a stretch exists, and the view's horizon has taken none of its cells.
func (c stageStretches) retains(s *keyspace.Stretch) bool {
	return s != nil && s.Head > c.g.Generation.Horizon
}

// Of implements keyspace.Stretches.
func (c stageStretches) Of(key []byte) *keyspace.Stretch {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.of.Get(c.name(key))
	if s == nil || c.view < s.since || !c.retains(s.stretch) || !slices.Equal(s.copies, c.g.copies()) {
		return nil
	}
	return s.stretch
}

// Renew implements keyspace.Stretches. Commands go on while it builds.
func (c stageStretches) Renew(key []byte, build func(before int64) *keyspace.Stretch) {
	name := c.name(key)
	s, was := c.watch(name)
	if s == nil || c.view < was.watched {
		return
	}
	built := build(was.changed)

	c.mu.Lock()
	defer c.mu.Unlock()
	if s.watched != was.watched { // another reader was faster
		return
	}
	if c.retains(built) && built.Tail < s.changed {
		s.stretch, s.since, s.copies = built, s.watched, c.g.copies()
		c.of.Resize(name, s, longSessionBytes+len(key)+cap(built.Cell)+built.Sets.Size())
	}
	s.watched, s.changed = c.applied, crdt.MaxTime
}

// watch returns a key's entry and a copy of it. If there is none it makes one and returns nil, since most sessions are read only once.
func (c *stretches) watch(name sessionKey) (*longSession, longSession) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.of.Peek(name); s != nil {
		return s, *s
	}
	if !c.closed {
		c.of.Put(name, &longSession{watched: c.applied, changed: crdt.MaxTime}, longSessionBytes+len(name.key))
	}
	return nil, longSession{}
}
