package shard

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/region/shard/foldlog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// beginWork returns the time for countWork.
func (m *Machine) beginWork() (now time.Time) {
	if m.o.Meter != nil {
		return m.o.Now()
	}
	return now
}

// countWork charges the time that a command has taken to the stage whose slots it brings.
func (m *Machine) countWork(st *State, c Command, began time.Time) {
	if m.o.Meter == nil {
		return
	}
	if key, ok := chargedFor(st, c); ok {
		key.Shard = uint32(st.Shard)
		m.o.Meter.Add(key, meter.Apply, m.o.Now().Sub(began))
	}
}

func chargedFor(st *State, c Command) (key meter.Key, ok bool) {
	switch c := c.(type) {
	case *Advance:
		key.Generation = c.Generation
		if g := st.Generation(c.Generation); g != nil && len(c.Deltas) > 0 {
			// It may bring slots of several stages. One of them is a sample, which is right on average.
			if stage, _ := g.Plan.CutPrefix(c.Deltas[st.Index%uint64(len(c.Deltas))].Slot.Key); stage != nil {
				key.Stage = stage.Number
			}
		}
		return key, true
	case *Step:
		return meter.Key{Generation: c.Generation}, true
	case *Install:
		return meter.Key{Generation: c.Generation}, true
	case *Feed:
		if g := st.Generation(c.Generation); g != nil && c.Edge >= 1 && c.Edge <= len(g.edges) {
			return meter.Key{Generation: c.Generation, Stage: g.Plan.StageAt(g.Edge(c.Edge).To).Original().Number}, true
		}
	case *Feeds:
		if len(c.List) > 0 {
			return chargedFor(st, c.List[0])
		}
	}
	return key, false
}

// StageBytes estimates the size of each stage's state. Stages that read topics share their copies, which are divided by counted records.
func (m *Machine) StageBytes(g *Generation) ([]uint64, error) {
	sizes := make([]uint64, g.Stages())
	for _, e := range g.edges {
		bytes, err := m.o.Store.BytesOf(g.FedBy(e.Number))
		if err != nil {
			return nil, err
		}
		sizes[g.Plan.StageAt(e.To).Original().Number] += bytes
	}
	var copies []keyspace.Copy
	for _, region := range g.Origins() {
		copies = append(copies, g.Current(region))
	}
	shared, err := m.o.Store.BytesOf(copies...)
	if err != nil {
		return nil, err
	}
	records, all := make([]uint64, len(sizes)), uint64(0)
	for source, p := range g.Points() {
		if stage, _ := g.Plan.ReaderOf(int(source.Input)); stage != nil {
			records[stage.Number] += p.Counts[crdt.Counted]
			all += p.Counts[crdt.Counted]
		}
	}
	for i, n := range records {
		sizes[i] += uint64(float64(shared) * float64(n) / float64(max(all, 1)))
	}
	folded, err := m.foldBytes(g)
	if err != nil {
		return nil, err
	}
	sizes[len(sizes)-1] += folded
	return sizes, nil
}

// foldBytes estimates the size of a fold's table: the states and timers of its keys, and the rows that wait for sinks.
func (m *Machine) foldBytes(g *Generation) (uint64, error) {
	if !g.Plan.Needs().Owner {
		return 0, nil
	}
	snap, err := m.Snapshot()
	if err != nil {
		return 0, err
	}
	defer snap.Close()
	owned, err := snap.Owned()
	if err != nil {
		return 0, err
	}
	return m.o.Store.BytesUnder(ownedlog.Prefix(owned, foldlog.Table(g.ID)))
}
