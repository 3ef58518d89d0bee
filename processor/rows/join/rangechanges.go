package join

import (
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// maxSpans bounds the spans of touched records that are held. More become one that covers them all.
const maxSpans = 1 << 16

func (j *rangeJoin) change() {
	j.marked.read()
	for input := range j.legs {
		if l := &j.legs[input]; l.Singles {
			j.changeSingles(l)
		}
	}
	if !j.legs[0].Pairs || j.null {
		return
	}
	for point := range j.marked.moved(j.Points) {
		j.changePoint(point)
	}
	for bounds := range j.marked.moved(j.bounds) {
		for point := range j.within(j.Points, j.crossed(bounds)...) {
			if point.Only == rows.Always {
				j.changePair(j.bounds, bounds, point)
			}
		}
	}
}

// changePoint tells the pairs of a changed point. Bounds that have moved are found in two slots. Their pair has the same name in both, so
// the new slots come last.
func (j *rangeJoin) changePoint(point *rows.Kept) {
	old := point.At(rows.Before)
	wasCandidate := func(bounds *rows.Kept) bool {
		return old != nil && bounds.At(rows.Before) != nil && j.BoundsAround(old.Time, bounds.Time).Has(bounds.Time)
	}
	for bounds := range j.candidates(j.Points, old) {
		if wasCandidate(bounds) {
			j.changePair(j.Points, point, bounds)
		}
	}
	for bounds := range j.candidates(j.Points, point.At(rows.After)) {
		if !wasCandidate(bounds) {
			j.changePair(j.Points, point, bounds)
		}
	}
}

// crossed returns the positions of the points whose rows a changed record of bounds may change. If nothing but its bounds has changed,
// those are between their old and new values.
func (j *rangeJoin) crossed(bounds *rows.Kept) []record.Span {
	was, is := bounds.At(rows.Before), bounds.At(rows.After)
	old, now := j.pointsWithin(was), j.pointsWithin(is)
	both := old.Intersect(now)
	if both.Empty() || !j.givesTheSame(was, is) {
		return record.MergeSpans([]record.Span{old, now})
	}
	var spans []record.Span
	if j.differs(j.Low, was, is) {
		spans = append(spans, record.Span{First: min(old.First, now.First), Last: both.First})
	}
	if j.differs(j.High, was, is) {
		spans = append(spans, record.Span{First: both.Last, Last: max(old.Last, now.Last)})
	}
	return record.MergeSpans(spans)
}

// givesTheSame reports whether a point that is within two versions of some bounds has the same row with both.
func (j *rangeJoin) givesTheSame(was, is *rows.Kept) bool {
	read := j.read[j.body.FirstKept(j.bounds):]
	for i := range is.Values {
		if read[i] && was.Values[i] != is.Values[i] {
			return false
		}
	}
	showsEvent := j.out.Row.Events != nil && (!j.tables[j.bounds] || j.tables[j.Points]) // see eventOf
	return was.Due == is.Due && (was.Stamp == is.Stamp || !showsEvent)
}

// differs reports whether a bound has different values in two versions of its record. It fails in neither.
func (j *rangeJoin) differs(bound plan.Bound, was, is *rows.Kept) bool {
	copy(j.side(j.bounds), was.Values)
	old, _ := bound.Eval(j.out.Fields)
	copy(j.side(j.bounds), is.Values)
	now, _ := bound.Eval(j.out.Fields)
	return old != now
}

// changeSingles tells the rows that the records of an input give by themselves, where those differ between the moments.
func (j *rangeJoin) changeSingles(l *leg) {
	for k := range j.marked.moved(l.input) {
		j.changeSingle(l, k)
	}
	if j.null || !j.in.Marked[1-l.input] {
		return
	}
	for k := range j.within(l.input, j.touched(l.input)...) {
		if k.Only == rows.Always {
			j.changeSingle(l, k)
		}
	}
}

func (j *rangeJoin) changeSingle(l *leg, k *rows.Kept) {
	j.tell(rows.Before)
	had := j.isSingle(l, k, rows.Before)
	j.tell(rows.After)
	j.tellSingle(l.input, k, had, j.isSingle(l, k, rows.After))
}

// touched returns the positions of an input at which a record may have got its first partner, or lost its last.
func (j *rangeJoin) touched(input int) (spans []record.Span) {
	add := func(s record.Span) {
		if len(spans) == maxSpans {
			spans = record.MergeSpans(spans)
			spans = append(spans[:0], record.Span{First: spans[0].First, Last: spans[len(spans)-1].Last})
		}
		if !s.Empty() {
			spans = append(spans, s)
		}
	}
	if input == j.Points {
		unsure := j.uncovered()
		for bounds := range j.marked.moved(j.bounds) {
			for _, s := range j.crossed(bounds) {
				add(s.Intersect(unsure))
			}
		}
		return record.MergeSpans(spans)
	}
	for point := range j.marked.each(j.Points) {
		for bounds := range j.candidates(j.Points, point) {
			add(record.Span{First: bounds.Time, Last: bounds.Time})
		}
	}
	return record.MergeSpans(spans)
}

// uncovered returns a span outside which every point has an unchanged partner. With one bound and no other condition, the widest
// unchanged record decides that, and it is stored first.
func (j *rangeJoin) uncovered() record.Span {
	if j.join.On != nil || j.Binned() || j.Single {
		return record.WholeSpan
	}
	for widest := range j.within(j.bounds, record.Span{First: record.NoBin + 1, Last: rows.Far}) {
		if widest.Only != rows.Always {
			continue
		}
		if j.Low.Value != nil {
			return record.Span{First: record.WholeSpan.First, Last: j.pointsWithin(widest).First}
		}
		return record.Span{First: j.pointsWithin(widest).Last, Last: record.WholeSpan.Last}
	}
	return record.WholeSpan
}
