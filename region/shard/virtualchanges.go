package shard

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
)

// virtualChanges is Changes for a virtual stage.
//
// A feeder takes a row whose partner is pending for absent, since it must withdraw exactly what it has added. A last stage holds such a
// row back instead: its readers keep the version that they have. When the answer comes, only HeldBack may know that version.
func (s *Snapshot) virtualChanges(past Past, g *StageView, marks []rows.ChangeMark, to rows.Changes) (err error) {
	var open iterators
	defer open.closeInto(&err)
	c := &comparison{g: g, chain: s.chain(g, rows.Everything()), work: workOf(g), to: to}
	c.to.Withdraw, c.to.Add = g.setComplete(to.Withdraw), g.setComplete(to.Add)
	c.partners = s.partners(g, g.Spec.Virtual.Lookups, &open)
	c.formerPartners = c.partners
	if to.Upserts {
		c.verbatim = g.Spec.VerbatimOfDriver()
	}
	if marks[0].Versions {
		c.formerPartners = past.partners(past.Stage, past.Stage.Spec.Virtual.Lookups, &open)
	}
	for some := range slices.Chunk(marks, comparedKeys) {
		some, err := s.withoutIgnored(past, g, some, to)
		if err != nil {
			return err
		}
		if len(some) == 0 {
			continue
		}
		keys := keysOf(some)
		if g.Spec.Join() == nil {
			keys = g.drivingKeys(keys)
		}
		c.former.reset()
		if err := past.drivingRows(past.Stage, keys, false, c.former.keep); err != nil {
			return err
		}
		if err := s.drivingRows(g, keys, true, c.compareUpTo); err != nil {
			return err
		}
		if err := c.compareUpTo(nil); err != nil {
			return err
		}
	}
	return nil
}

// comparison tells how the rows of a virtual stage differ between two states, one driving row at a time.
type comparison struct {
	g                        *StageView
	chain                    *relay.Chain
	partners, formerPartners []*rows.Partners // the same if no partner has changed
	former                   keptRows         // the driving rows of the earlier state that are yet to be compared
	work                     func() error
	to                       rows.Changes
	old                      keptRows
	verbatim                 []plan.Verbatim // nil if each former row has to be withdrawn
}

// compareUpTo compares the former rows up to a present one, or all that are left for nil.
func (c *comparison) compareUpTo(now *rows.Row) error {
	for ; len(c.former.rest) > 0; c.former.rest = c.former.rest[1:] {
		was := &c.former.rest[0]
		order := -1
		if now != nil {
			order = bytes.Compare(was.Key, now.Key)
		}
		if order > 0 {
			break
		}
		if order == 0 {
			c.former.rest = c.former.rest[1:]
			return c.compare(was, now)
		}
		if err := c.compare(was, nil); err != nil {
			return err
		}
	}
	if now == nil {
		return nil
	}
	return c.compare(nil, now)
}

// compare tells what two versions of a driving row give. One may be nil.
func (c *comparison) compare(was, now *rows.Row) (err error) {
	var old, row *rows.Row
	var pending bool
	differs := c.areCertainToDiffer(was, now)
	if !differs {
		old, err = c.formerRow(was)
	}
	if now != nil && err == nil {
		row, pending, err = c.chain.Row(now, c.partners, false)
	}
	if differs && row == nil && err == nil {
		old, err = c.formerRow(was)
	}
	if pending && c.holdsBack() {
		if old == nil || !old.Hidden {
			c.g.HeldBack.put(c.g.Spec.KeyOfDriving(now.Key), old)
		}
		old = nil
	}
	if err != nil || (old == nil && row == nil) {
		return cmp.Or(err, c.work())
	}
	if old != nil {
		err = c.to.Withdraw(old)
	}
	if row != nil && err == nil {
		err = c.to.Add(row)
	}
	if err != nil {
		return err
	}
	return c.to.Settle()
}

// areCertainToDiffer reports whether the readers lack the row that the present version of a driving row gives, if it gives any. Of a row that
// is held back, they may have an earlier version than the former one.
func (c *comparison) areCertainToDiffer(was, now *rows.Row) bool {
	return was != nil && now != nil && !c.g.HeldBack.has(c.g.Spec, now) &&
		slices.ContainsFunc(c.verbatim, func(v plan.Verbatim) bool { return v.Differs(was.Values[v.Place], now.Values[v.Place]) })
}

// holdsBack reports whether the stage's readers keep their version of a row that is pending.
func (c *comparison) holdsBack() bool { return c.g.Spec.Join() == nil }

// formerRow returns the row that readers have of a driving row, which may be nil. It is Hidden if that is not known.
func (c *comparison) formerRow(was *rows.Row) (*rows.Row, error) {
	if was == nil {
		return nil, nil
	}
	old, pending, err := c.chain.Row(was, c.formerPartners, true)
	if pending && c.holdsBack() {
		return c.heldRow(c.g.Spec.KeyOfDriving(was.Key))
	}
	if old == nil || err != nil {
		return nil, err
	}
	c.old.reset() // the chain makes the next row in the same memory
	err = c.old.keep(old)
	return &c.old.rest[0], err
}

// heldRow is formerRow for a row that was held back.
func (c *comparison) heldRow(key []byte) (*rows.Row, error) {
	if version, known := c.g.HeldBack.take(key); known {
		return version, nil
	}
	values, err := c.g.Spec.DecodeKey(key)
	return &rows.Row{Start: crdt.MinTime, End: crdt.MaxTime, Key: key, KeyValues: values, Hidden: true,
		Values: make([]crdt.Value, len(c.g.Spec.ValueColumns()))}, err
}

// keptRows has copies of some rows, in memory that it uses again.
type keptRows struct {
	all, rest []rows.Row // rest is what the caller has not taken yet
	keys      []byte
	values    []crdt.Value
}

func (k *keptRows) reset() { *k = keptRows{all: k.all[:0], keys: k.keys[:0], values: k.values[:0]} }

func (k *keptRows) keep(row *rows.Row) error {
	kept := *row
	kept.Key, kept.Driver = appendTo(&k.keys, row.Key), appendTo(&k.keys, row.Driver)
	kept.KeyValues, kept.Values, kept.Events = appendTo(&k.values, row.KeyValues), appendTo(&k.values, row.Values), nil
	k.all = append(k.all, kept)
	k.rest = k.all
	return nil
}

// appendTo appends a list to a buffer, and returns the copy. That of nil is nil.
func appendTo[T any](buffer *[]T, list []T) []T {
	if list == nil {
		return nil
	}
	*buffer = append(*buffer, list...)
	return slices.Clip((*buffer)[len(*buffer)-len(list):])
}
