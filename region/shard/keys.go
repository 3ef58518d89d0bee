package shard

import (
	"bytes"
	"sort"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
)

// keyStream walks over the slots whose keys begin with the values of one of some keys: it seeks these at each time that has slots.
type keyStream struct {
	*keyspace.Iter
	window   keyspace.Window
	keys     [][]byte // sorted
	left     [][]byte // those that may yet come at the time from
	several  bool     // a key may have several slots of one time
	from, to int64    // the times that are left
	near     bool     // the iterator's next slot may be wanted, and a step costs less than a seek
	stride   keyspace.Stride
}

func (g *StageView) keyStream(it *keyspace.Iter, keys [][]byte, from, to int64) *keyStream {
	if g.endAfter(it, keys) {
		from = to // the one time of its slots, so that the first seek skips the earlier keys
	}
	suffixes := g.Spec.Keys()
	return &keyStream{Iter: it, window: g.Spec.Window, keys: keys, left: keys, from: from, to: to,
		several: g.Spec.Window.Sliced() || suffixes.Named || suffixes.Dated || suffixes.Parts}
}

// endAfter ends a walk over a global window after the last of some sorted keys, and reports whether it did.
func (g *StageView) endAfter(it *keyspace.Iter, keys [][]byte) bool {
	ends := g.Spec.Window.Kind == keyspace.Global && len(keys) > 0
	if ends {
		it.EndAfter(keys[len(keys)-1])
	}
	return ends
}

// Next implements rows.Stream.
func (k *keyStream) Next() bool {
	for k.step() && k.Slot().Time <= k.to {
		at := k.Slot()
		if at.Time != k.from {
			k.from, k.left = at.Time, k.keys
		}
		reaches := func(i int) bool {
			return keyspace.HasMembers(at.Key, k.left[i]) || bytes.Compare(k.left[i], at.Key) > 0
		}
		if !reaches(0) {
			k.left = k.left[sort.Search(len(k.left), reaches):]
		}
		found := len(k.left) > 0 && keyspace.HasMembers(at.Key, k.left[0])
		wanted := found && k.Live()
		if wanted && !k.several {
			k.left = k.left[1:]
		}
		if found && k.near {
			k.stride.Reached()
		}
		// A seek for a key that is not above this slot would find the slot again.
		k.near = found && len(k.left) > 0 && (k.stride.Steps() || bytes.Compare(k.left[0], at.Key) <= 0)
		if len(k.left) == 0 && k.window.NextSlot(at.Time) != at.Time {
			k.from, k.left = k.window.NextSlot(at.Time), k.keys
		}
		if wanted {
			return true
		}
	}
	return false
}

// step moves to the next slot that may be wanted. It stops at a deleted one too, since any number of those may lie between two keys.
func (k *keyStream) step() bool {
	if k.near {
		return k.Step()
	}
	k.stride.Sought()
	if len(k.left) == 0 || k.from > k.to {
		return false
	}
	k.SkipTo(crdt.Slot{Time: k.from, Key: k.left[0]})
	return k.Step()
}
