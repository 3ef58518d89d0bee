package shard

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
)

// This file makes the rows of virtual stages (plan.Virtual), and the answers of their indexes. Both are functions of a view, so outlets
// and readers take them as they take stored rows. virtualmarks.go finds which of them may have changed, and virtualchanges.go how.

// looksUp reports whether the stage is virtual or a lookup's index, so that the slots of other stages give its rows.
func (g *StageView) looksUp() bool { return g.Spec.Awaits() != nil }

// edgesInUse returns those of some edges that have feeders.
func (g *Generation) edgesInUse(numbers []int) []edge {
	used := make([]edge, 0, len(numbers))
	for _, n := range numbers {
		if e := &g.edges[n-1]; g.inUse(e.Edge) {
			used = append(used, *e)
		}
	}
	return used
}

// iterators closes all that a read has opened.
type iterators []*keyspace.Iter

// closeInto adds their errors to another, which stays as it is if they have none.
func (open *iterators) closeInto(err *error) {
	if failed := closeAll(*open); failed != nil {
		*err = errors.Join(*err, failed)
	}
}

// fedSlots opens the slots that an edge has brought to a global stage.
func (s *Snapshot) fedSlots(g *Generation, e plan.Edge, open *iterators) (*keyspace.Iter, error) {
	it, err := s.view.Iter(g.FedBy(e.Number), crdt.MaxTime, crdt.MaxTime)
	if err != nil {
		return nil, fmt.Errorf("read the state of a join of job %s: %w", g.Name, err)
	}
	*open = append(*open, it)
	return it, nil
}

// partners returns those of each of some lookups in the snapshot. g is one of its stages.
func (s *Snapshot) partners(g *StageView, lookups []*plan.KeyLookup, open *iterators) []*rows.Partners {
	return lists.Map(lookups, func(l *plan.KeyLookup) *rows.Partners {
		return rows.NewPartners(l, rows.PartnerSlots{
			Own:            s.joinStore(g.Stage(l.Join.Number), nil, (*[]*keyspace.Iter)(open)),
			Copies:         func() (rows.Copies, error) { return s.fedSlots(g.Generation, l.CopiesEdge(), open) },
			RecalledOwn:    s.recall(g, l.Join),
			RecalledCopies: s.recall(g, l.Copies),
		}, g.Shards.Index(s.cfg.Shard), g.Shards.Count)
	})
}

// chain returns what computes the rows of a virtual stage for a span.
func (s *Snapshot) chain(g *StageView, span rows.Span) *relay.Chain {
	span = s.shardSpan(g, span)
	if span.LeftOut == nil {
		span.LeftOut = func(key []byte, end int64, why error) { s.NoteLeftOut(g, key, end, why) }
	}
	return relay.NewChain(g.Spec, span)
}

// drivingRows calls each with the driver's rows of some sorted keys. One that is withheld counts as a withheld row of the virtual stage,
// if tells is set.
func (s *Snapshot) drivingRows(g *StageView, keys [][]byte, tells bool, each func(*rows.Row) error) error {
	return s.RowsOfKeys(s.driverOf(g, tells), keys, rows.Everything(), each)
}

func (s *Snapshot) driverOf(g *StageView, tells bool) *StageView {
	driver := g.Source()
	driver.unnoted = true
	driver.Withholds = func(w rows.Withheld) {
		w.Key = g.Spec.KeyOfDriving(w.Key)
		if g.Spec.Join() != nil {
			w.Key = nil // the foreign key is not known
		}
		if tells {
			s.NoteWithheld(g, w)
		}
	}
	return driver
}

// drivingKeys returns those of some keys of a virtual last stage. The beginning of a key stays as it is.
func (g *StageView) drivingKeys(keys [][]byte) [][]byte {
	driving := make([][]byte, 0, len(keys))
	var buffer []byte
	for _, key := range keys {
		switch n := valuesIn(key); {
		case n == len(g.Spec.Key):
			start := len(buffer)
			buffer = g.Spec.DrivingKey(buffer, key)
			driving = append(driving, slices.Clip(buffer[start:]))
		case n >= 0 && n < len(g.Spec.Key): // any other is another generation's
			driving = append(driving, key)
		}
	}
	return driving
}

