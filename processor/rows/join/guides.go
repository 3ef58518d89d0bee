package join

import (
	"slices"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// fewKeys bounds the keys that are read from a guide for one window. No guide is asked before the window has had as many, so one that
// has too many costs less than the window has cost already.
const fewKeys = 32

// guide has the slots of one input alone. A key that it lacks has no row.
type guide struct {
	input int
	keys  rows.Guide

	windows map[int64]*guidedWindow // by their ends; only Changes, which goes key by key, returns to a window
}

// guidedWindow is what is known of a guide's keys in the lanes of one window.
type guidedWindow struct {
	visits int
	keys   []string // all of them, if few
	few    bool
}

// Guide tells the reader of a Store with all slots of one fed input, and no others. Where those have few keys, as the maxima of windows
// do, Rows and Changes of an inner or semi join jump over the other keys.
func (r *Reader) Guide(input int, store rows.Store) {
	if r.join.Kind != plan.Lookup && (r.join.Type == plan.Inner || r.join.Type == plan.Semi) {
		r.guides = append(r.guides, guide{input: input, keys: r.in.NewGuide(store), windows: map[int64]*guidedWindow{}})
	}
}

// joinGuided makes the rest of the present window's rows if a guide has few keys, and reports whether one has.
func (r *Reader) joinGuided() bool {
	for i := range r.guides {
		keys, few := r.in.KeysOf(&r.guides[i].keys, fewKeys)
		if !few {
			continue
		}
		for _, key := range keys {
			if key < string(r.in.LeastKey) {
				continue
			}
			r.in.LeastKey = append(r.in.LeastKey[:0], key...)
			if !r.in.NextKey() {
				break
			}
			r.joinKey()
		}
		return true
	}
	return false
}

// guideLacksKey reports whether an input that has not changed is known to have no record of the present key in the present window's lanes.
func (r *Reader) guideLacksKey() bool {
	for i := range r.guides {
		g := &r.guides[i]
		if r.in.Marked[g.input] {
			continue
		}
		w := g.windows[r.in.End]
		if w == nil {
			w = new(guidedWindow)
			g.windows[r.in.End] = w
		}
		w.visits++
		if w.visits == fewKeys {
			w.keys, w.few = r.in.KeysOf(&g.keys, fewKeys)
		}
		if w.few && !slices.Contains(w.keys, string(r.in.Key)) {
			return true
		}
	}
	return false
}
