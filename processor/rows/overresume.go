package rows

// cachedRows is how many records a walk must have passed for its frames to be worth their memory.
const cachedRows = 8

// begin starts a walk with empty frames, early enough for the rows from a time on.
func (w *overWalk) begin(from int64) {
	if w.keyFrames == nil || len(w.frames) == 0 {
		w.keyFrames = newKeyFrames(w.Over)
	}
	if w.running {
		from = -far
	}
	w.reset(from)
	w.began = w.frameBefore(from)
	w.readFrom(w.began)
}

// resume is begin with cached frames, and starts at or before another time. It reports whether there are any that save work.
func (w *overWalk) resume(from, latest int64) bool {
	if w.cache == nil {
		return false
	}
	k := w.cache.take(w.view, w.r.key)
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
func (w *overWalk) catchesUp(from, to int64) bool {
	return w.running || from >= to || (w.leads != nil && w.count(from, to, w.Ahead) < w.Ahead) || from >= w.frameBefore(to)
}

// suspend ends a walk, and leaves its frames to the cache.
func (w *overWalk) suspend() {
	if w.cache == nil {
		return
	}
	w.until = min(w.r.end, far)
	if w.has(w.row) {
		w.until = w.read[0].time
	}
	if w.r.err != nil || w.row < cachedRows {
		w.cache.put(w.view, w.r.key, nil)
	} else if w.cache.put(w.view, w.r.key, w.keyFrames) {
		w.keyFrames = nil
	}
}

// branch starts a walk through another state, which has the same records before a time. w must have passed exactly those.
// If it reports false, both walks must begin again.
func (w *overWalk) branch(other *overWalk, time int64) bool {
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
func (w *overWalk) computeAhead() bool {
	room := w.ownSize()
	if w.has(w.row + int64(min(room/copiedBytes, maxRewindRows))) {
		return false
	}
	all := w.read
	for n := w.slide(); n != nil; n = w.slide() {
		n.failure = w.load(n)
		copy(n.args, w.r.pair)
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
