package over

import (
	"github.com/watershed-db/watershed/processor/rows"
)

// cachedRows is how many records a walk must have passed for its frames to be worth their memory.
const cachedRows = 8

// begin starts a walk with empty frames, early enough for the rows from a time on.
func (w *timeWalk) begin(from int64) {
	if w.keyFrames == nil || len(w.frames) == 0 {
		w.keyFrames = newKeyFrames(w.Over)
	}
	if w.running {
		from = -rows.Far
	}
	w.reset(from)
	w.began = w.frameBefore(from)
	w.readFrom(w.began)
}

// resume is begin with cached frames, and starts at or before another time. It reports whether there are any that save work.
func (w *timeWalk) resume(from, latest int64) bool {
	if w.cache == nil {
		return false
	}
	k := w.cache.take(w.view, w.in.Key)
	if k != nil {
		k = k.before(latest)
	}
	if k == nil || !w.catchesUp(k.until, from) {
		return false
	}
	w.keyFrames = k
	w.readFrom(k.until)
	return true
}

// catchesUp reports whether walking on from one time to another costs less than beginning again.
func (w *timeWalk) catchesUp(from, to int64) bool {
	return w.running || from >= to || (w.leads != nil && w.in.CountSlots(from, to, w.Ahead) < w.Ahead) || from >= w.frameBefore(to)
}

// suspend ends a walk, and leaves its frames to the cache.
func (w *timeWalk) suspend() {
	if w.cache == nil {
		return
	}
	w.until = min(w.in.End, rows.Far)
	if w.has(w.row) {
		w.until = w.read[0].Time
	}
	if w.in.Err != nil || w.row < cachedRows {
		w.cache.put(w.view, w.in.Key, nil)
	} else if w.cache.put(w.view, w.in.Key, w.keyFrames) {
		w.keyFrames = nil
	}
}

// branch starts a walk through another state, which has the same records before a time. w must have passed exactly those.
// If it reports false, both walks must begin again.
func (w *timeWalk) branch(other *timeWalk, time int64) bool {
	if !w.rewind(time) {
		return false
	}
	w.pushAgain()
	other.keyFrames = w.keyFrames
	other.readFrom(time)
	computed := other.computeAhead()
	other.keyFrames = nil
	switch {
	case !w.rewind(time):
		return false
	case computed:
		other.keyFrames = new(keyFrames)
	default:
		other.keyFrames = w.clone()
		other.readFrom(time)
	}
	return true
}

// computeAhead computes the results of all remaining records, after which the walk needs no frames. It gives up, and reports false,
// if a copy of the frames costs less.
func (w *timeWalk) computeAhead() bool {
	room := w.ownSize()
	if w.has(w.row + int64(min(room/copiedBytes, maxRewindRows))) {
		return false
	}
	all := w.read
	for n := w.slide(); n != nil; n = w.slide() {
		n.failure = w.load(n)
		copy(n.args, w.out.Fields)
		for _, v := range n.args {
			room -= len(v.Text())
		}
		if room < 0 {
			return false
		}
		w.advance()
	}
	w.read, w.sorted, w.computed = all, len(all), true
	return true
}
