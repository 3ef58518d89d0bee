package shard

import (
	"bytes"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/totals"
)

// noteTotals tells the cache of totals what a command does. The store does not have the command yet. It goes by the writes, so that no
// kind of command can change a slot unnoticed.
func (m *Machine) noteTotals(v *invalidation, stored storeReader) {
	for _, name := range m.totals.Begin(v.after.Index) {
		g := v.after.Generation(name.Generation).Stage(name.Number)
		if stale := v.of(stageID{name.Generation, name.Number}); g == nil || stale.replaced || stale.hidden {
			m.totals.Forget(name)
			continue
		}
		n := gainNoter{cache: m.totals, g: g, copies: g.copies(), stored: stored}
		m.totals.Follow(name, g.Partial, v.cut(n.copies))
		if n.noteAll(v.writes) != nil { // a reader will meet that error
			m.totals.Forget(name)
		}
	}
}

// gainNoter turns a command's writes into what they add to the totals of a stage. It opens the store when it first has to look for repeats.
type gainNoter struct {
	cache  *totals.Cache
	g      *StageView
	copies []keyspace.Copy
	stored storeReader
	iters  []*keyspace.Iter
	gains  *rows.Gains
}

func (n *gainNoter) noteAll(w *Writes) (err error) {
	for _, r := range w.Replaces {
		err = errors.Join(err, n.note(n.seen(keyspace.Copy{Generation: r.Generation, Origin: r.Origin, Number: r.Copy}, r.Deltas), false))
	}
	for _, a := range w.Adds {
		adds := n.gains == nil // otherwise a record may repeat one of this command, which the store lacks
		err = errors.Join(err, n.note(n.seen(keyspace.Copy{Generation: a.Generation, Origin: a.Origin, Number: a.Copy}, a.Deltas), adds))
	}
	return errors.Join(err, closeAll(n.iters))
}

// seen returns what the stage sees of the deltas of a copy.
func (n *gainNoter) seen(written keyspace.Copy, deltas []crdt.Delta) []crdt.Delta {
	for _, c := range n.copies {
		if c.Stored() == written {
			return c.Sees(deltas)
		}
	}
	return nil
}

// note notes the deltas of the watched keys. Unless they only add, the slots of these keys must be read again.
func (n *gainNoter) note(deltas []crdt.Delta, adds bool) (err error) {
	keys, name := n.g.Spec.Keys(), n.g.totalsName()
	for len(deltas) > 0 && err == nil {
		time, key := deltas[0].Slot.Time, keys.UserKey(deltas[0].Slot.Key)
		same := 1
		for same < len(deltas) && deltas[same].Slot.Time == time && bytes.Equal(keys.UserKey(deltas[same].Slot.Key), key) {
			same++
		}
		if scope := n.g.scopeOf(time, key); n.cache.Watches(name, scope) {
			gains := deltas[:same]
			if !adds {
				gains = nil
			} else if keys.Grouped {
				gains, err = n.withoutRepeats(gains)
			}
			n.cache.Add(name, scope, gains)
		}
		deltas = deltas[same:]
	}
	return err
}

// withoutRepeats is rows.Gains.Of.
func (n *gainNoter) withoutRepeats(records []crdt.Delta) (_ []crdt.Delta, err error) {
	if n.gains == nil {
		n.gains, err = rows.NewMaker(n.g.Spec).NewGains(n.open)
		if err != nil {
			return nil, err
		}
	}
	return n.gains.Of(records)
}

func (n *gainNoter) open() ([]rows.Cursor, error) {
	view, err := n.stored.View()
	if err == nil {
		n.iters, err = n.g.openSlots(view, crdt.MinTime, crdt.MaxTime)
	}
	return lists.Map(n.iters, func(it *keyspace.Iter) rows.Cursor { return it }), err
}
