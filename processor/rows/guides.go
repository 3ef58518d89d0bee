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
	store  Store
	seeker *seeker
}

// Guide tells the reader of a Store with all slots of one fed input, and no others. Where those have few keys, as the maxima of windows
// do, Rows of an inner or semi join jumps over the other keys.
func (r *JoinReader) Guide(store Store) {
	if j := r.body.Join; r.over == nil && j.Kind != plan.Lookup && (j.Type == plan.Inner || j.Type == plan.Semi) {
		r.guides = append(r.guides, guide{store: fedStore(store, r.stage.Keys())})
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
