package rows

import (
	"slices"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// fewKeys bounds the keys that are read from a guide for one window. No guide is asked before the window has had as many, so one that
// has too many costs less than the window has cost already.
const fewKeys = 32

// guide has the slots of one input alone. A key that it lacks has no row.
type guide struct {
	input  int
	store  Store
	seeker *seeker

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
func (r *JoinReader) Guide(input int, store Store) {
	if j := r.body.Join; r.over == nil && j.Kind != plan.Lookup && (j.Type == plan.Inner || j.Type == plan.Semi) {
		r.guides = append(r.guides, guide{input: input, store: fedStore(store, r.stage.Keys()), windows: map[int64]*guidedWindow{}})
	}
}

// joinGuided makes the rest of the present window's rows if a guide has few keys, and reports whether one has.
func (r *JoinReader) joinGuided() bool {
	for i := range r.guides {
		keys, few := r.keysOf(&r.guides[i])
		if !few {
			continue
		}
		for _, key := range keys {
			if key < string(r.after) {
				continue
			}
			r.after = append(r.after[:0], key...)
			if !r.nextKey() {
				break
			}
			r.joinKey()
		}
		return true
	}
	return false
}

// guideLacksKey reports whether an input that has not changed is known to have no record of the present key in the present window's lanes.
func (r *JoinReader) guideLacksKey() bool {
	for i := range r.guides {
		g := &r.guides[i]
		if r.marked[g.input].some() {
			continue
		}
		w := g.windows[r.end]
		if w == nil {
			w = new(guidedWindow)
			g.windows[r.end] = w
		}
		w.visits++
		if w.visits == fewKeys {
			w.keys, w.few = r.keysOf(g)
		}
		if w.few && !slices.Contains(w.keys, string(r.key)) {
			return true
		}
	}
	return false
}

// keysOf returns the sorted keys that a guide has in the lanes of the present window, if they are few. Some may be repeated.
func (r *JoinReader) keysOf(g *guide) (keys []string, few bool) {
	if g.seeker == nil && !r.openSeeker(&g.seeker, g.store) {
		return nil, false
	}
	time, last := r.laneTime(0), r.laneTime(len(r.lanes)-1)
	for r.sought = r.sought[:0]; len(keys) <= fewKeys; {
		s := r.move(&g.seeker, time, r.sought)
		if s == nil || s.least.at.Time > last {
			slices.Sort(keys)
			return keys, true
		}
		key, _ := record.Cut(s.least.at.Key)
		keys = append(keys, string(key))
		time = s.least.at.Time
		r.sought = record.AppendEnd(append(r.sought[:0], key...))
	}
	return nil, false
}
