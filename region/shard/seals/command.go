package seals

import (
	"maps"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Store receives the writes of a command. A nil value deletes.
type Store interface{ Set(key, value []byte) }

// Freeze makes the shard take no more of a log until it learns the log's seal, so the greatest point that its region reports
// stays the greatest.
type Freeze struct{ Log crdt.Source }

func (c *Freeze) AppendBody(b []byte) []byte { return crdt.AppendSource(b, c.Log) }

func (c *Freeze) ReadBody(r *catalog.Reader) { c.Log = r.Log() }

// Freeze returns the state after the command, s itself for a duplicate.
func (s *State) Freeze(store Store, c *Freeze) *State {
	if s.Frozen(c.Log) {
		return s
	}
	next := &State{at: s.at, of: s.of, frozen: map[crdt.Source]bool{c.Log: true}}
	maps.Copy(next.frozen, s.frozen)
	store.Set(frozenKey(c.Log), []byte{catalog.RecordVersion})
	return next
}

// Tell tells the shard all seals, as the catalog stood at its last entry about one.
type Tell struct {
	At    crdt.GenerationID // that entry's id
	Seals []catalog.Seal    // in order of log
}

// NewTell returns the command that tells shards about seals.
func NewTell(r *catalog.Catalog) *Tell { return &Tell{r.SealAt(), r.Seals()} }

func (c *Tell) AppendBody(b []byte) []byte {
	return wire.AppendList(append(b, c.At[:]...), c.Seals, catalog.Seal.AppendTo)
}

func (c *Tell) ReadBody(r *catalog.Reader) {
	c.At = r.Take16()
	c.Seals = wire.List(&r.Reader, catalog.MaxSources, r.Seal, func(a, b catalog.Seal) int { return crdt.CompareSources(a.Log, b.Log) })
}

func (c *Tell) state() *State {
	s := &State{at: c.At, of: make(map[crdt.Source]*catalog.Seal, len(c.Seals)), frozen: map[crdt.Source]bool{}}
	for i := range c.Seals {
		s.of[c.Seals[i].Log] = &c.Seals[i]
	}
	return s
}

// Tell returns the state after the command, s itself for a duplicate. A seal ends the promise on its log.
func (s *State) Tell(store Store, c *Tell) *State {
	if !s.Before(c.At) {
		return s
	}
	next := c.state()
	maps.Copy(next.frozen, s.frozen)
	for i := range c.Seals { // in order: the shard's hash chain covers the writes
		if log := c.Seals[i].Log; next.frozen[log] {
			delete(next.frozen, log)
			store.Set(frozenKey(log), nil)
		}
	}
	store.Set(toldKey(), c.AppendBody([]byte{catalog.RecordVersion}))
	return next
}