// virtualRowsOf is RowsOfKeys for a stage that looksUp.
func (s *Snapshot) virtualRowsOf(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) error {
	if len(keys) == 0 {
		return nil
	}
	return s.virtualRows(g, keys, span, each)
}

// virtualRows is Rows for such a stage, or RowsOfKeys unless keys is nil. A row whose partner is pending is left out.
func (s *Snapshot) virtualRows(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) error {
	switch {
	case span.To < crdt.MaxTime || span.From == crdt.MaxTime:
		return nil
	case g.Spec.IsIndex():
		return s.answers(g, keys, each)
	case g.Spec.Join() != nil:
		return s.lookupRows(g, keys, span, g.setComplete(each))
	case keys != nil:
		keys = g.drivingKeys(keys)
	}
	return s.drive(g, keys, span, g.setComplete(each))
}

// drive calls each with the rows that the driving rows of some sorted keys give, or all for nil.
func (s *Snapshot) drive(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) (err error) {
	if keys != nil && len(keys) == 0 {
		return nil
	}
	var open iterators
	defer open.closeInto(&err)
	partners := s.partners(g, g.Spec.Virtual.Lookups, &open)
	chain, work := s.chain(g, span), workOf(g)
	give := func(driving *rows.Row) error {
		row, pending, err := chain.Row(driving, partners, false)
		if pending && keys == nil {
			g.HeldBack.put(g.Spec.KeyOfDriving(driving.Key), nil)
		}
		if row == nil || err != nil {
			return cmp.Or(err, work())
		}
		return each(row)
	}
	if keys != nil {
		return s.drivingRows(g, keys, true, give)
	}
	// The driver's order scatters the foreign keys, so each row would cost a seek for each partner.
	kept := budget.In(s.memory)
	defer kept.Release()
	for _, p := range partners {
		p.Remember(func(bytes int) bool { return kept.Bytes() < s.partnerBytes(g) && kept.Grow(bytes) })
	}
	all := rows.Everything()
	if g.Spec.Join() == nil { // it has the driver's key
		all.Keys = span.Keys
	}
	return s.Rows(s.driverOf(g, true), all, give)
}

// partnerBytes returns how much a walk over all driving rows may remember of their partners. A query reads all shards at once.
func (s *Snapshot) partnerBytes(g *StageView) int64 {
	const most, partOfMemory = 16 << 20, 8
	if s.memory == nil {
		return most
	}
	return min(s.memory.Most()/int64(partOfMemory*g.Shards.Count), most)
}

// silentRows is after how many driving rows that give no row a read tells that it is working.
const silentRows = 4096

// workOf returns what a read of a stage calls for each of those.
func workOf(g *StageView) func() error {
	silent := 0
	return func() error {
		if silent++; silent%silentRows != 0 || g.Working == nil {
			return nil
		}
		return g.Working()
	}
}

// lookupRows is virtualRows for a join. Its rows come in the order of the driving rows, which serves an outlet. For other readers they are
// sorted, in as many passes as that takes.
func (s *Snapshot) lookupRows(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) error {
	if g.outlet != "" || g.unnoted {
		return s.unsortedRows(g, keys, span, each)
	}
	sorted := leastOf[*rows.Row]{key: func(r *rows.Row) []byte { return r.Key }, size: (*rows.Row).Size, clone: (*rows.Row).Clone}
	return sorted.each(func() error {
		return s.unsortedRows(g, keys, span, func(row *rows.Row) error {
			sorted.add(row)
			return nil
		})
	}, each)
}

