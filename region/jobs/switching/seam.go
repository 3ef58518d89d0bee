package switching

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A switch divides rows by their windows. A row of an interval join is in the slice of its later record or of its last chance, so
// another interval moves it, maybe across the boundary. A plan.Seam makes up for that.

// sliced returns a generation's interval join if the job's rows are in its slices, and otherwise nil. Of several it returns the last.
func (g *Generation) sliced() *plan.Select {
	if joins := g.Job.SlicedJoins(); joins != nil {
		return joins[0].Selection()
	}
	return nil
}

// changesSeveralIntervals reports whether the rows of two generations are in the slices of joins that no one seam could sew.
func changesSeveralIntervals(old, to *Generation) bool {
	a, b := old.Job.SlicedJoins(), to.Job.SlicedJoins()
	return max(len(a), len(b)) > 1 && !slices.EqualFunc(a, b, func(x, y *plan.Stage) bool {
		return x.Join().Low == y.Join().Low && x.Join().High == y.Join().High
	})
}

// outer reports whether both generations have outer joins in slices.
func outer(old, to *Generation) bool {
	a, b := old.sliced(), to.sliced()
	return a != nil && b != nil && a.Join.Type != plan.Inner && b.Join.Type != plan.Inner
}

// seamOf returns the seam between two generations, and whether they need one.
func seamOf(old, to *Generation, at int64) (_ plan.Seam, needed bool) {
	if !outer(old, to) {
		return plan.Seam{}, false
	}
	a, b := old.sliced().Join, to.sliced().Join
	return plan.Seam{At: at, Low: a.Low, High: a.High, Full: a.Type == plan.Full && b.Type == plan.Full}, a.Low != b.Low || a.High != b.High
}

// withSeam returns the least boundary at which a generation has the records for a seam, if it has all windows after a time.
func withSeam(to *Generation, siblings []*Generation, after int64) int64 {
	least := after
	for _, old := range siblings {
		if seam, needed := seamOf(old, to, 0); needed && after != crdt.MinTime {
			least = max(least, after+seam.Back(to.sliced()))
		}
	}
	return least
}

// pastSeams returns the first time from t on at which no seam of another generation is under way. A seam knows only one predecessor.
func (v View) pastSeams(to *Generation, t int64) int64 {
	for _, s := range v.Lineage.Seams {
		if g := v.generation(s.Generation); g != to && s.At < t && outer(g, to) {
			t = max(t, s.Until(g.sliced()))
		}
	}
	return t
}

// nextWithSeam returns the least boundary for a switch after a closed window. If it needs a seam, the new generation has not fed the
// slices after it, so no row is sent and then retracted. It has the records that they look back on if it has all windows after held.
func (v View) nextWithSeam(to *Generation, closed, held int64) int64 {
	if _, needed := seamOf(v.before(to, closed), to, closed); needed {
		closed = max(closed, to.floor(to.Closed), held)
	}
	return v.pastSeams(to, closed)
}

// sew gives a Lineage the seams of its new timeline. It returns why rows around the boundary are lost or doubled all the same, or "".
func (v View) sew(l *catalog.Lineage, to *Generation, h catalog.Hold, after int64) (tear string) {
	l.Seams = slices.DeleteFunc(l.Seams, func(s catalog.Seam) bool {
		return !slices.Contains(l.Timeline, catalog.Segment{After: s.At, Generation: s.Generation})
	})
	old := v.before(to, after)
	if old == to || after == crdt.MinTime || (len(l.Seams) > 0 && l.Seams[len(l.Seams)-1].At == after) {
		return ""
	}
	only := cmp.Or(old.sliced(), to.sliced())
	switch seam, needed := seamOf(old, to, after); {
	case (old.sliced() == nil) != (to.sliced() == nil) && only.Join.Wait(0) > 0:
		return fmt.Sprintf("only one of %s and %s has its rows in the slices of an interval join", old.Label(), to.Label())
	case changesSeveralIntervals(old, to):
		return "the rows are in the slices of several interval joins, and these have changed"
	case v.pastSeams(to, after) > after:
		return "the last change of the join's interval lasts until " + timeText(v.pastSeams(to, after))
	case !needed:
	case to.floor(after) != after || seam.Back(to.sliced())/to.sliced().Window.Every > keyspace.MaxSlices:
		return "the join's interval has changed, and its slices are too unlike (give the new file the same join.every)"
	default:
		l.Seams = append(l.Seams, catalog.Seam{Generation: to.ID, Seam: seam})
	}
	return ""
}

// pairsUnlike reports whether two outer joins may disagree on whether a record has had a partner before the boundary, for another reason
// than their intervals.
func pairsUnlike(old, to *Generation) bool {
	return outer(old, to) && !old.Job.SlicedJoins()[0].PairsLike(to.Job.SlicedJoins()[0])
}
