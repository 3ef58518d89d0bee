package over

import (
	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/rows"
)

// A break is a place in a key's records from which a search goes on alike wherever it began. A key that has had none for longer than
// the lookback needs records that only earlier windows read, so the horizon must stay below those (plan.Stage.ReachesBreaks).

// passEarlierWindows gives the search the records before those that the present window reads, and maybe some more.
func (w *patternWalk) passEarlierWindows() {
	present := w.in.End
	for reached := w.in.LaneStart(0); w.until < reached && w.in.Err == nil; {
		end := w.window.NextEnd(w.until) + w.window.Size - w.window.Every // of the last window that reads the next records
		w.in.Enter(end)
		w.open(w.until)
		w.skipTo(end)
	}
	w.in.Enter(present)
	w.open(w.until)
}

// AllBreak reports whether each key has a break in the lookback of the first window above a span's Horizon. If so, the stage can do
// without the windows up to there. The stage must be one that ReachesBreaks, and the reader must have no cache.
func (r *Reader) AllBreak(span rows.Span) (bool, error) {
	w, in := r.byPattern, &r.in
	in.Begin(span)
	first := w.window.NextEnd(span.Horizon)
	start := first - w.window.Every
	for end := start; end > start-w.Pattern.Span(); end -= w.window.Every { // any other key has paused
		in.LeastKey = in.LeastKey[:0]
		for in.Enter(end); in.NextKey(); in.Enter(end) {
			in.Enter(first)
			if w.seek(start); w.search.Doubt() == pattern.ErrUnknownStart { // earlier records would not help a key that exceeds a limit
				return false, in.Err
			}
		}
	}
	return true, in.Err
}