// unsortedRows is lookupRows in any order. The index finds the rows of whole foreign keys.
func (s *Snapshot) unsortedRows(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) error {
	if keys == nil {
		return s.drive(g, nil, span, each)
	}
	wanted := func(row *rows.Row) error {
		after := sort.Search(len(keys), func(i int) bool { return bytes.Compare(keys[i], row.Key) > 0 })
		if after == 0 || !keyspace.HasMembers(row.Key, keys[after-1]) {
			return nil
		}
		return each(row)
	}
	members := len(g.Spec.Key) - 1
	if slices.ContainsFunc(keys, func(key []byte) bool { return valuesIn(key) < members || hasNull(key) }) {
		return s.drive(g, nil, span, wanted)
	}
	marks := func(each func(mark []byte) error) error {
		for _, key := range keys {
			if err := each(appendPartnerMark(nil, g.Spec, g.slotKey(key))); err != nil {
				return err
			}
		}
		return nil
	}
	all := func(each func(key []byte) error) error { return s.allDrivingKeys(g, each) }
	return s.expand(g, marks, all, func(page []rows.ChangeMark) error { return s.drive(g, keysOf(page), span, wanted) })
}

// hasNull reports whether a valid key has a null. No index has such a foreign key.
func hasNull(key []byte) bool {
	for len(key) > 0 {
		var v crdt.Value
		if v, key, _ = crdt.CutKey(key); v.IsNull() {
			return true
		}
	}
	return false
}

// Answered returns some sorted keys of a last stage without those whose rows wait for the answer to a subscription.
func (s *Snapshot) Answered(g *StageView, keys [][]byte) (_ [][]byte, err error) {
	if v := g.Spec.Virtual; v == nil || len(v.Lookups) == 0 || g.Shards.Count == 1 {
		return keys, nil
	}
	var open iterators
	defer open.closeInto(&err)
	partners := s.partners(g, g.Spec.Virtual.Lookups, &open)
	chain, waiting := s.chain(g, rows.Everything()), map[string]bool{}
	err = s.drivingRows(g, g.drivingKeys(keys), false, func(driving *rows.Row) error {
		_, pending, err := chain.Row(driving, partners, true)
		if pending {
			waiting[string(g.Spec.KeyOfDriving(driving.Key))] = true
		}
		return err
	})
	return lists.Filter(keys, func(key []byte) bool { return !waiting[string(key)] }), err
}

// answers calls each with the rows of a lookup's index: an answer for each subscription to some sorted foreign keys, or to any for nil.
func (s *Snapshot) answers(g *StageView, keys [][]byte, each func(*rows.Row) error) (err error) {
	var open iterators
	defer open.closeInto(&err)
	partners := s.partners(g, []*plan.KeyLookup{g.Spec.Helps}, &open)
	var row rows.Row
	return s.subscriptions(g, keys, func(foreignKey []byte, from keyspace.ShardID) error {
		partner, err := partners[0].Find(foreignKey)
		if err != nil {
			return err
		}
		partner.Answer(&row, foreignKey, from)
		return each(&row)
	})
}

// subscriptions calls each with those that an index has of some sorted foreign keys, or with all for nil.
func (s *Snapshot) subscriptions(g *StageView, keys [][]byte, each func(foreignKey []byte, from keyspace.ShardID) error) (err error) {
	var open iterators
	defer open.closeInto(&err)
	it, err := s.fedSlots(g.Generation, g.Spec.Edges[0], &open)
	if err != nil {
		return err
	}
	if keys == nil {
		keys = [][]byte{nil}
	}
	var prefix []byte
	for _, key := range keys {
		prefix = plan.AppendSubscription(prefix[:0], key)
		err := slotsUnder(it, prefix, prefix, func(slotKey []byte) error {
			foreignKey, from, _ := plan.CutSubscription(slotKey)
			return each(foreignKey, from)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// slotsUnder calls each with the keys of the global slots that begin with some values, from a key on. It passes no deleted slot beyond them.
func slotsUnder(it *keyspace.Iter, values, from []byte, each func(slotKey []byte) error) error {
	for it.SkipTo(crdt.Slot{Time: crdt.MaxTime, Key: from}); it.Step() && keyspace.HasMembers(it.Slot().Key, values); {
		if !it.Live() {
			continue
		}
		if err := each(it.Slot().Key); err != nil {
			return err
		}
	}
	return it.Err()
}
